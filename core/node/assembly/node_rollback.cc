// These methods tell the parts of a node that its disk was rolled back, and report on that.
// Tested by tests/core/node/rollback_test.cc and copies_test.cc.
#include <algorithm>

#include "core/node/assembly/node_repairs.h"
#include "core/node/node.h"
#include "core/node/readiness.h"
#include "core/placement/placement.h"

namespace keelson {

raft::Outlook Node::outlook() const {
  raft::Outlook own{.keeps_writes = directory_->timeline().judges_for_itself()};
  if (raft_ == nullptr || !raft_->has_group(GroupId(0))) return own;
  if (const auto leader = raft_->core(GroupId(0)).leader()) {
    own.leader = leader == config_.node_id ? marks().own().run : transport_->run_of(*leader);
  }
  own.last_index = raft_->core(GroupId(0)).last_log_index();
  own.last_term = raft_->core(GroupId(0)).last_log_term();
  own.epoch = directory_->timeline().sealed_in();  // This node may have no recovered group.
  for (const GroupId group : raft_->groups()) {
    const raft::Raft& core = raft_->core(group);
    const auto last = recovery::last_command_of(core, directory_->state().memory(group));
    own.epoch = std::max(own.epoch, raft::epoch_of(core.current_term()));
    own.last_stamp = std::max(own.last_stamp, last.stamp.value);
  }
  return own;
}

Result<void> Node::check_timeline(const raft::Session& peer, bool is_witness) {
  Timeline& timeline = directory_->timeline();
  if (timeline.end_holds_if_emptied(peer.peer, peer.incarnation)) {
    if (repairs_ != nullptr) repairs_->holds.refresh();
    transport_->renew_sessions();  // A peer tells its forks and its epochs once in a session.
  }
  if (raft_ == nullptr || !raft_->has_group(GroupId(0))) return timeline.check_stranger(peer);
  // A machine that was restored with its memory has served before, and that proves nothing.
  if (is_witness && peer.recalled.run == marks().own().run) return {};
  const raft::Outlook own = outlook();
  const storage::Identity& identity = directory_->identity();
  const auto founder = identity.founders.find(config_.node_id);
  const bool is_founder =
      founder != identity.founders.end() && founder->second == identity.incarnation;
  const Era era = era_of(raft_->core(GroupId(0)).current_term(), own.epoch);
  if (peer.was_dialled && peer.outlook &&
      era_of(peer.outlook->last_term, peer.outlook->epoch) > era) {
    timeline.note_successor({peer.peer, peer.incarnation, era});
  }
  return timeline.check(peer, is_witness,
                        {.outlook = own,
                         .run = marks().own().run,
                         .committed = raft_->core(GroupId(0)).commit_index(),
                         .is_founder = is_founder,
                         .patience = 2 * config_.election_timeout});
}

std::set<NodeId> Node::successors() const {
  std::set<NodeId> machines = refusing_successors();
  for (const Hold& hold : directory_->timeline().holds()) machines.insert(machine_of(hold.node));
  return machines;
}

std::set<GroupId> Node::kept_groups() const {
  const Timeline& timeline = directory_->timeline();
  return timeline.keeps_writes() ? timeline.held_groups() : std::set<GroupId>();
}

std::set<NodeId> Node::refusing_successors() const {
  return directory_->timeline().succeeding_machines(
      [this] { return era_of(raft_->core(GroupId(0)).current_term(), outlook().epoch); });
}

BytesView Node::timeline_news() const {
  return directory_->timeline().news();
}

void Node::on_timeline_news(BytesView news) {
  const auto is_at_hand = [this](NodeId node) {
    return share_machine(node, config_.node_id) || transport_->is_connected(node);
  };
  const auto begun = raft_ != nullptr ? recovery::begun_epochs(*raft_) : std::set<raft::Epoch>();
  if (directory_->timeline().hear(news, is_at_hand, begun)) transport_->renew_sessions();
  if (repairs_ != nullptr) repairs_->holds.refresh();
}

// A part that has not started yet will take the incarnation from the directory.
void Node::on_rolled_back(NodeId witness) {
  const auto tell_parts = [this](Incarnation incarnation) {
    directory_->identity().incarnation = incarnation;
    directory_->marks().store_own_as(incarnation);
    if (raft_ != nullptr) raft_->renew_incarnation(incarnation);
    if (readiness_ != nullptr) readiness_->renew_incarnation(incarnation);
    if (repairs_ != nullptr) repairs_->renew_incarnation(incarnation);
    if (placement_ != nullptr) placement_->renew_incarnation(incarnation);
    transport_->renew_incarnation(incarnation);
  };
  directory_->rollback().renew(witness, directory_->identity(), tell_parts,
                               std::bind_front(&Timeline::store_image, &directory_->timeline()));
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

std::string Node::obstacle_to_resuming() const {
  return repairs_->watcher.obstacle();
}

// The point is stored before the recovery ends, and a later recovery makes it obsolete.
std::optional<std::int64_t> Node::resumed_from_ms() const {
  const recovery::ResumePoint& point = directory_->timeline().resumed();
  const auto has_resumed = [&](GroupId group) {
    return raft::epoch_of(raft_->core(group).last_log_term()) == point.epoch;
  };
  if (point.epoch == raft::Epoch() || std::ranges::none_of(raft_->groups(), has_resumed)) return {};
  return kv::ms_of(point.last_write);
}

// The refused process may have been a copy of a peer that is connected.
std::vector<NodeId> Node::parted_peers() const {
  std::vector<NodeId> peers = directory_->timeline().refused_peers();
  std::erase_if(peers, [this](NodeId peer) { return transport_->is_connected(peer); });
  return peers;
}

}  // namespace keelson
