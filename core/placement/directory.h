// Directory: the operator's settings for placement, and the planner's tasks. It is one row of the
// default group. It says what is wanted; each group's own log says who its members are.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/raft/types.h"

namespace keelson::placement {

constexpr GroupId kDefaultGroup(0);
constexpr NodeId kNoNode(0);

// The rule that made a task. The planner tries them in this order.
enum class Rule {
  repair,
  leave,
  surplus,
  zones,
  keys,
  space,
  balance,
  lead,
  create,
  split,
  merge,
  join,
  undo
};
const char* name_of(Rule rule);

// Moves a replica, a lead (Rule::lead) or a shard, creates a group, or admits a sibling
// (Rule::join). A task that only adds or only removes a replica has kNoNode at the other end.
struct Task {
  enum class State { open, done, cancelled };

  std::uint64_t number = 0;
  Rule rule = Rule::repair;
  GroupId group = {};  // If a shard moves, this group receives it.
  NodeId from = {};
  NodeId to = {};
  Bytes shard = {};     // The first key of the shard that moves. A shard is split there if need be.
  GroupId source = {};  // This group gives the shard away.
  // The size of what moves, when the task began. A new planner may not know it yet.
  std::uint64_t bytes = 0;
  std::string reason = {};
  State state = State::open;
  std::int64_t begun_ms = 0;
  std::int64_t ended_ms = 0;

  bool moves_shard() const {
    return rule == Rule::keys || rule == Rule::split || rule == Rule::merge;
  }
  bool moves_replica() const {
    return rule != Rule::lead && rule != Rule::create && rule != Rule::join && !moves_shard();
  }
  bool operator==(const Task&) const = default;
};
// Returns a sentence such as "g7 leaves n3 for n9: n3 is 84 % full".
std::string describe(const Task& task);

struct MachineSettings {
  NodeId id;
  std::string zone = {};  // A machine without a zone shares one with no other machine.
  bool is_leaving = false;
  std::string rack = {};  // Is a part of the zone. A machine without a rack shares none.

  bool operator==(const MachineSettings&) const = default;
};

struct Founder {
  NodeId id;
  Incarnation incarnation = {};

  bool operator==(const Founder&) const = default;
};

// A group that the planner has created. The record never changes, so a group is founded once.
struct NewGroup {
  GroupId id;
  std::vector<Founder> founders = {};

  std::map<NodeId, Incarnation> incarnations() const;
  bool operator==(const NewGroup&) const = default;
};

struct Directory {
  bool is_on = false;
  bool is_repair_paused = false;   // Stops Rule::repair.
  bool is_balance_paused = false;  // Stops the other rules, but not what an operator asks for.
  std::uint32_t replicas = 3;
  // A machine that is silent for this long is lost. The planner's other times follow from it.
  std::int64_t lost_after_ms = 900'000;
  std::vector<MachineSettings> machines = {};
  std::vector<GroupId> pinned = {};  // These groups move only off lost and leaving machines.
  // Has all open tasks, all that ended within rest_ms(), and some older ones, by number.
  std::vector<Task> tasks = {};
  std::uint64_t last_task = 0;
  // The planner wants this many groups with keys for each machine. With 0 it neither creates,
  // splits nor merges groups.
  std::uint32_t groups_per_machine = 2;
  // A group is split above either limit. Two groups are merged below a quarter of both.
  std::uint64_t split_bytes = std::uint64_t{2} << 30;
  std::uint64_t split_load = 500'000;     // The leader's processor time, in microseconds a second.
  std::vector<NewGroup> new_groups = {};  // Sorted by id.

  // A group is not moved for balance within this time after a move.
  std::int64_t rest_ms() const { return 4 * lost_after_ms; }
  // A machine takes one lead in this time.
  std::int64_t lead_interval_ms() const { return lost_after_ms / 90; }
  std::size_t voters_wanted(GroupId group) const;
  bool is_paused(Rule rule) const;
  bool is_pinned(GroupId group) const;
  MachineSettings settings_of(NodeId machine) const;
  // Gives the task its number and its time, and appends it.
  void add(Task task, std::int64_t now_ms);

  bool operator==(const Directory&) const = default;
};

}  // namespace keelson::placement
