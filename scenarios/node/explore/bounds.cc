// Tested by tests/scenarios/node/explore/explored_cluster_test.cc.
#include "scenarios/node/explore/bounds.h"

namespace keelson::scenarios {

namespace {

Bound within(std::initializer_list<std::pair<Budget, std::uint32_t>> budgets, Bound bound) {
  for (const auto& [what, count] : budgets) bound.budget_of(what) = count;
  return bound;
}

}  // namespace

const std::vector<Bound>& all_bounds() {
  using enum Budget;
  static const std::vector<Bound> bounds = {
      within({{timeouts, 1}, {probes, 2}},
             {.name = "elections_probe",
              .covers = "a leader that is succeeded while probes ask it, by messages in order"}),
      within({{timeouts, 2}, {probes, 1}},
             {.name = "first_elections",
              .covers = "two nodes that stand for election in a new cluster, and a probe",
              .begins_with_leader = false}),
      within(
          {{timeouts, 1}, {proposals, 1}, {restarts, 1}},
          {.name = "replication_crash",
           .covers = "a proposal, an election and a crash, on disks that lose what was not synced",
           .disks_are_slow = true}),
      // Figure 8 with three nodes: two leaders in turn whose entries stay their own, and what the
      // first sends of them one by one when it leads again.
      within(
          {{timeouts, 3}, {proposals, 1}},
          {.name = "figure_eight",
           .covers = "an entry of an earlier term on a majority, and leaders that do not have it",
           .sends_entries_one_by_one = true}),
      within({{timeouts, 1}, {changes, 1}},
             {.name = "membership",
              .covers = "a voter of three replaced by another node, and an election meanwhile",
              .nodes = 4,
              .founders = {NodeId(1), NodeId(2), NodeId(3)},
              .members = {{NodeId(1), NodeId(2), NodeId(4)}}}),
      within({{timeouts, 1}, {probes, 2}, {duplicates, 1}},
             {.name = "probe_duplicates",
              .covers = "two probes and an election, while a message arrives twice"}),
      within({{timeouts, 1}, {probes, 2}},
             {.name = "probe_overtaking",
              .covers = "two probes and an election, while messages overtake each other",
              .links_keep_order = false}),
      within({{timeouts, 1}, {probes, 1}, {heartbeats, 1}},
             {.name = "probe_heartbeats",
              .covers = "a probe and an election, while a heartbeat's round is under way"}),
      within({{timeouts, 1}, {probes, 1}, {restarts, 1}},
             {.name = "probe_restart",
              .covers = "a probe and an election, while any node restarts and takes its shortcuts",
              .restarts_are_quick = true}),
      within({{transfers, 1}, {probes, 1}, {heartbeats, 2}},
             {.name = "probe_transfer",
              .covers = "a probe and a transfer of leadership, which may be abandoned"}),
      within({{timeouts, 1}, {probes, 1}, {changes, 1}},
             {.name = "probe_membership",
              .covers = "a probe and an election, while the leader or a follower is removed",
              .members = {{NodeId(1), NodeId(2)}, {NodeId(2), NodeId(3)}}}),
      within({{restarts, 2}},
             {.name = "split_vote",
              .covers = "two candidates of one term, and restarts around their election",
              .begins_with_leader = false,
              .begins_with_rivals = true,
              .restarts_are_quick = true}),
      within({{timeouts, 2}, {restarts, 2}, {proposals, 1}, {probes, 1}},
             {.name = "only_voter",
              .covers = "one voter with a learner and a slow disk: crashes, proposals and a probe",
              .nodes = 2,
              .founders = {NodeId(1)},
              .begins_with_leader = false,
              .disks_are_slow = true,
              .learners = {NodeId(2)}}),
  };
  return bounds;
}

const Bound* find_bound(const std::string& name) {
  for (const Bound& bound : all_bounds()) {
    if (bound.name == name) return &bound;
  }
  return nullptr;
}

}  // namespace keelson::scenarios
