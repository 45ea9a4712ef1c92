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
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/checker/messages/message_history.h"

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

}  // namespace keelson::checker
