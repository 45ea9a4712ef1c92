#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

FaultProfile only(FaultShares kinds, FaultProfile profile) {
  profile.none();
  for (const auto& [kind, per_thousand] : kinds) profile.set(kind, per_thousand);
  return profile;
}

FaultProfile of_disks(FaultShares kinds, FaultProfile profile, std::uint32_t bad_network) {
  profile.bad_network_per_thousand = bad_network;
  profile.bad_clocks_per_thousand = 0;
  profile.bad_disk_per_thousand = 1000;
  profile.may_be_calm = false;
  return only(kinds, std::move(profile));
}

void single_entries(NodeConfig& config) {
  config.append_bytes_max = 1;
  config.election_timeout = 150ms;
  config.heartbeat_interval = 30ms;
}

StormOptions beside_workload(StormOptions options, Duration s3_interval) {
  options.nodes = 3;
  options.probes = false;
  options.s3_clients = 1;
  options.s3_interval = s3_interval;
  return options;
}

}  // namespace keelson::scenarios::scripts
