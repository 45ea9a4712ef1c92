// Tested by tests/scenarios/checker/message_rules_test.cc and
// tests/scenarios/checker/message_reader_test.cc.
#include "scenarios/base/checker/messages/message_history.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/base/checker/reading/event_reader.h"
#include "scenarios/base/checker/reading/json_values.h"

namespace keelson::checker {

namespace {

using boost::json::object;
using boost::json::value;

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

struct ActName {
  std::string_view name;
  MessageAct act;
  std::vector<std::string_view> asked;     // Fields of its invocation, besides those of all,
  std::vector<std::string_view> needed;    // and which of them cannot be left out.
  std::vector<std::string_view> answered;  // Fields of the answer.
};

const std::array<ActName, 5>& act_names() {
  static const std::array<ActName, 5> names{{
      {"send", MessageAct::send, {"key", "value", "group", "hidden_ms"}, {"value"}, {"id"}},
      {"receive", MessageAct::receive, {"key", "hidden_ms"}, {"hidden_ms"}, {"messages"}},
      {"delete", MessageAct::remove, {"key", "receipt"}, {"receipt"}, {}},
      {"hide", MessageAct::hide, {"key", "receipt", "hidden_ms"}, {"receipt", "hidden_ms"}, {}},
      {"find_empty", MessageAct::find_empty, {"key"}, {}, {}},
  }};
  return names;
}

Result<std::string> text_in(const object& line, std::string_view field) {
  const value* const found = line.if_contains(field);
  if (found == nullptr) return std::string();
  if (std::string number = whole_number_in(*found); !number.empty()) return number;
  const bool is_number = !text_of(*found).starts_with('"');
  if (!is_number && !found->get_string().empty()) return std::string(found->get_string());
  return bad_record(
      fmt::format("\"{}\" should be a string or a whole number, not {}", field, text_of(*found)));
}

Result<std::optional<std::int64_t>> int_field(const object& line, std::string_view field) {
  const value* const found = line.if_contains(field);
  if (found == nullptr) return std::optional<std::int64_t>();
  if (found->is_int64()) return std::optional(found->get_int64());
  return bad_record(fmt::format("\"{}\" should be a whole number, not {}", field, text_of(*found)));
}

Result<void> only_fields(const object& line, std::vector<std::string_view> known,
                         const std::vector<std::string_view>& more) {
  known.insert(known.end(), more.begin(), more.end());
  for (const auto& member : line) {
    const std::string_view name = member.key();
    if (std::find(known.begin(), known.end(), name) != known.end()) continue;
    return bad_record(
        fmt::format("\"{}\" does not belong here: there may be {}", name, fmt::join(known, ", ")));
  }
  return {};
}

// The rules add a span to a time.
constexpr std::int64_t kMillisecondsMax = std::numeric_limits<std::int64_t>::max() / 2;

Result<std::optional<std::int64_t>> time_in(const object& line) {
  TRY(const auto time, int_field(line, "time"));
  if (time > kMillisecondsMax) return bad_record("\"time\" is too large");
  return time;
}

class MessageReader {
 public:
  explicit MessageReader(std::int64_t clock_error_ms) : clock_error_ms_(clock_error_ms) {}

  Result<void> take(const value& parsed, std::size_t number) {
    if (!parsed.is_object()) return bad_record("a line should be a JSON object");
    const object& line = parsed.get_object();
    TRY(const std::string event, text_in(line, "event"));
    if (event == "queue") return take_queue(line);
    if (event == "invoke") return take_call(line, number);
    if (event == "ok") return take_return(line, number, Outcome::ok);
    if (event == "fail") return take_return(line, number, Outcome::fail);
    if (event == "unknown") return take_return(line, number, Outcome::unknown);
    return bad_record(
        fmt::format("\"event\" should be queue, invoke, ok, fail or unknown, not \"{}\"", event));
  }

  Result<MessageHistory> finish() {
    for (const auto& [receipt, number] : used_receipts_) {
      if (!receipts_.contains(receipt)) {
        return bad_record(
            fmt::format("line {}: no receive returned the receipt \"{}\"", number, receipt));
      }
    }
    return std::move(history_);
  }

 private:
  Result<void> take_queue(const object& line) {
    TRY(only_fields(line, {"event", "key", "dead_letters", "receives_max"}, {}));
    TRY(const std::string queue, text_in(line, "key"));
    QueueTraits& traits = history_.queues[queue];
    TRY(traits.dead_letters, text_in(line, "dead_letters"));
    TRY(const auto most, int_field(line, "receives_max"));
    if (traits.dead_letters.empty() != !most || most.value_or(1) < 1) {
      return bad_record("\"dead_letters\" and \"receives_max\", of at least 1, belong together");
    }
    traits.receives_max = static_cast<std::uint64_t>(most.value_or(0));
    return {};
  }

  Result<void> take_call(const object& line, std::size_t number) {
    MessageOperation operation;
    TRY(operation.process, text_in(line, "process"));
    if (operation.process.empty()) return bad_record("\"process\" is missing");
    TRY(const std::string name, text_in(line, "op"));
    const auto* const known = std::ranges::find(act_names(), name, &ActName::name);
    if (known == act_names().end()) {
      return bad_record(
          fmt::format("\"op\" should be send, receive, delete, hide or find_empty, "
                      "not \"{}\"",
                      name));
    }
    TRY(only_fields(line, {"event", "process", "op", "time"}, known->asked));
    for (const std::string_view field : known->needed) {
      if (!line.contains(field)) return bad_record(fmt::format("\"{}\" is missing", field));
    }
    if (const auto running = pending_.find(operation.process); running != pending_.end()) {
      return bad_record(fmt::format(
          "process {} invokes while its operation of line {} has not ended: one at a time",
          operation.process, history_.operations[running->second].called_line));
    }
    operation.act = known->act;
    operation.called = number;
    operation.called_line = number;
    TRY(take_arguments(line, operation));
    pending_[operation.process] = history_.operations.size();
    history_.operations.push_back(std::move(operation));
    return {};
  }

