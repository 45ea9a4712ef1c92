// How a node adds groups, at its start or while it runs, and leaves them at a rollback.
// Tested by tests/core/node/new_groups_test.cc and the scenario split_and_merge.
#include <algorithm>

#include "core/node/assembly/node_repairs.h"
#include "core/node/node.h"
#include "core/node/readiness.h"
#include "core/node/small_files.h"
#include "core/placement/placement.h"

namespace keelson {

void Node::add_group(GroupId group, const std::map<NodeId, Incarnation>& founders) {
  const bool has_other_machines = std::ranges::any_of(config_.peers, [this](const auto& peer) {
    return !share_machine(peer.first, config_.node_id);
  });
  const raft::Options options{.id = config_.node_id,
                              .incarnation = directory_->identity().incarnation,
                              .heartbeat_interval = config_.heartbeat_interval,
                              .election_timeout = config_.election_timeout,
                              .lease = config_.lease,
                              .append_bytes_max = config_.append_bytes_max,
                              .inflight_appends_max = config_.inflight_appends_max,
                              .inflight_bytes_max = config_.inflight_bytes_max,
                              .committed_bytes_max = config_.committed_bytes_max,
                              .has_other_machines = has_other_machines};
  // A group begins with its founders. Any other node learns its members from a leader.
  raft::Configuration first;
  const auto self = founders.find(config_.node_id);
  if (self != founders.end() &&
      (self->second == directory_->identity().incarnation || directory_->rollback().noticed_ms())) {
    for (const auto& [id, incarnation] : founders) {
      first.members[id] = {.incarnation = incarnation, .is_voter = true};
    }
  }
  auto recovered = directory_->wal().take_recovered(group);
  // A log that has lost its end may not know the term of its state.
  if (const raft::Term term = directory_->state().label(group).term;
      directory_->rollback().noticed_ms() && term > recovered.hard_state.current_term) {
    recovered.hard_state = {term, std::nullopt};
    directory_->wal().append(group, recovered.hard_state, {});
  }
  raft_->add_group(group, options,
                   {.hard_state = recovered.hard_state,
                    .start = recovered.start,
                    .log = std::move(recovered.entries),
                    .state = directory_->state().label(group),
                    .damaged = std::move(recovered.damaged)},
                   first);
}

// The file is written first, so that no restart finds a log of a group without its founders.
Result<void> Node::adopt_group(const placement::NewGroup& group, Deadline deadline) {
  TRY(directory_->group_file().append(group, deadline));
  add_group(group.id, group.incarnations());
  repairs_->groups.epochs().on_added(group.id);
  SOMETIMES(env_.marks, "node: added a group while it ran");
  env_.log.event("node", "adds the new group " + to_string(group.id));
  // A start refuses a GROUPS that lacks a group.
  (void)copy_small_file(env_.disk, "GROUPS", deadline);
  return {};
}

// A part that has not started yet will take the incarnation from the directory.
void Node::on_rolled_back(NodeId witness) {
  directory_->rollback().renew(witness, directory_->identity(), [this](Incarnation incarnation) {
    directory_->identity().incarnation = incarnation;
    directory_->marks().store_own_as(incarnation);
    if (raft_ != nullptr) raft_->renew_incarnation(incarnation);
    if (readiness_ != nullptr) readiness_->renew_incarnation(incarnation);
    if (repairs_ != nullptr) repairs_->groups.renew_incarnation(incarnation);
    if (placement_ != nullptr) placement_->renew_incarnation(incarnation);
    transport_->renew_incarnation(incarnation);
  });
}

std::vector<GroupId> Node::groups_before_rollback() const {
  if (!directory_->rollback().noticed_ms()) return {};
  std::vector<GroupId> groups = raft_->groups();
  std::erase_if(groups, [this](GroupId group) {
    const raft::Raft& core = raft_->core(group);
    if (core.is_removed() || core.needs_snapshot()) return true;
    const raft::Member* const self = core.configuration().find(config_.node_id);
    return self == nullptr || self->incarnation == directory_->identity().incarnation;
  });
  return groups;
}

}  // namespace keelson
