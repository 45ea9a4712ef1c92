// keelson-check: checks a history against a model. See --help and docs/testing/checker.md.
// Tested by tests/tools/test_check_models.py.
#include <fmt/format.h>
#include <unistd.h>
#include <zlib.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <iostream>
#include <limits>
#include <memory>
#include <string>

#include "core/base/result.h"
#include "core/base/text.h"
#include "core/base/version.h"
#include "scenarios/base/checker/linearizability/check_history.h"
#include "scenarios/base/checker/linearizability/history_reader.h"
#include "scenarios/base/checker/linearizability/report.h"
#include "scenarios/base/checker/messages/message_history.h"
#include "scenarios/base/checker/messages/message_rules.h"
#include "scenarios/base/checker/reading/event_reader.h"
#include "scenarios/base/checker/reading/records.h"
#include "tools/common/command_line.h"
#include "tools/common/files.h"

namespace keelson::checker {

namespace {

// With this limit, 32 bits can number the operations and values of any history.
constexpr std::uintmax_t kHistoryBytesMax = std::uintmax_t{2} << 30;

Error cannot_read(const std::string& path, std::string_view why) {
  return {ErrorCode::invalid_argument, fmt::format("cannot read '{}': {}", path, why)};
}

Error too_large(const std::string& path) {
  return cannot_read(path, "the history is larger than the limit of 2 GiB");
}

// Reads the file that keelson-check is given.
// Returns the text, unpacked if it is in gzip format. The path "-" is standard input.
// Errors: invalid_argument: the file is unreadable, not UTF-8, or larger than 2 GiB.
Result<std::string> read_history_file(const std::string& path) {
  std::string text;
  std::error_code no_size;
  const std::uintmax_t size =
      std::filesystem::file_size(path == "-" ? "/dev/stdin" : path, no_size);
  if (!no_size && size > kHistoryBytesMax) return too_large(path);
  if (!no_size) text.reserve(size);
  // zlib passes through what is not in gzip format.
  const std::unique_ptr<gzFile_s, int (*)(gzFile)> file(
      path == "-" ? gzdopen(STDIN_FILENO, "rb") : gzopen(path.c_str(), "rbe"), &gzclose);
  if (file == nullptr) return cannot_read(path, std::strerror(errno));
  std::string part(std::size_t{1} << 16, '\0');
  for (int got = 0; (got = gzread(file.get(), part.data(), part.size())) > 0;) {
    if (text.size() + static_cast<std::size_t>(got) > kHistoryBytesMax) return too_large(path);
    text.append(part, 0, static_cast<std::size_t>(got));
  }
  const int system_error = errno;
  int error = Z_OK;
  gzerror(file.get(), &error);
  if (error == Z_ERRNO) return cannot_read(path, std::strerror(system_error));
  if (error != Z_OK) return cannot_read(path, "the gzip data is corrupt or incomplete");
  return utf8_text(std::move(text), path);
}

enum ExitCode { kValid = 0, kViolation = 1, kBadUsage = 2, kUndecided = 3, kBadInput = 4 };

struct Options {
  std::string file;
  CheckOptions check;
  std::string html;
  bool order = false;
  bool as_found = false;
  std::int64_t seconds = 60;
  std::int64_t clock_error_ms = 5000;
};

constexpr const char* kFooter = R"(
HISTORY is a history of Jepsen in EDN or JSON, or has JSON lines like these. It may be gzipped.

  {"event":"invoke","process":1,"op":"write","value":5}
  {"event":"ok","process":1}

