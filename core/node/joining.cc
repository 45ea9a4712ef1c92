// Tested by tests/core/node/joining_test.cc and tests/real/operations/kubernetes_test.py.
#include "core/node/joining.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/address.h"

namespace keelson {

namespace {

constexpr BytesView kAdmitted = "admitted";
constexpr BytesView kNotAdmitted = "not now";
constexpr Duration kSeekInterval = std::chrono::seconds(1);

}  // namespace

void Joining::seek_members() {
  const auto is_new = [this] { return shape_.shape().cluster.value == 0; };
  fibers_.spawn("seek members", [this, is_new] {
    while (is_new() || !config_.join.empty()) {
      for (const Address& address : config_.join) try_address(address);
      env_.scheduler.sleep_for(kSeekInterval);
      // An old --peers may have the address of a member under the id of its predecessor.
      for (const auto& [id, address] : std::map(config_.peers)) {
        if (!is_new() || share_machine(id, config_.node_id)) continue;
        if (!transport_.is_connected(id)) try_address(address);
      }
    }
  });
}

bool Joining::reaches_a_member() const {
  return std::ranges::any_of(transport_.clusters_heard(), [this](const auto& heard) {
    return !share_machine(heard.first, config_.node_id) && transport_.is_connected(heard.first);
  });
}

void Joining::try_address(const Address& address) {
  if (reaches_a_member()) return;
  const auto id = transport_.identify(address, Deadline::in(env_.clock, config_.election_timeout));
  if (id) shape_.note_address(*id, address);
}

void Joining::seek_admission(kv::LeaderView& leaders) {
  fibers_.spawn("seek admission", [this, &leaders] {
    while (shape_.shape().awaits_admission) {
      const Deadline deadline = Deadline::in(env_.clock, config_.request_timeout);
      const auto attempt = [&](std::optional<NodeId> leader) -> std::optional<ErrorCode> {
        return leader ? ask_for_admission(*leader, deadline) : ErrorCode::unavailable;
      };
      if (!kv::ask_leader(leaders, GroupId(0), kv::Effect::once, attempt, deadline)) {
        return shape_.note_admission();
      }
      env_.log.event("node", "waits for the leader of g0 to admit it");
      env_.scheduler.sleep_for(kSeekInterval);
    }
  });
}

std::optional<ErrorCode> Joining::ask_for_admission(NodeId leader, Deadline deadline) {
  if (leader == config_.node_id) return std::nullopt;
  const auto reply = peers_.call(leader, config_.peers.at(config_.node_id), deadline);
  if (!reply) return reply.error().code;
  if (*reply == kAdmitted) return std::nullopt;
  return ErrorCode::not_leader;
}

// A member that has lost its disk is still listed, and core/raft/admission.cc takes it back.
Bytes Joining::admit(raft::RaftNode& raft, NodeId node, BytesView address) {
  const GroupId group(0);
  const raft::Raft& core = raft.core(group);
  if (core.role() != raft::Role::leader || !split_address(Address(address))) {
    return Bytes(kNotAdmitted);
  }
  if (core.committed_configuration().find(node) != nullptr) return Bytes(kAdmitted);
  const auto added = raft.change_configuration(group, raft::AddLearner{node, Address(address), {}},
                                               core.configuration().index,
                                               Deadline::in(env_.clock, config_.election_timeout));
  if (!added) return Bytes(kNotAdmitted);
  env_.log.event("node", fmt::format("admitted {} at {} to g0", to_string(node), address));
  return Bytes(kAdmitted);
}

}  // namespace keelson
