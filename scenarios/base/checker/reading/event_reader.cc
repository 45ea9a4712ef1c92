// Tested by tests/scenarios/checker/models_test.cc and tests/tools/test_check_models.py.
#include "scenarios/base/checker/reading/event_reader.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <map>
#include <optional>

#include "scenarios/base/checker/reading/records.h"

namespace keelson::checker {

// The fields of a record that both formats have.
struct RecordHead {
  bool is_jepsen = false;
  std::optional<Outcome> outcome;  // An invocation has none.
  std::string process;             // Empty if the record has none.
  std::string op;
  std::optional<std::string> key;
  std::optional<std::string> node;
  bool is_invented = false;  // It stands for an invocation that the history left out.
};

namespace {

namespace json = boost::json;

Result<std::optional<Outcome>> outcome_in(const json::object& fields, bool is_jepsen) {
  const char* const name = is_jepsen ? "type" : "event";
  const json::value* const type = fields.if_contains(name);
  if (type == nullptr) return bad_record(R"("event" is missing (or "type", in Jepsen's format))");
  const std::string word = plain_text_of(*type);
  if (word == "invoke") return std::optional<Outcome>();
  if (word == "ok") return std::optional(Outcome::ok);
  if (word == "fail") return std::optional(Outcome::fail);
  if (word == "unknown" || word == "info") return std::optional(Outcome::unknown);
  return bad_record(fmt::format(R"("{}" should be "invoke", "ok", "fail" or "{}", not {})", name,
                                is_jepsen ? "info" : "unknown", short_text_of(*type)));
}

// Jepsen's records may have any fields. In Keelson's format an unknown field is a mistake.
Result<void> check_field_names(const json::object& fields) {
  constexpr std::array<std::string_view, 9> kFields{"event",    "process", "op",   "key", "value",
                                                    "if_value", "applied", "time", "node"};
  for (const auto& field : fields) {
    const std::string_view name(field.key());
    if (std::find(kFields.begin(), kFields.end(), name) == kFields.end()) {
      return bad_record(fmt::format("unknown field \"{}\"", name));
    }
  }
  return {};
}

std::optional<std::string> field_text(const json::object& fields, const char* name) {
  const json::value* const value = fields.if_contains(name);
  if (value == nullptr || value->is_null()) return std::nullopt;
  return plain_text_of(*value);
}

// Returns nothing for a record of Jepsen's nemesis, which only describes a fault.
Result<std::optional<RecordHead>> read_head(const json::value& record, std::string_view client) {
  const json::object* const fields = record.if_object();
  if (fields == nullptr) {
    return bad_record("a record should be an object, not " + short_text_of(record));
  }
  RecordHead head;
  head.is_jepsen = fields->contains("type") && !fields->contains("event");
  const std::optional<std::string> process = field_text(*fields, "process");
  if (head.is_jepsen && (process == "nemesis" || process == ":nemesis")) {
    return std::optional<RecordHead>();
  }
  TRY(head.outcome, outcome_in(*fields, head.is_jepsen));
  if (!head.is_jepsen) TRY(check_field_names(*fields));
  head.process = client;
  if (process) head.process += client.empty() ? *process : "/" + *process;
  head.op = field_text(*fields, head.is_jepsen ? "f" : "op").value_or("");
  head.key = field_text(*fields, "key");
  head.node = field_text(*fields, "node");
  return std::optional(std::move(head));
}

bool is_pair(const json::value& value) {
  return value.is_array() && value.get_array().size() == 2;
}

bool is_transaction(const json::value& value) {
  return value.is_array() && std::ranges::all_of(value.get_array(), &json::value::is_array);
}

// True if the value of an invocation looks like one of jepsen.independent: [key value].
bool looks_independent(const std::string& op, const json::value& value) {
  if (!is_pair(value) || value.get_array()[0].is_array()) return false;
  return op != "cas" || value.get_array()[1].is_array();
}

}  // namespace

class EventReader::State {
 public:
  State(const CheckOptions& options, EventSink& sink)
      : sink_(sink),
        has_transactions_(is_transaction_model(options.model)),
        independent_(options.independent) {}

  Result<void> take(const json::value& record, std::size_t line, std::string_view client) {
    TRY(auto head, read_head(record, client));
    if (!head) return {};
    times_.take(record, line);
    if (client.empty() && is_short_form(*head, record)) return take_short_form(*head, record, line);
    if (head->process.empty()) return bad_record("\"process\" is missing");
    return head->outcome ? complete(*head, record, line)
                         : invoke(*std::move(head), record, line, client);
  }

