// The cluster in JSON.
#pragma once

#include <boost/json/fwd.hpp>
#include <string>

#include "admin/cluster/cluster_view.h"

namespace keelson::admin {

boost::json::object to_json(const GroupStatus& group);

// `timestamp` in the form of iso_date().
std::string cluster_json(const ClusterStatus& status, const std::string& timestamp);
// The leaders are those that `cluster` knows.
std::string shards_json(const ShardsStatus& shards, const ClusterStatus& cluster);

}  // namespace keelson::admin
