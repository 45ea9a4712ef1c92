// Tested by tests/scenarios/programs/test_final_phase.py.
#include "scenarios/run/harness/history_progress.h"

#include <algorithm>
#include <boost/json.hpp>

namespace keelson::programs {

namespace {

// Jepsen's words may begin with a colon.
std::string plain_word(const boost::json::value& value) {
  if (!value.is_string()) return boost::json::serialize(value);
  const std::string_view word = value.get_string();
  return std::string(word.substr(word.starts_with(':') ? 1 : 0));
}

std::string word_of_field(const boost::json::object& record, const char* name,
                          const char* jepsens_name = "") {
  const boost::json::value* value = record.if_contains(name);
  if (value == nullptr) value = record.if_contains(jepsens_name);
  return value == nullptr || value->is_null() ? "" : plain_word(*value);
}

bool is_reading(std::string_view op) {
  constexpr std::string_view kReads[] = {"read",  "final-read", "get", "dequeue",
                                         "drain", "receive",    "r"};
  return std::ranges::count(kReads, op) > 0;
}

bool is_transaction(const boost::json::value* value) {
  const auto is_step = [](const boost::json::value& step) {
    if (!step.is_array() || step.get_array().size() != 3) return false;
    const std::string op = plain_word(step.at(0));
    return is_reading(op) || op == "append" || op == "w" || op == "write";
  };
  return value != nullptr && value->is_array() && !value->get_array().empty() &&
         std::ranges::all_of(value->get_array(), is_step);
}

}  // namespace

HistoryProgress::Step HistoryProgress::add(std::string_view line, std::string_view writer,
                                           sim::TrueTime now) {
  stored_since_.reset();
  boost::system::error_code failed;
  const boost::json::value parsed = boost::json::parse(line, failed);
  if (failed || !parsed.is_object()) return Step::none;
  const boost::json::object& record = parsed.get_object();
  const std::string event = word_of_field(record, "event", "type");
  const std::string process = std::string(writer) + " " + word_of_field(record, "process");
  Request request{word_of_field(record, "op", "f"), word_of_field(record, "key")};
  if (event == "invoke") {
    request.invoked_at = now;
    open_[process] = request;
    return Step::none;
  }
  if (const auto invoked = open_.extract(process)) request = invoked.mapped();
  if (event != "ok") return is_reading(request.op) ? Step::failed_to_read : Step::none;
  if (!is_transaction(record.if_contains("value"))) return succeed(request);
  Step result = Step::read;
  for (const boost::json::value& step : record.at("value").get_array()) {
    const Request part{plain_word(step.at(0)), plain_word(step.at(1)), request.invoked_at};
    result = std::max(result, succeed(part));
  }
  return result;
}

HistoryProgress::Step HistoryProgress::succeed(const Request& request) {
  const bool is_read = is_reading(request.op);
  if (is_read || request.op == "cas") has_read_back_ |= written_keys_.contains(request.key);
  if (is_read) return Step::read;
  if (request.op == "delete") return Step::wrote;  // Its key may not have been there.
  stored_since_ = request.invoked_at;
  if (!has_read_back_) written_keys_.insert(request.key);
  return Step::wrote;
}

}  // namespace keelson::programs
