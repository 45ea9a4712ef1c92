// Tested by tests/scenarios/checker/message_rules_test.cc.
#include "scenarios/base/checker/messages/message_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "scenarios/base/checker/check_in_progress.h"

namespace keelson::checker {

namespace {

class MessageJudge {
 public:
  explicit MessageJudge(const MessageHistory& history) : history_(history), lives_(history) {}

  MessageVerdict judge() {
    for (const auto& [value, life] : lives_.all()) {
      check_source(value, life);
      check_delay(value, life);
      check_visibility(value, life);
      check_deletions(value, life);
      check_counts(value, life);
      check_dead_letters(value, life);
    }
    check_losses();
    check_groups();
    if (verdict_.broken) verdict_.figures = {};
    return std::move(verdict_);
  }

 private:
  using Life = MessageLife;

  const MessageOperation& op(std::size_t position) const { return history_.operations[position]; }

  void fail(std::string_view rule, std::string message, std::vector<std::size_t> operations) {
    if (verdict_.broken) return;
    std::sort(operations.begin(), operations.end());
    operations.erase(std::unique(operations.begin(), operations.end()), operations.end());
    verdict_.broken = {
        .rule = rule, .message = std::move(message), .operations = std::move(operations)};
  }

  void check_source(std::string_view value, const Life& life) {
    ++verdict_.figures.messages;
    std::string_view id;
    std::size_t named = 0;
    const auto take_name = [&](std::string_view name, std::size_t by) {
      if (name.empty()) return;
      if (!id.empty() && id != name) {
        fail("source", fmt::format("{} is two messages: {} and {}", value, id, name), {named, by});
      }
      if (id.empty()) named = by;
      id = name;
    };
    for (const std::size_t send : life.sends) take_name(op(send).id, send);
    for (const Delivery& delivery : life.deliveries) {
      ++verdict_.figures.deliveries;
      if (lives_.op_of(delivery).returned < life.sent_from) {
        fail("source", fmt::format("{} was received, and no client had sent it", value),
             {delivery.op});
      }
      take_name(lives_.message_of(delivery).id, delivery.op);
    }
  }

  // Of what was sent several times, the first may be the one that counts.
  void check_delay(std::string_view value, const Life& life) {
    std::int64_t over_ms = std::numeric_limits<std::int64_t>::max();
    for (const std::size_t send : life.sends) {
      const MessageOperation& sent = op(send);
      const bool is_known = sent.called_ms != std::numeric_limits<std::int64_t>::min();
      if (!is_known || sent.hidden_ms == 0) return;
      over_ms = std::min(over_ms, sent.called_ms + sent.hidden_ms);
    }
    if (life.sends.empty() || life.deliveries.empty()) return;
    ++verdict_.figures.delayed;
    for (const Delivery& delivery : life.deliveries) {
      if (lives_.op_of(delivery).returned_ms >= over_ms) continue;
      fail("delay", fmt::format("{} was received before its delay was over", value),
           {life.sends.front(), delivery.op});
    }
  }

  // Whether `second` may have been given the message after `first` had it.
  bool may_follow(const Life& life, const Delivery& first, const Delivery& second) const {
    const MessageOperation& later = lives_.op_of(second);
    if (later.returned < lives_.op_of(first).called) return false;
    return later.returned_ms >= lives_.hidden_until(life, first, later.returned);
  }

  void check_visibility(std::string_view value, const Life& life) {
    for (std::size_t i = 0; i < life.deliveries.size(); ++i) {
      for (std::size_t j = i + 1; j < life.deliveries.size(); ++j) {
        const Delivery &first = life.deliveries[i], &second = life.deliveries[j];
        if (may_follow(life, first, second) || may_follow(life, second, first)) continue;
        fail("visibility", fmt::format("{} was given to two while it was hidden", value),
             {first.op, second.op});
      }
      if (i > 0) ++verdict_.figures.received_again;
      const MessageOperation& held = lives_.op_of(life.deliveries[i]);
      const MessageOperation* const next = lives_.next_receive(held.queue, held.returned);
      if (next != nullptr && next->outcome == Outcome::ok &&
          next->returned_ms < lives_.hidden_until(life, life.deliveries[i], next->returned)) {
        ++verdict_.figures.kept_from_others;
      }
    }
  }

