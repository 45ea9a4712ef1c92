// Tested by tests/scenarios/checker/message_rules_test.cc.
#include "scenarios/checker/messages/message_lives.h"

#include <algorithm>

namespace keelson::checker {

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