  Result<void> take_arguments(const object& line, MessageOperation& operation) {
    TRY(operation.queue, text_in(line, "key"));
    TRY(operation.value, text_in(line, "value"));
    TRY(operation.group, text_in(line, "group"));
    TRY(operation.receipt, text_in(line, "receipt"));
    TRY(const auto hidden, int_field(line, "hidden_ms"));
    operation.hidden_ms = std::min(hidden.value_or(0), kMillisecondsMax);
    if (operation.hidden_ms < 0) return bad_record("\"hidden_ms\" should not be negative");
    TRY(const auto time, time_in(line));
    if (time) operation.called_ms = *time;
    if (!operation.receipt.empty()) {
      used_receipts_.emplace(operation.receipt, operation.called_line);
    }
    if (operation.act != MessageAct::send) return {};
    const auto [sent, is_new] = sent_.emplace(operation.value, operation.called_line);
    if (is_new || !operation.group.empty()) return {};
    return bad_record(
        fmt::format("\"{}\" was sent in line {} already: without a group, the checker cannot tell "
                    "the two messages apart",
                    operation.value, sent->second));
  }

  Result<void> take_return(const object& line, std::size_t number, Outcome outcome) {
    TRY(const std::string process, text_in(line, "process"));
    const auto running = pending_.find(process);
    if (running == pending_.end()) {
      return bad_record(fmt::format("process {} has nothing under way that could end", process));
    }
    MessageOperation& operation = history_.operations[running->second];
    const auto* const name = std::ranges::find(act_names(), operation.act, &ActName::act);
    TRY(only_fields(line, {"event", "process", "time"},
                    outcome == Outcome::ok ? name->answered : std::vector<std::string_view>()));
    operation.outcome = outcome;
    operation.returned_line = number;
    // What is of unknown outcome may take effect after its client gave up.
    if (outcome != Outcome::unknown) {
      operation.returned = number;
      TRY(const auto time, time_in(line));
      if (time) operation.returned_ms = *time + clock_error_ms_;
    }
    TRY(operation.id, text_in(line, "id"));
    if (outcome == Outcome::ok && operation.act == MessageAct::receive) {
      TRY(take_messages(line, operation));
    }
    pending_.erase(running);
    return {};
  }

  Result<void> take_messages(const object& line, MessageOperation& receive) {
    const value* const messages = line.if_contains("messages");
    if (messages == nullptr || !messages->is_array()) {
      return bad_record("the answer of receive needs \"messages\": [] if there were none");
    }
    for (const value& each : messages->get_array()) {
      if (!each.is_object()) return bad_record("each of \"messages\" should be a JSON object");
      const object& given = each.get_object();
      TRY(only_fields(given, {"value", "receipt", "id", "count"}, {}));
      ReceivedMessage message;
      TRY(message.value, text_in(given, "value"));
      TRY(message.receipt, text_in(given, "receipt"));
      TRY(message.id, text_in(given, "id"));
      TRY(const auto count, int_field(given, "count"));
      if (message.value.empty() || message.receipt.empty() || count.value_or(1) < 1) {
        return bad_record(
            "a message needs a \"value\" and a \"receipt\"; a \"count\" is 1 or more");
      }
      message.count = static_cast<std::uint64_t>(count.value_or(0));
      receipts_.insert(message.receipt);
      receive.received.push_back(std::move(message));
    }
    return {};
  }

  const std::int64_t clock_error_ms_;
  MessageHistory history_;
  std::map<std::string, std::size_t> pending_;        // By process.
  std::map<std::string, std::size_t> sent_;           // Values, and in which line.
  std::map<std::string, std::size_t> used_receipts_;  // And in which line first.
  std::set<std::string> receipts_;                    // That were given to somebody.
};

}  // namespace

std::string describe(const MessageOperation& operation) {
  return fmt::format("process {} {} at {}{}{}", operation.process, what_was_done(operation),
                     operation.queue.empty() ? "the queue" : operation.queue,
                     operation.outcome == Outcome::unknown ? ", of unknown outcome" : "",
                     where_in_file(operation));
}

bool speaks_of_messages(std::string_view text) {
  bool is_of_messages = false;
  // The first line that can tell ends the search, as an error would.
  (void)read_lines(text, "", [&](const value& parsed, std::size_t) -> Result<void> {
    const object known = parsed.is_object() ? parsed.get_object() : object();
    const auto event = text_in(known, "event"), op = text_in(known, "op");
    is_of_messages = event && *event == "queue";
    for (const ActName& act : act_names()) {
      is_of_messages = is_of_messages || (op && *op == act.name);
    }
    return bad_record("decided");
  });
  return is_of_messages;
}

Result<MessageHistory> read_messages(std::string_view text, std::int64_t clock_error_ms,
                                     const std::string& file) {
  MessageReader reader(clock_error_ms);
  TRY(read_lines(text, file, [&](const value& parsed, std::size_t number) {
    return reader.take(parsed, number);
  }));
  auto history = reader.finish();
  if (!history) return bad_record(fmt::format("{}: {}", file, history.error().message));
  if (history->operations.empty()) return bad_record(file + ": there is no operation in it");
  return history;
}

}  // namespace keelson::checker