  void end(std::optional<std::string_view> client) {
    for (auto at = open_.begin(); at != open_.end();) {
      if (client && at->second.client != *client) {
        ++at;
        continue;
      }
      CHECK(sink_.complete(event_of(at->second, null_, null_, 0)).has_value());
      at = open_.erase(at);
    }
  }

  void begin_final_phase(std::string_view client) {
    if (final_phase_ == 0) final_phase_ = ++position_;
    final_operations_[std::string(client)].clear();
  }

  std::vector<std::string> warnings() const {
    std::vector<std::string> all;
    if (!times_.warning().empty()) all.push_back(times_.warning());
    if (first_short_line_ != 0 && short_forms_ < operations) {
      all.push_back(fmt::format(
          "the transaction in line {} has no invocation, although others have one; it may have "
          "begun at any time",
          first_short_line_));
    }
    return all;
  }

  std::size_t operations = 0;
  std::size_t ok_operations = 0;

 private:
  struct OpenOperation {
    RecordHead head;
    std::string client;
    std::string key;
    json::value argument;
    std::size_t position = 0;
    std::size_t line = 0;
    std::size_t final_phase = 0;
    std::string replica;
  };

  const json::value& value_in(const json::value& record) const {
    const json::value* const value = record.get_object().if_contains("value");
    return value != nullptr ? *value : null_;
  }

  // Elle takes the completion of a transaction without its invocation, and without a process.
  bool is_short_form(const RecordHead& head, const json::value& record) const {
    return has_transactions_ && head.is_jepsen && head.outcome && !open_.contains(head.process) &&
           (head.outcome != Outcome::unknown || is_transaction(value_in(record)));
  }

  Result<void> take_short_form(RecordHead head, const json::value& record, std::size_t line) {
    if (short_forms_++ == 0) first_short_line_ = line;
    if (head.process.empty()) head.process = fmt::format("of record {}", operations + 1);
    RecordHead invocation = head;
    invocation.is_invented = true;
    TRY(invoke(std::move(invocation), record, line, {}));
    return complete(head, record, line);
  }

  // A client that names no node is taken to ask the replicas in the same order at each start.
  std::string replica_of(const RecordHead& head, std::string_view client) {
    if (head.node) return "node " + *head.node;
    if (final_phase_ == 0) return "";
    return fmt::format("{} #{}", client, ++final_operations_[std::string(client)][head.op]);
  }

  Result<void> invoke(RecordHead head, const json::value& record, std::size_t line,
                      std::string_view client) {
    if (const auto running = open_.find(head.process); running != open_.end()) {
      return bad_record(
          fmt::format("process {} invokes while its operation of line {} has not ended",
                      head.process, running->second.line));
    }
    const json::value* value = &value_in(record);
    std::string key = head.key.value_or("");
    if (head.is_jepsen && !independent_) {
      independent_ = !head.key && looks_independent(head.op, *value);
    }
    if (head.is_jepsen && *independent_) {
      if (!is_pair(*value)) return not_a_pair(*value);
      key = plain_text_of(value->get_array()[0]);
      value = &value->get_array()[1];
    }
    std::string replica = replica_of(head, client);
    OpenOperation operation{.head = std::move(head),
                            .client = std::string(client),
                            .key = std::move(key),
                            .argument = json::value(*value),
                            .position = position_ + 1,
                            .line = line,
                            .final_phase = final_phase_,
                            .replica = std::move(replica)};
    TRY(sink_.invoke(event_of(operation, *value, record, line)));
    ++operations;
    const std::string process = operation.head.process;
    open_.emplace(process, std::move(operation));
    return {};
  }

  Result<void> complete(const RecordHead& head, const json::value& record, std::size_t line) {
    const auto running = open_.find(head.process);
    if (running == open_.end()) {
      // Jepsen also uses "info" for remarks that complete nothing.
      if (head.is_jepsen && head.outcome == Outcome::unknown) return {};
      return bad_record(fmt::format("process {} has no open operation to complete", head.process));
    }
    OpenOperation& operation = running->second;
    TRY(check_same_operation(head, operation));
    if (head.node) operation.replica = replica_of(head, operation.client);
    const json::value* value = &value_in(record);
    if (operation.head.is_jepsen && *independent_ && head.outcome == Outcome::ok &&
        !value->is_null()) {
      if (!is_pair(*value)) return not_a_pair(*value);
      value = &value->get_array()[1];
    }
    Event event = event_of(operation, *value, record, line);
    event.outcome = *head.outcome;
    TRY(sink_.complete(event));
    if (event.outcome == Outcome::ok) ++ok_operations;
    open_.erase(running);
    return {};
  }

