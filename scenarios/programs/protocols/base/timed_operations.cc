// Tested by tests/scenarios/protocols/contradiction_test.cc.
#include "scenarios/programs/protocols/base/timed_operations.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <set>
#include <utility>

#include "scenarios/base/checker/reading/json_values.h"

namespace keelson::programs {

namespace {

namespace json = boost::json;
using checker::Outcome;

// Keelson's format and Jepsen's have their own names for a field. Jepsen's words may have a colon.
std::string word_in(const json::object& record, const char* name, const char* jepsens_name = "") {
  const json::value* value = record.if_contains(name);
  if (value == nullptr) value = record.if_contains(jepsens_name);
  if (value == nullptr || value->is_null()) return "";
  if (!value->is_string()) return checker::short_text_of(*value);
  constexpr std::size_t kMaxBytes = 60;
  const std::string_view word = value->get_string();
  return std::string(word.substr(word.starts_with(':') ? 1 : 0, kMaxBytes));
}

bool returns_value(std::string_view what) {
  const std::string_view op = what.substr(0, what.find(' '));
  return op == "read" || op == "final-read" || op == "get" || op == "dequeue" || op == "txn";
}

std::string say_request(const std::string& what, const std::string& server) {
  return fmt::format("`{}`{}{}", what, server.empty() ? "" : " at ", server);
}

}  // namespace

std::size_t TimedOperations::invoke(std::size_t line, sim::TrueTime at, std::string server,
                                    std::string what) {
  lines_[line] = {operations_.size(), at};
  operations_.push_back(
      {.server = std::move(server), .what = std::move(what), .called = at, .returned = at});
  return operations_.size() - 1;
}

void TimedOperations::complete(std::size_t operation, std::size_t line, sim::TrueTime at,
                               Outcome outcome, std::string result) {
  lines_[line] = {operation, at};
  Operation& completed = operations_.at(operation);
  completed.returned = at;
  completed.outcome = outcome;
  if (returns_value(completed.what)) completed.result = std::move(result);
}

void TimedOperations::add_line(std::string_view text, std::size_t line, sim::TrueTime at,
                               std::string_view writer) {
  boost::system::error_code failed;
  const json::value parsed = json::parse(text, failed);
  if (failed || !parsed.is_object()) return;
  const json::object& record = parsed.get_object();
  const std::string event = word_in(record, "event", "type");
  if (event.empty() || event == "queue") return;
  const std::string process = fmt::format("{} {}", writer, word_in(record, "process"));
  const json::value* const value = record.if_contains("value");
  const std::string shown =
      value == nullptr || value->is_null() ? "" : checker::short_text_of(*value);
  // A transaction may be only its completion.
  if (event == "invoke" || !open_.contains(process)) {
    std::string what = word_in(record, "op", "f");
    if (what.empty()) what = "txn";
    for (const std::string& part : {word_in(record, "key"), shown}) {
      if (!part.empty()) what += " " + part;
    }
    open_[process] = invoke(line, at, "", std::move(what));
  }
  if (event == "invoke") return;
  const std::size_t operation = open_.extract(process).mapped();
  if (const std::string node = word_in(record, "node"); !node.contains(' ')) {
    operations_[operation].server = node;
  }
  const Outcome outcome = event == "ok"     ? Outcome::ok
                          : event == "fail" ? Outcome::fail
                                            : Outcome::unknown;
  complete(operation, line, at, outcome, shown.empty() ? "nothing" : shown);
  if (word_in(record, "applied") == "false") operations_[operation].result = "a refusal";
}

scenarios::ContradictingOperation TimedOperations::describe(std::size_t number) const {
  const Operation& operation = operations_.at(number);
  const std::string& server = operation.server;
  const std::string request = say_request(operation.what, server);
  std::string label;
  if (operation.outcome != Outcome::ok) {
    label = request + (operation.outcome == Outcome::fail ? " failed" : " had an unknown outcome");
  } else if (operation.what.starts_with("txn ") && !operation.result.empty()) {
    label =
        fmt::format("{} committed {}", server.empty() ? "a transaction" : server, operation.result);
  } else if (!operation.result.empty()) {
    label = fmt::format("{} returned {}", request, operation.result);
  } else {
    label = server.empty() ? request + " was acknowledged"
                           : fmt::format("{} acknowledged `{}`", server, operation.what);
  }
  return {client_, server, operation.called, operation.returned, std::move(label)};
}

scenarios::Contradiction TimedOperations::named_in(const checker::Anomaly& anomaly) const {
  std::set<std::size_t> numbers;
  for (const std::size_t line : anomaly.lines) {
    const auto found = lines_.find(line);
    if (found != lines_.end()) numbers.insert(found->second.operation);
  }
  scenarios::Contradiction named;
  for (const std::size_t number : numbers) named.push_back(describe(number));
  // The missing element says more than the beginning of a long read.
  if (named.size() == 2 && !anomaly.missing.empty()) {
    const Operation& read = operations_[*numbers.rbegin()];
    named.back().label =
        fmt::format("{} lacks {}", say_request(read.what, read.server), anomaly.missing);
  }
  return named;
}

checker::CheckOptions TimedOperations::telling_times(checker::CheckOptions options) const {
  options.line_names.time_of = [this](std::size_t line) {
    return lines_.contains(line) ? scenarios::say_rounded(lines_.at(line).at) : "";
  };
  return options;
}

}  // namespace keelson::programs
