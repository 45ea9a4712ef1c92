// What a coordinator and its parts are told at the start.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "core/base/cluster_identity.h"
#include "core/coordinator/batch_hook.h"
#include "core/coordinator/read_meter.h"
#include "core/coordinator/timestamps.h"
#include "core/raft/types.h"
#include "core/runtime/clock.h"

namespace keelson::kv {

struct CoordinatorOptions {
  NodeId self;
  // The groups that the cluster was founded with. Sorted; the first is the default group.
  std::vector<GroupId> groups = {};
  std::vector<NodeId> peers = {};  // A node that belongs to no group asks these configured peers.
  // Between attempts when no leader is known or the known one refuses; a leader change ends it
  // early.
  Duration retry_interval = std::chrono::milliseconds(50);
  std::size_t batch_bytes_max = 4 << 20;
  // A node is ready when it has applied all but this many of the entries it knows to be committed.
  std::uint64_t ready_lag_max = 1000;
  TimestampsOptions timestamps = {};
  // How long a transaction over several groups may take from its first prepare to its decision,
  // before whoever meets its locks may roll it back.
  Duration transaction_ttl = std::chrono::seconds(3);
  // How soon a change of the shard map is noticed, and carried out.
  Duration shard_interval = std::chrono::seconds(1);
  // For the circuit of a leader that does not answer.
  std::uint32_t failures_to_open = 3;
  Duration open_for = std::chrono::milliseconds(500);
  // Returns the key of the list of a row's mirrors (mirrors.h), or nothing if it never has any.
  Bytes (*mirror_list_of)(BytesView key) = nullptr;
  ClusterIdentity cluster = {};
  BatchHook batch_hook = {};
  ReadMeter read_meter = {};
  // These decide when requests stop waiting for a leader (leader_patience.h). Zero: they never do.
  Duration election_timeout = Duration::zero();
  std::function<bool(NodeId)> is_connected = [](NodeId) { return true; };

  GroupId default_group() const { return groups.front(); }
};

}  // namespace keelson::kv
