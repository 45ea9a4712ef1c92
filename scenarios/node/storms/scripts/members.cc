// Members join, leave and move, and leadership is handed over.
#include <set>

#include "scenarios/node/storms/scripts/rows.h"

namespace keelson::scenarios::scripts {

using namespace std::chrono_literals;

namespace {

struct WanderingGroup {
  // Returns a follower, or a node outside the group.
  NodeId draw_node(bool is_voter) {
    std::vector<NodeId> nodes;
    for (const NodeId node : s.nodes()) {
      if (outside.contains(node) != is_voter && node != leader) nodes.push_back(node);
    }
    return nodes[s.stream("wandering").choose(nodes.size())];
  }

  void remove_a_follower() {
    s.set_role(id, *outside.insert(draw_node(true)).first, MemberRole::none);
  }

  void move_one_replica() {
    leader = draw_node(false);
    outside.erase(leader);
    s.set_role(id, leader, MemberRole::voter);
    s.hand_over(id, leader);
    remove_a_follower();
  }

  BuiltInScript& s;
  GroupId id;
  NodeId leader = {};
  std::set<NodeId> outside = {};
};

// Groups of three voters move over six nodes, one replica at a time, and return to nodes that they
// have left. Clients are quiet meanwhile, because each request would refresh a node's hints. After
// some moves, one node must serve everything. Then a storm follows.
void wandering_groups(BuiltInScript& s) {
  s.start();
  WanderingGroup groups[] = {{s, GroupId(1)}, {s, GroupId(2)}};
  for (WanderingGroup& group : groups) {
    group.leader = group.draw_node(true);
    s.hand_over(group.id, group.leader);
    while (group.outside.size() < 3) group.remove_a_follower();
  }
  for (int round = 0; round < 4; ++round) {
    for (int move = 0; move < 4; ++move) {
      for (WanderingGroup& group : groups) group.move_one_replica();
      s.sleep(600ms);  // The nodes that have left look for the leaders once, and keep their hints.
    }
    const std::size_t visited = 1 + s.stream("wandering").choose(s.size());
    demand_service(s.context(), s.cluster(), s.client_machine(),
                   {.node = visited, .groups = 3, .bound = 10s, .takes_backup = true});
    s.unwind_if_failed();
  }
  s.rage();
}

// The cut falls anywhere between the first entry of the change and its commit.
void cut_while_adding(BuiltInScript& s) {
  s.start();
  s.sleep_up_to(500ms);
  const NodeId leader = s.latest_leader();
  const NodeId joiner(4);
  bool is_added = false;
  s.after(1us * s.choices().choose(3000), [&] {
    if (!is_added) s.reached("members: the leader was cut off during a change");
    s.strike(FaultKind::isolate, leader, 2s);
  });
  s.set_role(GroupId(0), joiner, MemberRole::voter);
  is_added = true;
  s.sleep(2s);
  s.hand_over(GroupId(0), joiner);  // Only a voter can lead.
  s.finish();
}

}  // namespace

ScenarioRows members_rows() {
  using enum FaultKind;
  // clang-format off
  return {
    {.name = "membership_change",
     .promise = "Nodes join, vote, are demoted, replaced and removed under faults, and nothing "
                "that was acknowledged is lost.",
     .paths = {"operator: learner added", "operator: learner promoted", "operator: voter demoted",
               "operator: member removed", "operator: voter replaced",
               "raft: configuration rolled back", "raft: log of a group forgotten after a removal",
               "kv: served for a group that the node does not belong to"},
     .options = {.nodes = 3, .safety_span = 5s, .profile = whole_fault_model(),
                 .operations = OperatorOptions{.interval = 120ms, .transfers_per_thousand = 100},
                 .joiners = 3}},
    // Members are only replaced, by joint consensus. Leaders are cut off on either side of the line
    // between the old members and the new, and nodes lose their disks, which replacements are for.
    {.name = "replace_node",
     .promise = "While one node takes another's place, what is decided has the majority of both "
                "configurations.",
     .paths = {"operator: voter replaced"},
     .options = {.nodes = 3, .safety_span = 5s,
                 .profile = only(
                     {{partition, 700}, {isolate, 500}, {crash, 700}, {kill, 300},
                      {hold_and_release, 300}, {slow_disk, 300}, {wiped_disk, 300}},
                     {.leader_aim_per_thousand = 700}),
                 .operations = OperatorOptions{
                     .interval = 80ms, .transfers_per_thousand = 0, .voters_most = 3},
                 .joiners = 2}},
    {.name = "transfer",
     .promise = "Leadership that is handed over, or meant to be, leaves no stale leader behind "
                "that answers reads or probes.",
     .paths = {"operator: leadership handed over"},
     .options = {.profile = {.leader_aim_per_thousand = 700, .slot = 300ms},
                 .operations = OperatorOptions{
                     .interval = 60ms, .transfers_per_thousand = 1000, .changes_membership = false},
                 .probe_interval = 30ms}},
    {.name = "cut_while_adding",
     .promise = "A node that is added while its leader is cut off becomes a voter, and no promise "
                "breaks.",
     .paths = {"members: the leader was cut off during a change"},
     .options = {.nodes = 3, .groups = 1, .joiners = 1, .plan = FaultPlan(),
                 .has_old_nodes = false},
     .script = cut_while_adding},
    {.name = "wandering_groups",
     .promise = "Every node finds every leader, however often the groups have moved.",
     .paths = {"kv: a hint was corrected for an admin request",
               "kv: served for a group that the node does not belong to"},
     .options = {.nodes = 6, .groups = 3, .safety_span = 2s,
                 .profile = only(
                     {{partition, 500}, {isolate, 500}, {crash, 500}, {pause, 500},
                      {reset_connections, 500}},
                     {.bad_network_per_thousand = 0}),
                 .probes = false, .s3_interval = 4s,
                 .adjust = [](NodeConfig& config) { config.balance_interval = {}; },
                 .places_groups = true},
     .script = wandering_groups},
  };
  // clang-format on
}

}  // namespace keelson::scenarios::scripts
