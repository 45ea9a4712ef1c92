// Tested by tests/scenarios/aws/test_reaching_it.py.
#include "core/aws_faults/region_map.h"

#include <algorithm>

namespace keelson::aws_faults {

std::string RegionMap::place(const Call& call) {
  if (call.service == Service::s3 || call.service == Service::other) return "";
  const bool is_on_tables = call.service == Service::dynamodb;
  const bool creates = call.operation.starts_with("Create");
  std::string& first = is_on_tables ? first_with_tables_ : first_with_queues_;
  if (first.empty() && creates) first = call.region.empty() ? usual_ : call.region;
  if (first.empty() || call.region.empty() || call.region == first) return "";
  if (creates && !is_on_tables) others_with_queues_.insert(call.region);
  return call.region;
}

bool RegionMap::links_two_nodes(const Call& call) const {
  const bool subscribes = call.is("Subscribe");
  if (!subscribes && !call.operation.starts_with("PutBucketNotification")) return false;
  const std::string_view arns = subscribes ? call.parameter("Endpoint") : call.http.body;
  const std::string& own = subscribes && !call.region.empty() ? call.region : first_with_queues_;
  const auto is_linked = [&](const std::string& region) {
    return region != own && !region.empty() &&
           arns.find(":" + region + ":") != std::string_view::npos;
  };
  return is_linked(first_with_queues_) || std::ranges::any_of(others_with_queues_, is_linked);
}

}  // namespace keelson::aws_faults