  void check_deletions(std::string_view value, const Life& life) {
    for (const std::size_t removal : life.removals) {
      const MessageOperation& deletion = op(removal);
      if (deletion.outcome != Outcome::ok) continue;
      lives_.is_late(life, deletion) ? ++verdict_.figures.late_deletions
                                     : ++verdict_.figures.deleted;
      for (const Delivery& back : life.deliveries) {
        if (lives_.op_of(back).called < deletion.returned) continue;
        const Delivery& held = *lives_.delivery_by(deletion.receipt);
        const bool was_hidden =
            deletion.returned_ms < lives_.hidden_until(life, held, deletion.returned);
        if (!was_hidden && lives_.may_be_taken(life, held, deletion.returned)) continue;
        fail("deleted", fmt::format("{} was deleted, and came back", value),
             {held.op, removal, back.op});
      }
    }
  }

  void check_counts(std::string_view value, const Life& life) {
    for (const Delivery& delivery : life.deliveries) {
      const MessageOperation& receive = lives_.op_of(delivery);
      const std::uint64_t count = lives_.message_of(delivery).count;
      if (count == 0) continue;
      std::uint64_t most = lives_.receives_most(life, receive.queue, receive.returned);
      if (receive.queue != life.queue) {
        // What was moved keeps its count, with the receive that moved it.
        most += lives_.receives_most(life, life.queue, receive.returned) + 1;
      }
      if (count > most) {
        fail("count",
             fmt::format("{} was received {} times at most, and says {}", value, most, count),
             {delivery.op});
      }
      for (const Delivery& later : life.deliveries) {
        if (lives_.op_of(later).called < receive.returned) continue;
        const std::uint64_t next = lives_.message_of(later).count;
        if (next == 0 || next > count) continue;
        fail("count",
             fmt::format("{} was received again, and its count is {} after {}", value, next, count),
             {delivery.op, later.op});
      }
    }
  }

  void check_dead_letters(std::string_view value, const Life& life) {
    const QueueTraits* const traits = lives_.traits_of(life.queue);
    if (traits == nullptr || traits->dead_letters.empty()) return;
    std::uint64_t received = 0;
    std::uint64_t dead_from = kNever;
    std::size_t dead_by = 0;
    for (const Delivery& delivery : life.deliveries) {
      const MessageOperation& receive = lives_.op_of(delivery);
      if (receive.queue == life.queue) {
        if (++received > traits->receives_max) {
          fail("dead letters",
               fmt::format("{} was received {} times, and {} are allowed", value, received,
                           traits->receives_max),
               {delivery.op});
        }
        if (dead_from < receive.called) {
          fail("dead letters", fmt::format("{} is in both queues", value), {dead_by, delivery.op});
        }
        continue;
      }
      if (receive.returned < dead_from) {
        dead_from = receive.returned;
        dead_by = delivery.op;
      }
      if (!lives_.may_be_dead(life, receive.returned)) {
        fail("dead letters",
             fmt::format("{} was moved before it was received {} times", value,
                         traits->receives_max),
             {delivery.op});
      }
    }
    if (dead_from != kNever) ++verdict_.figures.dead;
  }

  // Returns the next look at this queue that found nothing, or null.
  const MessageOperation* next_empty_look(const std::string& queue, std::uint64_t after) const {
    const auto found = std::ranges::find_if(history_.operations, [&](const MessageOperation& look) {
      return look.act == MessageAct::find_empty && look.queue == queue &&
             look.outcome == Outcome::ok && look.called > after;
    });
    return found == history_.operations.end() ? nullptr : &*found;
  }

