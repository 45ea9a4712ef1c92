// Tested by tests/scenarios/checker/models_test.cc.
#include "scenarios/checker/linearizability/linearizability_checker.h"

#include <boost/json.hpp>

#include "scenarios/checker/linearizability/report.h"

namespace keelson::checker {

namespace {

namespace json = boost::json;

// Returns the fields that a line has whatever its operation is.
json::object line_of(const Event& event, const char* kind) {
  json::object line;
  if (!event.is_jepsen && event.record.is_object()) line = event.record.get_object();
  line["event"] = kind;
  line["process"] = string_value(event.process);
  return line;
}

bool returns_value(std::string_view op) {
  return op == "read" || op == "get" || op == "dequeue";
}

HistoryModel required_model(std::string_view name) {
  const std::optional<HistoryModel> model = searched_model_of(name);
  CHECK(model.has_value());
  return model.value_or(HistoryModel::reg);
}

}  // namespace

std::optional<HistoryModel> searched_model_of(std::string_view name) {
  return name == "cas-register" ? HistoryModel::reg : history_model_of(name);
}

LinearizabilityChecker::LinearizabilityChecker(const CheckOptions& options)
    : options_(options), model_(required_model(options.model)), reader_(model_) {}

Result<void> LinearizabilityChecker::invoke(const Event& event) {
  json::object line = line_of(event, "invoke");
  if (event.is_jepsen) {
    if (event.op.empty()) return unknown_operation(event, "");
    line["op"] = event.op;
    if (!event.key.empty()) line["key"] = event.key;
    // Knossos copies the result of a read into its invocation.
    if (!returns_value(event.op)) line["value"] = event.value;
  }
  return reader_.take(json::value(std::move(line)), event.line);
}

Result<void> LinearizabilityChecker::complete(const Event& event) {
  Outcome outcome = event.outcome;
  if (event.is_jepsen && options_.model == "cas-register" && outcome == Outcome::ok &&
      event.op == "read" && event.value.is_null()) {
    outcome = Outcome::unknown;
    ++ignored_reads_;
  }
  json::object line = line_of(event, outcome == Outcome::ok     ? "ok"
                                     : outcome == Outcome::fail ? "fail"
                                                                : "unknown");
  if (event.is_jepsen) line["value"] = event.value;
  return reader_.take(json::value(std::move(line)), event.line);
}

Conclusion LinearizabilityChecker::check() {
  const History history = take_history();
  const LineNames& names = options_.line_names;
  const HistoryResult result =
      check_history(history, kind_of(model_), options_.budget,
                    [&](std::size_t op) { return describe(history.operations[op], names); });
  if (result.verdict == Verdict::linearizable) return {};
  if (result.verdict == Verdict::undecided) {
    return {.kind = Conclusion::Kind::unknown, .summary = result.found.message};
  }
  const Violation violation =
      smallest_violation(history, kind_of(model_), result, options_.budget.is_spent, names);
  Anomaly anomaly{.name = "not linearizable", .explanation = explanation_of(violation, names)};
  for (const std::size_t op : violation.part.operations) {
    anomaly.lines.push_back(violation.object.history.operations[op].called_line);
  }
  return {.kind = Conclusion::Kind::invalid, .anomalies = {std::move(anomaly)}};
}

}  // namespace keelson::checker
