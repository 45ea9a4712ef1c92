// LogClock: what time the log of a queue's group has come to, as bounds for whoever asks the queue.
// Visibility ends by the timestamps of log entries and by nobody's clock, so that is the time by
// which two receivers of a message are told apart.
//
// Which bounds, and why. An entry that is proposed after a moment is stamped above every one that
// was applied anywhere before it; one whose outcome a client has been told was applied by then. So
// a request's entry lies between the last timestamp before its call and the last one before its
// return, however far wall clocks are off and however often the log's time leaps ahead with a new
// leader. True time would need an allowance for both, larger than any visibility in a scenario.
// That the timestamps are those of the log, and grow in its order, is for StampCheck to judge.
//
// A group is found by a mark: a text that only a request to that queue contains. Placement may
// move the queue's shard, so the clock follows the row of that mark from group to group. If a
// move cuts the queue, or a recovery may have hidden a move, the bounds are those of all groups.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "core/kv/hlc.h"
#include "core/kv/key_range.h"
#include "core/raft/types.h"

namespace keelson::scenarios {

class LogClock {
 public:
  void look_for(const std::string& queue, std::string mark) { marks_[queue] = std::move(mark); }
  bool has_found(const std::string& queue) const { return places_.contains(queue); }

  // An entry was applied somewhere.
  void on_applied(GroupId group, const raft::Entry& entry);

  // No request that has returned was stamped later than this. REQUIRES: has_found().
  std::int64_t now_ms(const std::string& queue) const;
  // No request that begins now is stamped earlier. The two differ only after the queue has begun to
  // move. REQUIRES: has_found().
  std::int64_t earliest_ms(const std::string& queue) const;
  // No read that has returned went by a later time. A read has no entry, and goes by its node's
  // clock, which only a ceiling limits. REQUIRES: has_found().
  std::int64_t latest_read_ms(const std::string& queue) const;

 private:
  struct Last {
    raft::LogIndex index;
    kv::Timestamp at;
  };

  struct Place {
    GroupId first_group;
    std::optional<Bytes> key;
  };
  struct Move {
    kv::KeyRange range;
    GroupId source;
    kv::Timestamp fenced_at;
    std::optional<GroupId> target = {};  // It is known once that group owns the range.
    kv::Timestamp left_at = {};          // The source's log had then come this far.
  };

  bool may_be_anywhere(const Place& place) const;
  std::pair<kv::Timestamp, kv::Timestamp> span_of_groups() const;
  // Returns null if the queue has never begun to move.
  const Move* latest_move(const Place& place) const;

  std::map<std::string, std::string> marks_;  // Of queues whose group is not known yet.
  std::map<std::string, Place> places_;
  std::map<std::uint64_t, Move> moves_;  // By their numbers, which grow.
  std::map<GroupId, Last> last_;
  kv::Timestamp ceiling_;  // No group's is higher.
  bool has_recovered_ = false;
};

}  // namespace keelson::scenarios
