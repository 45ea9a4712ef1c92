// Tested by the planted bug R41.
#include "scenarios/node/storms/harm/epoch_checks.h"

#include <fmt/format.h>

#include <algorithm>

namespace keelson::scenarios {

EpochChecks::EpochChecks(Storm& storm) : storm_(storm), cluster_id_(storm.config().cluster_id) {
  storm.add_observer(*this);
  for (GroupId group(0); group.value < storm.config().group_count; group = group.next()) {
    for (const auto& [id, address] : storm.config().peers) founders_[group].members[id] = {};
  }
}

// A restore begins new logs.
void EpochChecks::on_starting(const sim::Machine&, const NodeConfig& config) {
  if (std::exchange(cluster_id_, config.cluster_id) == config.cluster_id) return;
  founders_.clear();
  members_.clear();
}

void EpochChecks::on_founded(const sim::Machine&, GroupId group,
                             const raft::Configuration& founders) {
  founders_.try_emplace(group, founders);
}

void EpochChecks::on_applied(const sim::Machine&, GroupId group, const raft::Entry& entry) {
  if (raft::is_configuration(entry.kind)) {
    members_[group][{entry.term, entry.index}] = *raft::decode_configuration(entry.data);
  } else if (entry.index == raft::LogIndex(1)) {
    members_[group][{entry.term, entry.index}] = founders_[group];
  }
}

// The node is only asked for a change of members that no node has applied.
raft::Configuration EpochChecks::members_in_log(std::size_t number, GroupId group) {
  raft::Configuration last;
  for (const auto& [at, members] : members_[group]) {
    const auto& [term, index] = at;
    if (!storm_.oracles().raft().has_stored(storm_.cluster().id_of(number), group, {index, term}))
      continue;
    last = members;
    last.index = index;
  }
  Node* const node = storm_.cluster().node(number);
  if (node == nullptr) return {};
  const raft::Configuration& own = node->raft().core(group).configuration();
  return own.index > last.index ? own : last;
}

void EpochChecks::on_appointed(const sim::Machine& machine, GroupId group,
                               const raft::Configuration& members) {
  const raft::Epoch epoch = epoch_of_index(members.index);
  const std::size_t founder = storm_.cluster().number_of(machine);
  raft::Configuration old = members_in_log(founder, group);
  // A founder without a state cannot know the members of its log. Those that have left since are
  // not owed a vote.
  Node* const node = storm_.cluster().node(founder);
  if (node != nullptr && node->state().label(group).index == raft::LogIndex() &&
      !members_[group].empty()) {
    const raft::Configuration& latest = members_[group].rbegin()->second;
    std::erase_if(old.members, [&](const auto& each) { return !latest.is_voter(each.first); });
  }
  if (!members_[group].try_emplace({raft::first_term_of(epoch), members.index}, members).second)
    return;
  for (const NodeId id : old.nodes()) {
    if (!old.is_voter(id) || storm_.oracles().raft().durable_epoch(id, group) != epoch) continue;
    const auto replica = storm_.oracles().raft().replica(id, group);
    if (replica.has_lost_disk && replica.durable_last == raft::LogIndex()) continue;
    storm_.context().report.reached("oracles: a voter survived into a new epoch");
    const auto votes_for_it = [&](NodeId one) {
      return members.is_voter(one) && share_machine(one, id);
    };
    if (std::ranges::any_of(members.nodes(), votes_for_it)) continue;
    storm_.context().fail("recovery", "too few copies",
                          fmt::format("{} has survived as a voter of {}, but the new epoch "
                                      "acknowledges writes by a majority of {}",
                                      to_string(id), to_string(group), raft::describe(members)));
  }
}

}  // namespace keelson::scenarios
