// Plans a recovery from a survey alone, before any node restarts or seals. An operator reads this
// plan, and Recovery::run() carries it out. These functions are pure.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/recovery/survey.h"

namespace keelson::recovery {

// Each loss includes those before it.
enum class Loss : std::uint8_t {
  nothing,
  damaged_rows,   // At most those of GroupPlan::greatest_loss.
  latest_writes,  // Also any write that only the missing replicas had.
  whole_group,
};

// An operator has read this of a group's plan. See consent.h.
struct Consent {
  GroupId group;
  Loss loss = Loss::nothing;
  raft::Term last_term = {};
  raft::LogIndex last_index = {};
  std::uint64_t rows = 0;  // It is a digest of GroupPlan::greatest_loss, or 0 for no row.

  bool operator==(const Consent&) const = default;
};

// The default order covers every lost group, and gives up every silent node.
struct Order {
  std::optional<std::set<GroupId>> groups = {};  // One that is already recovered is skipped.
  // Every other member must answer, so that a short outage costs no replica.
  std::optional<std::set<NodeId>> lost_machines = {};
  bool is_unasked = false;  // No operator has agreed, so the rules of unasked.h hold too.
  // Without these, the order accepts the plan that it finds, even one with an unmeasured loss.
  std::optional<std::vector<Consent>> consents = {};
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
  raft::Term last_term = {};       // The founder's last entry has this one.
  bool is_being_measured = false;  // A damaged replica has no forecast yet, so the loss may shrink.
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
// data), or that of beyond_plan().
Result<void> check_loss_is_planned(const Plan& planned, const Order& order, const Survey& sealed);
// True if `lost` has a row of the services that `permitted` lacks.
bool has_rows_beyond(const std::vector<kv::KeyRange>& lost,
                     const std::vector<kv::KeyRange>& permitted);
// Returns the conflict with which a recovery stops. `what` is "rows" or "writes".
Error beyond_plan(GroupId group, const char* what);

}  // namespace keelson::recovery