  // REQUIRES: the message was sent.
  bool may_have_expired(const Life& life, const MessageOperation& look) const {
    return history_.retention_ms > 0 &&
           op(life.sends.front()).called_ms + history_.retention_ms <= look.returned_ms;
  }

  void check_losses() {
    for (std::size_t look = 0; look < history_.operations.size(); ++look) {
      const MessageOperation& empty = op(look);
      if (empty.act != MessageAct::find_empty || empty.outcome != Outcome::ok) continue;
      const QueueTraits* const traits = lives_.traits_of(empty.queue);
      const MessageOperation* const none_dead =
          traits == nullptr ? nullptr : next_empty_look(traits->dead_letters, empty.returned);
      for (const auto& [value, life] : lives_.all()) {
        if (life.queue != empty.queue || life.sent_by >= empty.called) continue;
        // A look at the dead letters may have been long after: then so may a deletion.
        const bool may_have_moved = lives_.may_be_dead(life, empty.returned);
        if (may_have_moved && (none_dead == nullptr || may_have_expired(life, *none_dead)))
          continue;
        if (may_have_expired(life, empty)) continue;
        if (lives_.may_be_deleted(life, may_have_moved ? kNever : empty.returned)) continue;
        fail("lost",
             fmt::format("{} was acknowledged, no client can have deleted it, and it is gone",
                         value),
             {life.sends.front(), look});
      }
    }
  }

  // --- groups ---

  struct Member {
    std::string_view value;
    const Life* life;
  };

  void check_groups() {
    std::map<std::pair<std::string_view, std::string_view>, std::vector<Member>> groups;
    for (const auto& [value, life] : lives_.all()) {
      if (!life.group.empty()) groups[{life.queue, life.group}].push_back({value, &life});
    }
    for (auto& [name, members] : groups) {
      std::sort(members.begin(), members.end(),
                [](const Member& a, const Member& b) { return a.life->sent_by < b.life->sent_by; });
      for (const Member& member : members) check_place(members, member);
    }
  }

  // Nothing that was surely sent before may be there still when it is received, but for what came
  // ahead of it in the same answer.
  void check_place(const std::vector<Member>& members, const Member& member) {
    for (const Delivery& delivery : member.life->deliveries) {
      const MessageOperation& receive = lives_.op_of(delivery);
      if (receive.queue != member.life->queue) continue;
      bool has_followed = false;
      for (const Member& ahead : members) {
        if (ahead.life->sent_by >= member.life->sent_from) break;
        if (is_ahead_in(receive, delivery.place, ahead.value)) continue;
        has_followed = true;
        if (lives_.may_be_deleted(*ahead.life, receive.returned)) continue;
        // A message that its own queue hands out later was no dead letter.
        const bool has_stayed = std::ranges::any_of(ahead.life->deliveries, [&](const auto& later) {
          return lives_.op_of(later).queue == receive.queue &&
                 lives_.op_of(later).called > receive.returned;
        });
        if (!has_stayed && lives_.may_be_dead(*ahead.life, receive.returned)) continue;
        if (!has_stayed && may_have_expired(*ahead.life, receive)) continue;
        fail("group",
             fmt::format("{} was received while {}, which was sent before it, was there",
                         member.value, ahead.value),
             {ahead.life->sends.front(), member.life->sends.front(), delivery.op});
      }
      if (has_followed) ++verdict_.figures.followed_in_group;
    }
  }

  static bool is_ahead_in(const MessageOperation& receive, std::size_t place,
                          std::string_view value) {
    const auto begin = receive.received.begin();
    return std::any_of(begin, begin + static_cast<std::ptrdiff_t>(place),
                       [value](const ReceivedMessage& message) { return message.value == value; });
  }