  static Result<void> check_same_operation(const RecordHead& head, const OpenOperation& open) {
    if (!head.op.empty() && !open.head.op.empty() && head.op != open.head.op) {
      return bad_record(fmt::format("process {} completes {}, but it invoked {} in line {}",
                                    head.process, head.op, open.head.op, open.line));
    }
    if (!head.is_jepsen && head.key && *head.key != open.key) {
      return bad_record(
          fmt::format(R"("key" is "{}", but it was "{}" in the invocation in line {})", *head.key,
                      open.key, open.line));
    }
    return {};
  }

  static Error not_a_pair(const json::value& value) {
    return bad_record(fmt::format(
        "the history has independent keys, so the value should be [key value], not {}; if it has "
        "none, use --independent no",
        short_text_of(value)));
  }

  Event event_of(const OpenOperation& operation, const json::value& value,
                 const json::value& record, std::size_t line) {
    return {.process = operation.head.process,
            .op = operation.head.op,
            .key = operation.key,
            .argument = operation.argument,
            .value = value,
            .record = record,
            .is_jepsen = operation.head.is_jepsen,
            .position = ++position_,
            .line = line,
            .invoked_position = operation.position,
            .invoked_line = operation.line,
            .has_invocation = !operation.head.is_invented,
            .final_phase = operation.final_phase,
            .replica = operation.replica};
  }

  EventSink& sink_;
  const bool has_transactions_;
  const json::value null_;
  std::optional<bool> independent_;
  std::map<std::string, OpenOperation> open_;  // The key is the process.
  std::size_t position_ = 0;
  TimeOrder times_;
  std::size_t short_forms_ = 0;
  std::size_t first_short_line_ = 0;
  std::size_t final_phase_ = 0;  // The position at which it began, or 0.
  // By client and operation: how often it was invoked since the client's last start in that phase.
  std::map<std::string, std::map<std::string, std::size_t>> final_operations_;
};

EventReader::EventReader(const CheckOptions& options, EventSink& sink)
    : state_(std::make_unique<State>(options, sink)) {}

EventReader::~EventReader() = default;

Result<void> EventReader::take(const json::value& record, std::size_t line,
                               std::string_view client) {
  return state_->take(record, line, client);
}

void EventReader::end_client(std::string_view client) {
  state_->end(client);
}

void EventReader::end_all() {
  state_->end(std::nullopt);
}

void EventReader::begin_final_phase(std::string_view client) {
  state_->begin_final_phase(client);
}

std::vector<std::string> EventReader::warnings() const {
  return state_->warnings();
}

std::size_t EventReader::operations() const {
  return state_->operations;
}

std::size_t EventReader::ok_operations() const {
  return state_->ok_operations;
}

Result<void> read_events(std::string_view text, const std::string& file, EventReader& reader) {
  TRY(read_records(text, file, [&](const json::value& record, std::size_t line) {
    return reader.take(record, line, {});
  }));
  reader.end_all();
  if (reader.operations() == 0) return bad_record(file + ": there is no operation in it");
  return {};
}

Error unknown_operation(const Event& event, std::string_view known) {
  const char* const field = event.is_jepsen ? "f" : "op";
  if (event.op.empty()) return bad_record(fmt::format("\"{}\" is missing", field));
  return bad_record(fmt::format(R"(unknown "{}" "{}": this model has {})", field, event.op, known));
}

void TimeOrder::take(const boost::json::value& record, std::size_t line) {
  if (!warning_.empty() || !record.is_object()) return;
  const boost::json::value* const time = record.get_object().if_contains("time");
  if (time == nullptr || !time->is_int64()) return;
  if (latest_ && time->get_int64() < *latest_) {
    warning_ = fmt::format(
        "line {} has the time {}, but line {} has {}; only the order of lines counts, so sort them "
        "by time if all times are from one clock",
        line, time->get_int64(), latest_line_, *latest_);
  }
  latest_ = time->get_int64();
  latest_line_ = line;
}

std::string warning_about_times(std::string_view text) {
  if (!text.contains("\"time\"")) return "";
  TimeOrder times;
  (void)read_records(text, "", [&](const boost::json::value& record, std::size_t line) {
    times.take(record, line);
    return Result<void>();
  });
  return times.warning();
}

}  // namespace keelson::checker
