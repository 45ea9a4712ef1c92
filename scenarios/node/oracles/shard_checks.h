// The oracles of the order in one log: of its stamps, and of the steps of a shard's move.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/command.h"
#include "core/kv/hlc.h"
#include "core/raft/types.h"
#include "scenarios/base/report.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

// ShardChecks: the steps of each move in the one order in which no key is ever served by two groups
// or lost, by the entries of the logs as they are first applied anywhere: the group that gives a
// range away has fenced it, with nobody's lock in it, before another owns it, and keeps the rows
// until the map says so.
class ShardChecks {
 public:
  // `report` outlives it.
  explicit ShardChecks(Report& report) : report_(report) {}

  // An entry was applied somewhere; nobody applies one whose predecessor nobody has applied.
  void on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now);

  // Checks only the moves that begin from now on, as after a restore.
  void forget_moves() {
    first_checked_ = UINT64_MAX;
    maps_.clear();
    // An order for an outdated map can put first_checked_ below these.
    for (auto& [number, move] : moves_) move.may_lack_steps = !move.is_switched;
  }

  // Returns each shard map that the log has had, by its version. It is empty after forget_moves().
  const std::vector<kv::ShardMap>& maps() const { return maps_; }

  // Moves whose rows were dropped in the end.
  std::uint64_t ended() const { return ended_; }

 private:
  struct Move {
    std::optional<GroupId> fenced_by;
    kv::Timestamp fenced_at;
    std::optional<GroupId> received_by;
    std::optional<GroupId> owned_by;
    bool is_switched = false;
    bool may_lack_steps = false;
  };
  struct Step {
    GroupId group;
    kv::Timestamp at;
    sim::TrueTime now;
  };

  void take(const Step& step, const kv::FenceRange& fence);
  void take(const Step& step, const kv::ReceiveRows& receive);
  void take(const Step& step, const kv::CopyRows& copy);
  void take(const Step& step, const kv::OwnRange& own);
  void take(const Step& step, const kv::DropRange& drop);
  void take(const Step& step, const kv::ChangeShards& change);
  template <typename Other>
  void take(const Step&, const Other&) {}
  void demand(bool holds, const Step& step, std::uint64_t move, const std::string& what);

  Report& report_;
  std::map<GroupId, raft::LogIndex> applied_;
  std::map<std::uint64_t, Move> moves_;
  std::vector<kv::ShardMap> maps_{kv::ShardMap()};
  // Steps of the moves before this one may be in logs that were lost, or never seen.
  std::uint64_t first_checked_ = 0;
  std::uint64_t ended_ = 0;
};

// The timestamps of a group's entries grow in the order of its log, across leaders.
class StampCheck {
 public:
  // `report` outlives it.
  explicit StampCheck(Report& report) : report_(report) {}

  // An entry was applied somewhere; nobody applies one whose predecessor nobody has applied.
  void on_applied(GroupId group, const raft::Entry& entry, sim::TrueTime now);

  std::uint64_t seen() const { return seen_; }

 private:
  struct Last {
    raft::LogIndex index;
    kv::Timestamp at;
  };

  Report& report_;
  std::map<GroupId, Last> last_;
  std::uint64_t seen_ = 0;
};

}  // namespace keelson::scenarios
