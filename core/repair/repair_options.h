// The settings of a node that its repairs need. core/node/node_config.h explains them.
#pragma once

#include <cstdint>

#include "core/raft/types.h"
#include "core/runtime/clock.h"

namespace keelson {

struct RepairOptions {
  NodeId node_id;
  Duration election_timeout;
  Duration heartbeat_interval;
  Duration scrub_interval;
  Duration first_scrub_after;
  std::uint64_t scrub_bytes_per_second;
  std::uint64_t disk_reserve_bytes;
  std::uint64_t snapshot_chunk_bytes;
  std::uint64_t body_bytes_least;
};

}  // namespace keelson
