// keelson-check: is a history linearizable? --help, and checker/README.md for the format.
#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <iostream>
#include <iterator>
#include <sstream>
#include <string>

#include "core/base/version.h"
#include "scenarios/checker/check_history.h"
#include "scenarios/checker/history_reader.h"
#include "scenarios/checker/message_reader.h"
#include "scenarios/checker/message_rules.h"
#include "scenarios/checker/report.h"
#include "scenarios/checker/smallest.h"
#include "tools/command_line.h"
#include "tools/files.h"

namespace keelson::checker {
namespace {

enum ExitCode { kLinearizable = 0, kViolation = 1, kBadUsage = 2, kUndecided = 3, kBadInput = 4 };

struct Options {
  std::string file;
  std::string model;
  std::string html;
  bool order = false;
  bool as_found = false;
  std::int64_t seconds = 60;
  std::int64_t clock_error_ms = 5000;
};

constexpr const char* kFooter = R"(
HISTORY is a file of JSON lines, or - for standard input:

  {"event":"invoke","process":1,"op":"write","value":5}
  {"event":"ok","process":1}

  event     invoke, ok, fail (surely did not happen) or unknown (may have happened, or may yet)
  process   a string or a number; one operation at a time
  op        register: read, write, cas (value: [old, new])
            kv: get, put, delete (the latter two: if_value, null for "only if absent")
            queue: enqueue, dequeue; or those of queues that hide what was received, as SQS
            does: send, receive, delete, hide, find_empty (scenarios/checker/README.md)
  key       which object; needed for kv, otherwise one object if left out
  value     any JSON value; what is written, or what the answer shows (null: absent, or empty)
  applied   in the answer of an operation on a condition: false if the condition did not hold
  time      a whole number, used only in the report: the order of the lines counts

Exit codes: 0 linearizable, 1 not, 2 bad usage, 3 not decided within the time limit or 2 GB of
memory, 4 the history cannot be read or is not well formed.)";

Result<std::string> read_all(const std::string& file) {
  if (file != "-") return files::read(file);
  std::ostringstream text;
  text << std::cin.rdbuf();
  return text.str();
}

void print_order(const History& history, const HistoryResult& result) {
  for (const auto& order : result.orders) {
    for (const std::size_t op : order) {
      const Operation& operation = history.operations[op];
      const std::string key = operation.key.empty() ? "" : operation.key + ": ";
      std::cout << key << describe(operation) << '\n';
    }
  }
}

class Program {
 public:
  Program(const Options& options, HistoryModel model)
      : options_(options), model_(model),
        deadline_(std::chrono::steady_clock::now() + std::chrono::seconds(options.seconds)) {}

  int run() {
    const auto text = read_all(options_.file);
    if (!text) return bad_input(text.error().message);
    if (model_ == HistoryModel::queue && speaks_of_messages(*text)) return judge_messages(*text);
    const auto history = read_history(*text, model_, options_.file);
    if (!history) return bad_input(history.error().message);
    const HistoryResult result = check_history(
        *history, kind_of(model_), budget(),
        [&](std::size_t op) { return describe(history->operations[op]); });
    switch (result.verdict) {
      case Verdict::linearizable:
        std::cout << fmt::format("{}: linearizable ({}): {} operations on {} objects, {} steps\n",
                                 options_.file, options_.model, history->operations.size(),
                                 result.objects, result.steps);
        if (options_.order) print_order(*history, result);
        return kLinearizable;
      case Verdict::undecided:
        std::cout << fmt::format("{}: unknown: {} of {} objects were not decided; of \"{}\": {}\n",
                                 options_.file, result.undecided_objects, result.objects,
                                 result.key, result.found.message);
        return kUndecided;
      case Verdict::not_linearizable: return report_violation(*history, result);
    }
    return kBadUsage;
  }

 private:
  Budget budget() const {
    Budget budget;
    budget.steps = UINT64_MAX;
    budget.is_spent = [this] { return is_late(); };
    return budget;
  }

