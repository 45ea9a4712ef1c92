// Plans a recovery from a survey alone, before any node restarts or seals. An operator reads this
// plan, and Recovery::run() carries it out. These functions are pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/recovery/survey.h"

namespace keelson::recovery {

// The default order covers every lost group, and gives up every silent node.
struct Order {
  std::optional<std::set<GroupId>> groups = {};  // One that is already recovered is skipped.
  // Every other member must answer, so that a short outage costs no replica.
  std::optional<std::set<NodeId>> lost_machines = {};
  bool is_unasked = false;  // No operator has agreed, so the rules of unasked.h hold too.
};

// Each loss includes those before it.
enum class Loss : std::uint8_t {
  nothing,
  damaged_rows,   // At most those of GroupPlan::greatest_loss.
  latest_writes,  // Also any write that only the missing replicas had.
  whole_group,
};

struct GroupPlan {
  GroupId group;
  NodeId founder;
  raft::LogIndex last_index = {};  // The founder's log ends here. It is 0 for an empty group.
  raft::Configuration members = {};
  std::set<NodeId> in_place = {};  // These others need no snapshot if they turn out to be equal.
  Loss loss = Loss::nothing;
  // Damage costs at most these rows. It is all keys until the nodes have examined their states.
  std::vector<kv::KeyRange> greatest_loss = {};
};

// A damaged node saves its rows in a second database.
struct Room {
  std::uint64_t needed_bytes = 0;
  std::uint64_t free_bytes = 0;
};

struct Plan {
  std::vector<GroupPlan> groups;  // It is empty if there is nothing to do.
  std::set<NodeId> silent;        // The recovery gives these up.
  bool may_return = false;        // A node that does not answer may have more.
  std::map<NodeId, Room> rooms;   // It has each node with a damaged state of these groups.
  std::set<NodeId> restarts;      // These must first set their states aside.
  // Only an unasked plan has these two.
  bool is_of_images = false;  // Rollbacks have cost a group its majority (images.h).
  NodeId runner;              // Only this node begins, so that no two recoveries compete.
  // With one, nothing may be done. Its message tells an operator what stands in the way.
  std::optional<Error> obstacle;

  std::set<GroupId> ids() const;
  Loss loss() const;
};

Plan plan(const Survey& survey, const Order& order = {});
// REQUIRES: a node of the survey knows the group.
GroupPlan plan_group(const Survey& survey, GroupId group);

// Returns the members with which this founder begins an epoch. The survivors include it.
raft::Configuration first_members(const Replica& founder,
                                  const std::map<NodeId, Incarnation>& survivors);

// Compares the merged replicas with the plan. Errors: corrupt (an unasked recovery would lose
// data), unavailable (they would lose more, which the next plan shows).
Result<void> check_loss_is_planned(const Plan& planned, const Order& order, const Survey& sealed);

}  // namespace keelson::recovery
