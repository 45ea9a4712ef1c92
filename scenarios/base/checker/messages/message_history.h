// MessageHistory: what clients asked of message queues and were told. Unlike a queue of
// queue_model.h, these hand a message out without giving it up: it is hidden for a while, comes
// back, and is gone when its receiver deletes it by the receipt that came with it (as with SQS).
// message_rules.h judges such a history.
//
// Values tell messages apart: each is sent once. Where a queue knows again what is sent twice, a
// value may be sent again, and still makes one message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/checker/linearizability/history.h"

namespace keelson::checker {

enum class MessageAct {
  send,
  receive,
  remove,      // By a receipt.
  hide,        // By a receipt: for so long from now on.
  find_empty,  // Answered: nothing was in the queue, hidden or not.
};

struct ReceivedMessage {
  std::string value;
  std::string id;           // The queue's own name for it; empty: not known.
  std::string receipt;      // Of this one handing out.
  std::uint64_t count = 0;  // How often it was received so far, it says; 0: not known.
};

// In the place of a moment that never came: such an operation may take effect at any time.
inline constexpr std::uint64_t kNever = std::numeric_limits<std::uint64_t>::max();

struct MessageOperation {
  std::string process = {};
  std::string queue = {};
  MessageAct act = MessageAct::send;
  Outcome outcome = Outcome::unknown;
  std::string value = {};      // Of send,
  std::string group = {};      // whose messages come in order; empty: none do.
  std::string id = {};         // Of the message, as the answer to send has it; may be empty.
  std::string receipt = {};    // Of remove and hide.
  std::int64_t hidden_ms = 0;  // Of receive and hide: for how long; of send: the message's delay.
  std::vector<ReceivedMessage> received = {};  // In the order in which they came.
  // How often a receive was sent, under one name. Each sending may have taken other messages, and
  // the last one alone was answered.
  std::uint64_t sendings = 1;
  // Places in the order of all events of the history.
  std::uint64_t called = 0;
  std::uint64_t returned = kNever;
  // The clock by which the queue hides messages was not earlier than the first when the operation
  // was called, and not later than the second when it returned.
  std::int64_t called_ms = std::numeric_limits<std::int64_t>::min();
  std::int64_t returned_ms = std::numeric_limits<std::int64_t>::max();
  // Where it stands in a file; 0 if in none.
  std::size_t called_line = 0;
  std::size_t returned_line = 0;
};

struct QueueTraits {
  // Where messages go in place of being received once more than that; empty: nowhere.
  std::string dead_letters = {};
  std::uint64_t receives_max = 0;
};

struct MessageHistory {
  std::map<std::string, QueueTraits> queues;  // Those that have any.
  std::vector<MessageOperation> operations;   // In the order of their calls.
  std::int64_t retention_ms = 0;  // A queue deletes a message of this age. 0 stands for never.
};

// "process w1 received \"a\", \"b\" from orders (lines 7 to 9)".
std::string describe(const MessageOperation& operation);

// Reads histories of message queues from JSON lines; the format is in docs/testing/checker.md.

// Whether the first operation in the text is one of message queues, and not of a plain queue.
bool speaks_of_messages(std::string_view text);

// `clock_error_ms`: by how much more than the file's clock the queue's may have gone on between any
// two lines. Errors: invalid_argument, with "FILE:LINE: what is wrong".
Result<MessageHistory> read_messages(std::string_view text, std::int64_t clock_error_ms,
                                     const std::string& file);

}  // namespace keelson::checker
