// These options describe a cluster to the clients of tours.
#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "scenarios/clients/signing_keys.h"

namespace keelson::scenarios {

struct TourOptions {
  std::size_t nodes = 3;                // The machines n1, n2, ... Some may be dead or removed.
  std::optional<S3Keys> root = {};      // Set if the nodes check signatures.
  std::string admin_token = {};         // Empty: no tour uses the admin API.
  std::optional<int> shared_port = {};  // Half of the requests go there.
  bool has_small_parts = false;         // The nodes accept parts of 32 bytes in an upload.
  bool is_calm = false;                 // The client is alone, and no request meets a fault.
  bool do_shards_move = false;
  bool has_outvoted_clocks = false;  // The clocks of a minority may be wrong by hours or years.
  bool do_days_pass = false;         // All clocks may leap.
  bool has_old_nodes = false;        // Some may speak the protocol of the previous release.
  // Returns the longest time for which any node has been behind a log.
  std::function<std::chrono::nanoseconds()> longest_lag = [] { return std::chrono::seconds(0); };
};

}  // namespace keelson::scenarios
