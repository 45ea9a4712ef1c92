// How a node adds groups, at its start or while it runs.
// Tested by tests/core/node/new_groups_test.cc and the scenario split_and_merge.
#include <algorithm>

#include "core/node/assembly/node_repairs.h"
#include "core/node/node.h"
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
  repairs_->holds.refresh();
  // A start refuses a GROUPS that lacks a group.
  (void)copy_small_file(env_.disk, "GROUPS", deadline);
  return {};
}

}  // namespace keelson