  int judge_messages(const std::string& text) const {
    const auto history = read_messages(text, options_.clock_error_ms, options_.file);
    if (!history) return bad_input(history.error().message);
    const MessageVerdict verdict = check_messages(*history);
    if (verdict.broken) {
      std::cout << fmt::format("{}: breaks the rule \"{}\": {}\n", options_.file,
                               verdict.broken->rule, verdict.broken->message);
      for (const std::size_t op : verdict.broken->operations) {
        std::cout << "   " << describe(history->operations[op]) << '\n';
      }
      return kViolation;
    }
    const MessageFigures& seen = verdict.figures;
    std::cout << fmt::format(
        "{}: breaks no rule of message queues: {} operations, {} messages, received {} times, of "
        "which {} again; {} deleted, {} dead letters\n",
        options_.file, history->operations.size(), seen.messages, seen.deliveries,
        seen.received_again, seen.deleted, seen.dead);
    return kLinearizable;
  }

  bool is_late() const { return std::chrono::steady_clock::now() > deadline_; }

  int bad_input(const std::string& what) const {
    std::cerr << "keelson-check: " << what << '\n';
    return kBadInput;
  }

  int report_violation(const History& history, const HistoryResult& result) {
    Violation violation;
    violation.file = options_.file;
    violation.model = options_.model;
    for (ObjectHistory& object : cut_by_key(history)) {
      if (object.key == result.key) violation.object = std::move(object);
    }
    const History& object = violation.object.history;
    const Describe describe_it = [&](std::size_t op) { return describe(object.operations[op]); };
    // Making it small has a time of its own: a violation that was found is never kept back.
    const auto now = std::chrono::steady_clock::now();
    deadline_ = options_.as_found ? now : now + std::chrono::seconds(options_.seconds);
    violation.part = smallest_part(object, kind_of(model_), result.found, describe_it,
                                   [this] { return is_late(); });
    std::cout << text_report(violation);
    if (!options_.as_found && is_late()) {
      std::cout << fmt::format("A smaller part may show it, too: looking for it took longer than "
                               "the time limit of {} s.\n",
                               options_.seconds);
    }
    if (!options_.html.empty() && !write_html(violation)) return kBadUsage;
    return kViolation;
  }

  bool write_html(const Violation& violation) const {
    const auto written = files::write(options_.html, html_report(violation));
    if (!written) std::cerr << "keelson-check: --html: " << written.error().message << '\n';
    return written.has_value();
  }

  const Options& options_;
  const HistoryModel model_;
  std::chrono::steady_clock::time_point deadline_;
};

int run(int argc, char** argv) {
  Options options;
  cli::Program app("keelson-check",
                   "Checks that a history is linearizable, or shows the smallest part that is not",
                   "keelson-check " KEELSON_VERSION);
  app.set_footer(kFooter);
  app.add("history HISTORY", options.file, "File of JSON lines, or - for standard input")
      .required();
  app.add("--model MODEL", options.model, "The kind of object that the history is about")
      .required()
      .one_of({"register", "kv", "queue"});
  app.add_switch("--order", options.order, "If it is linearizable, print a valid order");
  app.add_switch("--as-found", options.as_found, "Report a violation without minimizing it");
  app.add("--html FILE", options.html, "Draw a violation as an HTML page").by_default("none");
  app.add("--clock-error MS", options.clock_error_ms,
          "How far the clock of a queue with visibility timeouts may gain on the history's clock")
      .range(0, std::int64_t{1} << 40);
  app.add("--time-limit SECONDS", options.seconds, "After this time the result is unknown")
      .range(1, 1 << 30);
  if (const auto exit_code = app.parse({argv + 1, argv + argc})) return *exit_code;
  return Program(options, *history_model_of(options.model)).run();
}

}  // namespace
}  // namespace keelson::checker

int main(int argc, char** argv) { return keelson::checker::run(argc, argv); }