  event     invoke, ok, fail (surely did not happen) or unknown (may have happened, or may yet)
  process   a string or a number; one operation at a time
  op        register: read, write, cas (value: [old, new])
            kv: get, put, delete (the latter two: if_value, null for "only if absent")
            queue: enqueue, dequeue; or those of queues that hide what was received, as SQS
            does: send, receive, delete, hide, find_empty (docs/testing/checker.md)
            set, counter: add, read; bank: transfer, read (value: {"account": balance})
            list-append: txn (value: [["append", key, value], ["r", key, list or null]])
            rw-register: txn (value: [["w", key, value], ["r", key, value]])
  key       which object; needed for kv, otherwise one object if left out
  value     any JSON value; what is written, or what the answer shows (null: absent, or empty)
  applied   in the answer of an operation on a condition: false if the condition did not hold
  node      for a read of a set: the replica that was asked
  time      a whole number. The order of the lines counts; times that contradict it get a warning

Exit codes: 0 valid, 1 invalid, 2 bad usage, 3 unknown (not decided within the limits of time,
steps and 2 GB of memory, or nothing succeeded or was read), 4 the history is unreadable, malformed
or larger than 2 GiB.)";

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
  explicit Program(const Options& options)
      : options_(options),
        deadline_(std::chrono::steady_clock::now() + std::chrono::seconds(options.seconds)) {}

  int run() {
    const auto text = read_history_file(options_.file);
    if (!text) return bad_input(text.error().message);
    const std::optional<HistoryModel> model = searched_model_of(options_.check.model);
    if (!model) return check_by_rules(*text);
    if (is_jepsen_history(*text)) return search_jepsen(*text, kind_of(*model));
    warn(warning_about_times(*text));
    if (model == HistoryModel::queue && speaks_of_messages(*text)) return judge_messages(*text);
    const auto history = read_history(*text, *model, options_.file);
    return history ? search(*history, kind_of(*model)) : bad_input(history.error().message);
  }

 private:
  int check_by_rules(const std::string& text) const {
    const std::unique_ptr<ModelChecker> checker = make_checker(options_.check);
    EventReader reader(options_.check, *checker);
    const auto read = read_events(text, options_.file, reader);
    if (!read) return bad_input(read.error().message);
    for (const std::string& warning : reader.warnings()) warn(warning);
    const Conclusion conclusion = conclude(options_.check, reader, *checker);
    std::cout << options_.file << ": " << describe(conclusion) << '\n';
    if (conclusion.kind == Conclusion::Kind::unknown) return kUndecided;
    return conclusion.kind == Conclusion::Kind::valid ? kValid : kViolation;
  }

  int search_jepsen(const std::string& text, ModelKind model) {
    LinearizabilityChecker checker(options_.check);
    EventReader reader(options_.check, checker);
    const auto read = read_events(text, options_.file, reader);
    if (!read) return bad_input(read.error().message);
    for (const std::string& warning : reader.warnings()) warn(warning);
    const int exit_code = search(checker.take_history(), model);
    if (exit_code == kValid && checker.ignored_reads() > 0) {
      std::cout << fmt::format(
          "As in Knossos, {} reads of nil were not checked; --model register checks them.\n",
          checker.ignored_reads());
    }
    return exit_code;
  }

