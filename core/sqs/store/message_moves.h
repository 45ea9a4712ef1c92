// Messages that leave a queue other than by a receipt: they have expired, were received too often
// and go to the dead-letter queue, or are moved by a task.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/sqs/store/call.h"
#include "core/sqs/store/message.h"

namespace keelson::api::sqs {

// A message as it was found.
struct MovedMessage {
  Bytes row_key;  // Of its MessageState.
  Bytes place;
  MessageState state;
  std::uint64_t version = 0;  // Of that row.
};

inline constexpr std::size_t kMovedAtOnceMax = 10;

// Which messages a receive must not hand out.
class OverRules {
 public:
  // These rules know no doubt (core/date/ages.h), so they can only guess that a message has
  // expired.
  OverRules(const Queue& queue, std::int64_t now_ms, bool keeps_dead_letters = false);
  OverRules(const Queue& queue, date::Ages ages, bool keeps_dead_letters = false);
  // Returns the rules for these rows of states. It suspends only if one seems to have expired.
  static Outcome<OverRules> for_rows(const Context& context, const Queue& queue,
                                     const std::vector<kv::ScannedRow>& rows, Deadline deadline);

  bool has_expired(const MessageState& state) const {
    return ages_.since_stamp(state.sent_ms) + retention_ms_ <= ages_.now_ms();
  }
  bool is_dead_letter(const MessageState& state) const {
    return state.receives >= receives_max_ && !has_expired(state);
  }
  bool is_over(const MessageState& state) const {
    return has_expired(state) || is_dead_letter(state);
  }

 private:
  date::Ages ages_;
  std::int64_t retention_ms_;
  std::int64_t receives_max_ = INT64_MAX;
};

enum class SettingAside { done, queue_has_changed, there_is_nowhere_to_go };

// Removes those that have expired, and moves dead letters to their queue. Whoever was faster with a
// message has his way. REQUIRES: OverRules::is_over() of each; at most kMovedAtOnceMax.
Outcome<SettingAside> set_aside(const Context& context, const Queue& queue,
                                std::vector<MovedMessage> messages, Deadline deadline);
// The same by rules that know the ages. A message that is not over by them stays.
Outcome<SettingAside> set_aside(const Context& context, const Queue& queue, const OverRules& rules,
                                std::vector<MovedMessage> messages, Deadline deadline);

// Moves them in one batch: they are in one of the queues at any time. A redrive passes the version
// of its task's record, and its messages arrive as if they had just been sent. Others arrive as
// dead letters. Returns how many were moved, or nothing if one of the queues has changed. REQUIRES:
// both are of the same type; at most kMovedAtOnceMax.
Outcome<std::optional<std::size_t>> move_messages(const Context& context, const Queue& from,
                                                  const Queue& to,
                                                  const std::vector<MovedMessage>& messages,
                                                  const std::optional<kv::Condition>& redrive,
                                                  Deadline deadline);

}  // namespace keelson::api::sqs
