// Ledger: what each machine will hold and lead once the open tasks are done. The planner books
// each new task here, so that its next decision counts what is on its way.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "core/placement/directory.h"
#include "core/placement/survey.h"

namespace keelson::placement {

// Replicas leave a disk that is fuller than the first share. No move fills one beyond the second.
constexpr std::uint64_t kTooFullPercent = 80;
constexpr std::uint64_t kFillPercentMax = 70;
// A lead counts as a tenth of a core besides its load, so that idle leads are spread too.
constexpr std::uint64_t kIdleLeadLoad = 100'000;

struct Account {
  NodeId id;
  std::string zone = {};
  std::string rack = {};
  bool is_up = false;
  bool is_lost = false;
  bool is_leaving = false;
  std::uint64_t capacity = 0;  // The bytes that it holds and those that are free.
  std::uint64_t held = 0;
  std::uint64_t arriving = 0;
  std::uint64_t departing = 0;
  std::uint64_t weight = 0;  // The sum of weight_of() over its replicas.
  std::uint64_t load = 0;    // The sum of load_of() over its leads.
  std::size_t tasks = 0;     // The number of open tasks that move a replica to it or from it.
  bool took_lead = false;    // True if it was given a lead a moment ago.
  std::vector<const GroupReport*> groups = {};  // It votes in these, besides the default group.

  bool is_usable() const { return is_up && !is_leaving; }
  bool is_busy() const { return tasks >= 2; }
  // Arriving bytes count twice: the log and the state may both hold them for a while.
  bool has_room(std::uint64_t bytes) const {
    return held + 2 * (arriving + bytes) <= capacity / 100 * kFillPercentMax;
  }
  std::uint64_t percent_full() const { return (held - departing) / (capacity / 100 + 1); }
};

// A small group counts as one of 64 MiB, so that a new cluster spreads its groups by number.
std::uint64_t weight_of(const GroupReport& group);
inline std::uint64_t load_of(const GroupReport& group) {
  return group.load + kIdleLeadLoad;
}

// True if the node may get a vote in the group, while `from` gives one up. No two voters share a
// machine, and only a machine's first node votes in the default group.
bool may_vote(const GroupReport& group, NodeId node, NodeId from);

// Fewer neighbours in the zone are better than fewer in the rack.
struct Neighbours {
  std::size_t in_zone = 0;
  std::size_t in_rack = 0;

  auto operator<=>(const Neighbours&) const = default;
};

class Ledger {
 public:
  // `survey` outlives this object.
  Ledger(const Directory& directory, const Survey& survey);

  void book(const Task& task);

  // REQUIRES: the survey has the machine.
  const Account& operator[](NodeId id) const;
  const std::vector<Account>& accounts() const { return accounts_; }

  // Counts the group's voters near the machine, other than the machine and `without`.
  Neighbours neighbours(const GroupReport& group, const Account& machine, NodeId without) const;
  // Returns the best machine for a replica that leaves `from`, or null. It may be busy.
  const Account* best_place(const GroupReport& group, NodeId from) const;

 private:
  const Survey& survey_;
  std::vector<Account> accounts_;
};

}  // namespace keelson::placement
