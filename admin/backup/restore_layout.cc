// Tested by tests/real/operations/test_recovery.py.
#include "admin/backup/restore_layout.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/placement/directory.h"

namespace keelson::admin {

storage::Identity derive_identity(storage::Identity identity, const backup::Header& header,
                                  std::size_t replicas) {
  std::string seed =
      fmt::format("{} {} {} {}", header.cluster_id, header.wall_ms, identity.cluster_id, replicas);
  for (const auto& [node, incarnation] : identity.founders) seed += " " + to_string(node);
  for (auto& [node, incarnation] : identity.founders) {
    incarnation = Incarnation(std::max<std::uint64_t>(1, hash64(seed, node.value)));
  }
  identity.incarnation = identity.founders.at(identity.node_id);
  return identity;
}

std::map<NodeId, raft::Member> members_of(GroupId group,
                                          const std::map<NodeId, Incarnation>& founders,
                                          std::size_t replicas) {
  const placement::Directory settings{.replicas = static_cast<std::uint32_t>(replicas)};
  const std::size_t count = founders.size();
  const std::size_t first = group.value * replicas % count;
  std::map<NodeId, raft::Member> members;
  std::size_t position = 0;
  for (const auto& [node, incarnation] : founders) {
    const bool votes = (position++ + count - first) % count < settings.voters_wanted(group);
    if (votes || group == placement::kDefaultGroup) {
      members[node] = {.incarnation = incarnation, .is_voter = votes};
    }
  }
  return members;
}

}  // namespace keelson::admin
