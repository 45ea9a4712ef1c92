// The timeouts that the node ships with, all shortened by one factor.
//
// Timeouts that are drawn one by one mostly end in another order than in production. One timer then
// hides what another would do.
#pragma once

#include "core/node/node_config.h"

namespace keelson::scenarios {

// REQUIRES: `divisor` is 1 to 10, because a probe needs 100 ms.
inline void set_shipped_timeouts(NodeConfig& config, int divisor) {
  using C = NodeConfig;
  const NodeConfig shipped;
  for (const auto timeout : {&C::heartbeat_interval, &C::election_timeout, &C::balance_interval,
                             &C::timestamps_ahead, &C::transaction_ttl, &C::probe_timeout,
                             &C::request_timeout, &C::drain_grace, &C::drain_timeout}) {
    config.*timeout = shipped.*timeout / divisor;
  }
  if (config.lease > Duration::zero()) config.lease = raft::lease_max(config.election_timeout);
}

// It looks only at the timeouts that no part of a storm sets.
inline bool has_shipped_timeouts(const NodeConfig& config) {
  const NodeConfig shipped;
  const auto divisor = shipped.election_timeout / config.election_timeout;
  return config.election_timeout * divisor == shipped.election_timeout &&
         config.heartbeat_interval * divisor == shipped.heartbeat_interval &&
         config.transaction_ttl * divisor == shipped.transaction_ttl &&
         config.drain_grace * divisor == shipped.drain_grace;
}

}  // namespace keelson::scenarios
