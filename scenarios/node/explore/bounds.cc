// Tested by tests/scenarios/node/explore/explored_cluster_test.cc.
#include "scenarios/node/explore/bounds.h"

namespace keelson::scenarios {

namespace {

Bound elections_probe() {
  Bound bound;
  bound.name = "elections_probe";
  bound.covers = "a leader that is succeeded while probes ask it, by messages in order";
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::probes) = 2;
  return bound;
}

Bound first_elections() {
  Bound bound;
  bound.name = "first_elections";
  bound.covers = "two nodes that stand for election in a new cluster, and a probe";
  bound.begins_with_leader = false;
  bound.budget_of(Budget::timeouts) = 2;
  bound.budget_of(Budget::probes) = 1;
  return bound;
}

// Figure 8 with three nodes: two leaders in turn whose entries stay their own, and what the first
// sends of them one by one when it leads again.
Bound figure_eight() {
  Bound bound;
  bound.name = "figure_eight";
  bound.covers = "an entry of an earlier term on a majority, and leaders that do not have it";
  bound.sends_entries_one_by_one = true;
  bound.budget_of(Budget::timeouts) = 3;
  bound.budget_of(Budget::proposals) = 1;
  return bound;
}

Bound replication_crash() {
  Bound bound;
  bound.name = "replication_crash";
  bound.covers = "a proposal, an election and a crash, on disks that lose what was not synced";
  bound.disks_are_slow = true;
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::proposals) = 1;
  bound.budget_of(Budget::restarts) = 1;
  return bound;
}

Bound membership() {
  Bound bound;
  bound.name = "membership";
  bound.covers = "a voter of three replaced by another node, and an election meanwhile";
  bound.nodes = 4;
  bound.founders = {NodeId(1), NodeId(2), NodeId(3)};
  bound.members = {{NodeId(1), NodeId(2), NodeId(4)}};
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::changes) = 1;
  return bound;
}

Bound probe_duplicates() {
  Bound bound;
  bound.name = "probe_duplicates";
  bound.covers = "two probes and an election, while a message arrives twice";
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::probes) = 2;
  bound.budget_of(Budget::duplicates) = 1;
  return bound;
}

Bound probe_overtaking() {
  Bound bound;
  bound.name = "probe_overtaking";
  bound.covers = "two probes and an election, while messages overtake each other";
  bound.links_keep_order = false;
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::probes) = 2;
  return bound;
}

Bound probe_heartbeats() {
  Bound bound;
  bound.name = "probe_heartbeats";
  bound.covers = "a probe and an election, while a heartbeat's round is under way";
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::probes) = 1;
  bound.budget_of(Budget::heartbeats) = 1;
  return bound;
}

Bound probe_restart() {
  Bound bound;
  bound.name = "probe_restart";
  bound.covers = "a probe and an election, while any node restarts and takes its shortcuts";
  bound.restarts_are_quick = true;
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::probes) = 1;
  bound.budget_of(Budget::restarts) = 1;
  return bound;
}

Bound probe_transfer() {
  Bound bound;
  bound.name = "probe_transfer";
  bound.covers = "a probe and a transfer of leadership, which may be abandoned";
  bound.budget_of(Budget::transfers) = 1;
  bound.budget_of(Budget::probes) = 1;
  bound.budget_of(Budget::heartbeats) = 2;
  return bound;
}

Bound probe_membership() {
  Bound bound;
  bound.name = "probe_membership";
  bound.covers = "a probe and an election, while the leader or a follower is removed";
  bound.members = {{NodeId(1), NodeId(2)}, {NodeId(2), NodeId(3)}};
  bound.budget_of(Budget::timeouts) = 1;
  bound.budget_of(Budget::probes) = 1;
  bound.budget_of(Budget::changes) = 1;
  return bound;
}

Bound split_vote() {
  Bound bound;
  bound.name = "split_vote";
  bound.covers = "two candidates of one term, and restarts around their election";
  bound.begins_with_leader = false;
  bound.begins_with_rivals = true;
  bound.restarts_are_quick = true;
  bound.budget_of(Budget::restarts) = 2;
  return bound;
}

Bound only_voter() {
  Bound bound;
  bound.name = "only_voter";
  bound.covers = "one voter with a learner and a slow disk: crashes, proposals and a probe";
  bound.nodes = 2;
  bound.founders = {NodeId(1)};
  bound.begins_with_leader = false;
  bound.learners = {NodeId(2)};
  bound.disks_are_slow = true;
  bound.budget_of(Budget::timeouts) = 2;
  bound.budget_of(Budget::restarts) = 2;
  bound.budget_of(Budget::proposals) = 1;
  bound.budget_of(Budget::probes) = 1;
  return bound;
}

}  // namespace

const std::vector<Bound>& all_bounds() {
  static const std::vector<Bound> bounds = {
      elections_probe(), first_elections(),  replication_crash(), figure_eight(),
      membership(),      probe_duplicates(), probe_overtaking(),  probe_heartbeats(),
      probe_restart(),   probe_transfer(),   probe_membership(),  split_vote(),
      only_voter()};
  return bounds;
}

const Bound* find_bound(const std::string& name) {
  for (const Bound& bound : all_bounds()) {
    if (bound.name == name) return &bound;
  }
  return nullptr;
}

}  // namespace keelson::scenarios
