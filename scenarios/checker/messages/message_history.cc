// Tested by tests/scenarios/checker/message_rules_test.cc.
#include "scenarios/checker/messages/message_history.h"

#include <fmt/format.h>

namespace keelson::checker {

namespace {

std::string what_was_done(const MessageOperation& operation) {
  switch (operation.act) {
    case MessageAct::send:
      return fmt::format("sent {}", operation.value);
    case MessageAct::remove:
      return fmt::format("deleted by receipt {}", operation.receipt);
    case MessageAct::hide:
      return fmt::format("hid by receipt {} for {} ms", operation.receipt, operation.hidden_ms);
    case MessageAct::find_empty:
      return "found nothing left";
    case MessageAct::receive:
      break;
  }
  std::string values;
  for (const ReceivedMessage& message : operation.received) {
    values += (values.empty() ? "" : ", ") + message.value;
  }
  return fmt::format("received {} for {} ms", values.empty() ? "nothing" : values,
                     operation.hidden_ms);
}

std::string where_in_file(const MessageOperation& operation) {
  if (operation.called_line == 0) return {};
  if (operation.returned_line == 0) return fmt::format(" (line {})", operation.called_line);
  return fmt::format(" (lines {} and {})", operation.called_line, operation.returned_line);
}

}  // namespace

std::string describe(const MessageOperation& operation) {
  return fmt::format("process {} {} at {}{}{}", operation.process, what_was_done(operation),
                     operation.queue.empty() ? "the queue" : operation.queue,
                     operation.outcome == Outcome::unknown ? ", of unknown outcome" : "",
                     where_in_file(operation));
}

}  // namespace keelson::checker
