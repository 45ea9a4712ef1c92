// Survey: the machines and groups of the cluster, as the last roll call found them, and the
// Surveyor that makes it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/bytes.h"
#include "core/raft/types.h"
#include "core/runtime/clock.h"

namespace keelson::placement {

// The keys from `from` to the end of their shard.
struct Part {
  Bytes from;
  std::uint64_t bytes = 0;
};

// The leader of a group makes this report.
struct GroupReport {
  GroupId id;
  NodeId leader = {};  // Is 0 if no leader answered. The rest is then from an earlier roll call.
  raft::Term term = {};
  raft::LogIndex configuration = {};  // The index of the committed configuration.
  bool is_changing = false;           // True while a change of members or leader is under way.
  std::vector<NodeId> voters = {};
  std::vector<NodeId> learners = {};
  std::vector<NodeId> caught_up = {};
  std::vector<NodeId> unfit = {};           // These should not be asked to lead.
  std::optional<std::uint64_t> bytes = {};  // Is empty until a leader has measured the group.
  std::uint64_t load = 0;         // The leader's processor time, in microseconds a second.
  std::optional<Part> half = {};  // A split gives this part away. It is empty if no cut helps.
};

// Each node makes this report. Siblings each report their share of the free space.
struct MachineReport {
  NodeId id;
  std::int64_t silent_ms = 0;  // Is 0 if it answered the last roll call.
  bool is_stopping = false;    // True if its last answer came during an orderly stop.
  std::uint64_t free_bytes = 0;
  Incarnation incarnation = {};
  std::uint64_t groups_known = 0;
  std::uint64_t cores = 0;  // The number of nodes that its process runs.

  bool is_up() const { return silent_ms == 0 && !is_stopping; }
};

struct Shard {
  Bytes from;  // It ends where the next one begins.
  GroupId group = {};
};

struct Survey {
  std::int64_t now_ms = 0;                   // The time of the log.
  std::vector<MachineReport> machines = {};  // Sorted by id.
  std::vector<GroupReport> groups = {};      // Sorted by id.
  std::vector<Shard> shards = {};            // Is empty until the shard map is stored.
  bool is_shard_moving = false;
  // In an answer to a roll call: whom the node follows in groups for which the call had no leader.
  std::vector<NodeId> unheard_leaders = {};
};

// Returns the element with this id, or null. REQUIRES: the elements are sorted by id.
template <typename Elements, typename Id>
auto* find_by_id(Elements& sorted, Id id) {
  const auto found = std::partition_point(sorted.begin(), sorted.end(),
                                          [id](const auto& one) { return one.id < id; });
  return found != sorted.end() && found->id == id ? &*found : nullptr;
}

template <typename T>
bool contains(const std::vector<T>& values, const T& value) {
  return std::find(values.begin(), values.end(), value) != values.end();
}

// Surveyor: makes one survey out of the answers to roll calls. It remembers since when a machine
// is silent, and keeps the mean load of each group. A new planner starts with a new surveyor.
class Surveyor {
 public:
  explicit Surveyor(const std::vector<GroupId>& groups);

  // Adds the groups that it does not have yet. REQUIRES: they are sorted, and it has the first.
  void add_groups(const std::vector<GroupId>& groups);
  // Takes the answers to one roll call.
  void take(const std::vector<Survey>& answers, Instant now);

  // The machines are the members of all groups, as far as they are known.
  const Survey& survey() const { return survey_; }
  // An operator can give a group to a node that is not in the default group. Only its followers
  // may then know of it.
  std::set<NodeId> nodes_to_call() const;

 private:
  struct Heard {
    MachineReport report;
    Instant at;
  };

  void take(const GroupReport& report);
  std::set<NodeId> members() const;

  Survey survey_;
  std::map<NodeId, Heard> heard_;
  std::set<NodeId> unheard_leaders_;
};

}  // namespace keelson::placement