  int search(const History& history, ModelKind model) {
    const HistoryResult result = check_history(
        history, model, budget(), [&](std::size_t op) { return describe(history.operations[op]); });
    switch (result.verdict) {
      case Verdict::linearizable:
        if (!has_success(history.operations)) return nothing_succeeded();
        std::cout << fmt::format("{}: linearizable ({}): {} operations on {} objects, {} steps\n",
                                 options_.file, options_.check.model, history.operations.size(),
                                 result.objects, result.steps);
        if (options_.order) print_order(history, result);
        return kValid;
      case Verdict::undecided:
        std::cout << fmt::format("{}: unknown: {} of {} objects were not decided; of \"{}\": {}\n",
                                 options_.file, result.undecided_objects, result.objects,
                                 result.key, result.found.message);
        return kUndecided;
      case Verdict::not_linearizable: return report_violation(history, model, result);
    }
    return kBadUsage;
  }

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
    if (!has_success(history->operations)) return nothing_succeeded();
    const MessageFigures& seen = verdict.figures;
    std::cout << fmt::format(
        "{}: breaks no rule of message queues: {} operations, {} messages, received {} times, of "
        "which {} again; {} deleted, {} dead letters\n",
        options_.file, history->operations.size(), seen.messages, seen.deliveries,
        seen.received_again, seen.deleted, seen.dead);
    return kValid;
  }

  static bool has_success(const auto& operations) {
    return std::ranges::any_of(operations,
                               [](const auto& each) { return each.outcome == Outcome::ok; });
  }

  // Every system could have given such a history.
  int nothing_succeeded() const {
    std::cout << fmt::format("{}: unknown ({}): no operation succeeded\n", options_.file,
                             options_.check.model);
    return kUndecided;
  }

  bool is_late() const { return std::chrono::steady_clock::now() > deadline_; }

  void warn(const std::string& what) const {
    if (what.empty()) return;
    std::cerr << "keelson-check: warning: " << options_.file << ": " << what << '\n';
  }

  int bad_input(const std::string& what) const {
    std::cerr << "keelson-check: " << what << '\n';
    return kBadInput;
  }

  int report_violation(const History& history, ModelKind model, const HistoryResult& result) {
    // Making it small has a time of its own: a violation that was found is never kept back.
    const auto now = std::chrono::steady_clock::now();
    deadline_ = options_.as_found ? now : now + std::chrono::seconds(options_.seconds);
    Violation violation = smallest_violation(history, model, result, [this] { return is_late(); });
    violation.file = options_.file;
    violation.model = options_.check.model;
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
  std::chrono::steady_clock::time_point deadline_;
};

Result<void> check_usage(const Options& options) {
  const bool needs_search = options.order || options.as_found || !options.html.empty();
  if (needs_search && !searched_model_of(options.check.model)) {
    return Error{ErrorCode::invalid_argument,
                 "--order, --as-found and --html are only for the models register, cas-register, "
                 "kv and queue"};
  }
  return validate(options.check);
}

int run(int argc, char** argv) {
  Options options;
  cli::Program app("keelson-check",
                   "Checks a history against a model, and shows the smallest part that violates it",
                   "keelson-check " KEELSON_VERSION);
  app.set_footer(kFooter);
  app.add("history HISTORY", options.file, "File in JSON or EDN, or - for standard input")
      .required();
  app.add("--model MODEL", options.check.model, "The kind of object that the history is about")
      .required()
      .one_of(model_names());
  app.add("--isolation LEVEL", options.check.isolation, "For transactions: the promised level")
      .by_default("strict-serializable")
      .one_of(isolation_names());
  std::optional<std::uint64_t> total;
  app.add("--total AMOUNT", total, "For bank: the sum of all balances")
      .by_default("the sum in the first read")
      .range(0, std::numeric_limits<std::int64_t>::max());
  app.add_switch("--negative-balances", options.check.negative_balances,
                 "For bank: allow overdrawn accounts");
  std::string independent;
  app.add("--independent ANSWER", independent, "Whether Jepsen's values are pairs [key value]")
      .by_default("as the first operation suggests")
      .one_of({"yes", "no"});
  app.add_switch("--order", options.order, "If it is linearizable, print a valid order");
  app.add_switch("--as-found", options.as_found, "Report a violation without minimizing it");
  app.add("--html FILE", options.html, "Draw a violation as an HTML page").by_default("none");
  app.add("--clock-error MS", options.clock_error_ms,
          "How far the clock of a queue with visibility timeouts may gain on the history's clock")
      .range(0, std::int64_t{1} << 40);
  app.add("--time-limit SECONDS", options.seconds, "After this time the result is unknown")
      .range(1, 1 << 30);
  if (const auto exit_code = app.parse({argv + 1, argv + argc})) return *exit_code;
  if (total) options.check.total = static_cast<std::int64_t>(*total);
  if (!independent.empty()) options.check.independent = independent == "yes";
  if (const Result<void> usable = check_usage(options); !usable) {
    std::cerr << "keelson-check: " << usable.error().message << '\n';
    return kBadUsage;
  }
  return Program(options).run();
}

}  // namespace

}  // namespace keelson::checker

int main(int argc, char** argv) { return keelson::checker::run(argc, argv); }
