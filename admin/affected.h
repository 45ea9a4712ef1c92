// Names the buckets, tables and queues that have keys in some groups. It reads the catalogues from
// the best replicas and needs no leader, so it works when a catalogue's own group is down.
#pragma once

#include <boost/json/fwd.hpp>
#include <set>

#include "core/recovery/recovery.h"

namespace keelson::admin {

// Returns {buckets, tables, queues, catalogues, unknown}, each a list of names. `catalogues` says
// which of the lists "buckets", "tables", "queues", "topics" and "users" these groups hold
// themselves. `unknown` names the lists that have no replica. Errors: unavailable.
Result<boost::json::object> affected_by(const std::set<GroupId>& groups,
                                        recovery::Recovery& recovery,
                                        const recovery::Survey& survey, const kv::ShardMap& map,
                                        Deadline deadline);

}  // namespace keelson::admin
