// What a message queue must not have told its clients. Each rule speaks of what clients saw alone,
// and gives the benefit of the doubt to what was asked and never answered:
//
//   source        what is received was sent, and under one name: a sending that is known again, or
//                 that a node tries again by itself, makes no second message
//   delay         nobody is given a message before its delay is over
//   visibility    while one receiver has a message nobody else is given it
//   deleted       what was deleted by the latest receipt does not come back after the answer
//   lost          what was acknowledged is there until somebody who had the latest receipt deletes
//                 it: a queue that is found empty has lost nothing
//   count         the number that comes with a message grows, and not faster than it is received
//   dead letters  a message is moved after as many receives as the queue allows, no earlier and no
//                 later, and is in one of the two queues
//   group         messages of a group come in the order in which they were sent, and none before
//                 those ahead of it are gone: so one batch of a group is under way
//
// Visibility is judged by the clock that hides messages, of which each operation knows bounds
// (MessageOperation::called_ms): a message may come again as soon as the latest possible time of
// the second answer is not before the earliest possible end of the first one's visibility.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/checker/messages/message_history.h"

namespace keelson::checker {

struct BrokenRule {
  std::string_view rule;                // As above.
  std::string message;                  // One sentence.
  std::vector<std::size_t> operations;  // Those that show it, by position, in the order of calls.
};

// How often what the rules are about has happened: a history without any of it proves nothing.
struct MessageFigures {
  std::uint64_t messages = 0;
  std::uint64_t deliveries = 0;
  std::uint64_t delayed = 0;           // Received, after a delay.
  std::uint64_t received_again = 0;    // By somebody else, after the visibility had ended.
  std::uint64_t kept_from_others = 0;  // Others received at the queue while a message was hidden.
  std::uint64_t deleted = 0;
  std::uint64_t late_deletions = 0;     // By an older receipt than the latest.
  std::uint64_t dead = 0;               // Messages received as dead letters.
  std::uint64_t followed_in_group = 0;  // Received after one ahead of it in its group was gone.
};

struct MessageVerdict {
  std::optional<BrokenRule> broken;  // The first that was found.
  MessageFigures figures;            // Of a history that keeps all rules.
};

MessageVerdict check_messages(const MessageHistory& history);

// One handing out of a message, under a receipt of its own.
struct Delivery {
  std::size_t op = 0;     // The receive,
  std::size_t place = 0;  // and which of its messages.
};

struct MessageLife {
  std::string queue;  // Where it was sent.
  std::string group;
  std::vector<std::size_t> sends;     // That did not fail.
  std::uint64_t sent_from = kNever;   // It was not there before.
  std::uint64_t sent_by = kNever;     // Acknowledged by then.
  std::vector<Delivery> deliveries;   // In the order of their calls.
  std::vector<std::size_t> removals;  // That did not fail,
  std::vector<std::size_t> hidings;   // nor these.
};

// MessageLives: a history of queues sorted by message: who sent it, who was given it, and who may
// have deleted or moved it until when. What the rules of message_rules.h ask.
class MessageLives {
 public:
  // `history` outlives this object.
  explicit MessageLives(const MessageHistory& history);

  // By value.
  const std::map<std::string_view, MessageLife>& all() const { return lives_; }

  const MessageOperation& op_of(const Delivery& delivery) const {
    return history_.operations[delivery.op];
  }
  const ReceivedMessage& message_of(const Delivery& delivery) const {
    return op_of(delivery).received[delivery.place];
  }
  // Null if nobody was told that receipt.
  const Delivery* delivery_by(std::string_view receipt) const;

  // Whether a deletion may have taken effect before that moment. One by a receipt does not if
  // somebody else was given the message since, which was over before the deletion was asked for.
  bool may_be_deleted(const MessageLife& life, std::uint64_t before) const;
  // Whether the receipt of the removal was surely an older one than the latest.
  bool is_late(const MessageLife& life, const MessageOperation& removal) const;

  // How often a queue may have handed the message out before that moment: to whom it is known, and
  // in answers that nobody has got.
  std::uint64_t receives_most(const MessageLife& life, const std::string& queue,
                              std::uint64_t before) const;
  // Whether it may be among the dead letters of the queue to which it was sent.
  bool may_be_dead(const MessageLife& life, std::uint64_t before) const;

  // Whether anybody else may have been given the message after that delivery, and before a moment.
  bool may_be_taken(const MessageLife& life, const Delivery& since, std::uint64_t before) const;

  // The first receive at the queue that began after that moment; null: there was none.
  const MessageOperation* next_receive(const std::string& queue, std::uint64_t after) const;

  // Until when the delivery, and what was asked by its receipt since, hides the message at least
  // from whoever is answered at the moment `at`.
  std::int64_t hidden_until(const MessageLife& life, const Delivery& delivery,
                            std::uint64_t at) const;

  // Null: it has none.
  const QueueTraits* traits_of(const std::string& queue) const;

 private:
  struct Unanswered {
    std::uint64_t called = 0;
    std::uint64_t before = 0;  // How many at the same queue until then, this one included.
  };

  void take_send(std::size_t op);
  void take_receive(std::size_t op);
  void take_by_receipt(std::size_t op);
  std::uint64_t unanswered(const std::string& queue, std::uint64_t before) const;

  const MessageHistory& history_;
  std::map<std::string_view, MessageLife> lives_;
  std::map<std::string_view, Delivery> by_receipt_;
  std::map<std::string_view, std::vector<Unanswered>> unanswered_;  // By queue.
  std::map<std::string_view, std::vector<std::size_t>> receives_;   // By queue.
};

}  // namespace keelson::checker