  const MessageHistory& history_;
  const MessageLives lives_;
  MessageVerdict verdict_;
};

}  // namespace

MessageVerdict check_messages(const MessageHistory& history) {
  const CheckInProgress in_progress;
  return MessageJudge(history).judge();
}

MessageLives::MessageLives(const MessageHistory& history) : history_(history) {
  for (std::size_t op = 0; op < history_.operations.size(); ++op) {
    const MessageOperation& operation = history_.operations[op];
    if (operation.outcome == Outcome::fail) continue;
    if (operation.act == MessageAct::send) take_send(op);
    if (operation.act == MessageAct::receive) take_receive(op);
  }
  // A receipt may be used in a line before that of the answer that brought it.
  for (std::size_t op = 0; op < history_.operations.size(); ++op) {
    const MessageOperation& operation = history_.operations[op];
    const bool is_by_receipt =
        operation.act == MessageAct::remove || operation.act == MessageAct::hide;
    if (is_by_receipt && operation.outcome != Outcome::fail) take_by_receipt(op);
  }
}

void MessageLives::take_send(std::size_t op) {
  const MessageOperation& send = history_.operations[op];
  MessageLife& life = lives_[send.value];
  if (life.sends.empty()) {
    life.queue = send.queue;
    life.group = send.group;
  }
  life.sends.push_back(op);
  life.sent_from = std::min(life.sent_from, send.called);
  if (send.outcome == Outcome::ok) life.sent_by = std::min(life.sent_by, send.returned);
}

void MessageLives::take_receive(std::size_t op) {
  const MessageOperation& receive = history_.operations[op];
  receives_[receive.queue].push_back(op);
  const std::uint64_t unheard = receive.sendings - (receive.outcome == Outcome::ok ? 1 : 0);
  if (unheard > 0) {
    std::vector<Unanswered>& all = unanswered_[receive.queue];
    const std::uint64_t before = all.empty() ? 0 : all.back().before;
    all.push_back({.called = receive.called, .before = before + unheard});
  }
  for (std::size_t place = 0; place < receive.received.size(); ++place) {
    const ReceivedMessage& message = receive.received[place];
    const bool is_new = by_receipt_.try_emplace(message.receipt, Delivery{op, place}).second;
    if (is_new) lives_[message.value].deliveries.push_back({op, place});
  }
}

void MessageLives::take_by_receipt(std::size_t op) {
  const MessageOperation& operation = history_.operations[op];
  const Delivery* const delivery = delivery_by(operation.receipt);
  if (delivery == nullptr) return;
  MessageLife& life = lives_[message_of(*delivery).value];
  (operation.act == MessageAct::remove ? life.removals : life.hidings).push_back(op);
}

const Delivery* MessageLives::delivery_by(std::string_view receipt) const {
  const auto found = by_receipt_.find(receipt);
  return found == by_receipt_.end() ? nullptr : &found->second;
}

bool MessageLives::is_late(const MessageLife& life, const MessageOperation& removal) const {
  const MessageOperation& given = op_of(*delivery_by(removal.receipt));
  return std::any_of(life.deliveries.begin(), life.deliveries.end(), [&](const Delivery& other) {
    return message_of(other).receipt != removal.receipt && given.returned < op_of(other).called &&
           op_of(other).returned < removal.called;
  });
}

bool MessageLives::may_be_deleted(const MessageLife& life, std::uint64_t before) const {
  return std::any_of(life.removals.begin(), life.removals.end(), [&](std::size_t op) {
    const MessageOperation& removal = history_.operations[op];
    return removal.called < before && !is_late(life, removal);
  });
}

std::uint64_t MessageLives::unanswered(const std::string& queue, std::uint64_t before) const {
  const auto found = unanswered_.find(queue);
  if (found == unanswered_.end()) return 0;
  const auto end =
      std::partition_point(found->second.begin(), found->second.end(),
                           [before](const Unanswered& receive) { return receive.called < before; });
  return end == found->second.begin() ? 0 : std::prev(end)->before;
}

std::uint64_t MessageLives::receives_most(const MessageLife& life, const std::string& queue,
                                          std::uint64_t before) const {
  std::uint64_t most = unanswered(queue, before);
  for (const Delivery& delivery : life.deliveries) {
    const MessageOperation& receive = op_of(delivery);
    if (receive.queue == queue && receive.called < before) ++most;
  }
  return most;
}

bool MessageLives::may_be_dead(const MessageLife& life, std::uint64_t before) const {
  const QueueTraits* const traits = traits_of(life.queue);
  return traits != nullptr && !traits->dead_letters.empty() &&
         receives_most(life, life.queue, before) >= traits->receives_max;
}

bool MessageLives::may_be_taken(const MessageLife& life, const Delivery& since,
                                std::uint64_t before) const {
  const MessageOperation& given = op_of(since);
  const bool may_move = traits_of(given.queue) != nullptr;
  const auto& receives = receives_.at(given.queue);
  return std::any_of(receives.begin(), receives.end(), [&](std::size_t op) {
    const MessageOperation& other = history_.operations[op];
    if (op == since.op || other.called > before || other.returned < given.called) return false;
    // Whoever was answered without the message can only have moved it to the dead letters.
    return other.outcome == Outcome::unknown || other.sendings > 1 || may_move ||
           std::any_of(life.deliveries.begin(), life.deliveries.end(),
                       [op](const Delivery& delivery) { return delivery.op == op; });
  });
}

const MessageOperation* MessageLives::next_receive(const std::string& queue,
                                                   std::uint64_t after) const {
  const std::vector<std::size_t>& receives = receives_.at(queue);
  const auto next = std::partition_point(receives.begin(), receives.end(), [&](std::size_t op) {
    return history_.operations[op].called <= after;
  });
  return next == receives.end() ? nullptr : &history_.operations[*next];
}

std::int64_t MessageLives::hidden_until(const MessageLife& life, const Delivery& delivery,
                                        std::uint64_t at) const {
  const MessageOperation& given = op_of(delivery);
  const std::string& receipt = message_of(delivery).receipt;
  std::vector<const MessageOperation*> holds = {&given};
  std::int64_t earliest = std::numeric_limits<std::int64_t>::max();
  std::int64_t held_until_ms = given.called_ms + given.hidden_ms;
  for (const std::size_t op : life.hidings) {
    const MessageOperation& hiding = history_.operations[op];
    if (hiding.called >= at || hiding.returned < given.called) continue;
    // Without an order, an older receipt than the latest changes the visibility, too: that of
    // somebody else, or, after a time-out, of a message that somebody else may have had since.
    const bool is_of_holder = hiding.receipt == receipt && hiding.returned_ms < held_until_ms;
    if (is_of_holder || (!life.group.empty() && hiding.receipt == receipt)) {
      holds.push_back(&hiding);
      held_until_ms = hiding.called_ms + hiding.hidden_ms;
    } else if (life.group.empty()) {
      earliest = std::min(earliest, hiding.called_ms + hiding.hidden_ms);
    }
  }
  for (const MessageOperation* const hold : holds) {
    // One that was followed by another, which was over in time, says nothing any more.
    const bool is_over = std::any_of(holds.begin(), holds.end(), [&](const auto* later) {
      return later->outcome == Outcome::ok && hold->returned < later->called &&
             later->returned < at;
    });
    if (is_over) continue;
    const bool is_known = hold->called_ms != std::numeric_limits<std::int64_t>::min();
    earliest = std::min(earliest, is_known ? hold->called_ms + hold->hidden_ms : hold->called_ms);
  }
  return earliest;
}

const QueueTraits* MessageLives::traits_of(const std::string& queue) const {
  const auto found = history_.queues.find(queue);
  return found == history_.queues.end() ? nullptr : &found->second;
}

}  // namespace keelson::checker
