// Tested by tests/scenarios/programs/test_workloads.py and
// tests/scenarios/programs/test_final_phase.py.
#include "scenarios/programs/run/harness/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/base/unchecked.h"
#include "scenarios/programs/protocols/base/timed_operations.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/harness/checks.h"
#include "scenarios/programs/run/harness/json_lines.h"
#include "sim/kernel/channel.h"
#include "sim/network/sim_network.h"
#include "sim/true_time.h"

namespace keelson::programs {

namespace {

using scenarios::AssertionType;

// HistoryProgress: tells what the lines of a workload's history achieve, whatever its model.
class HistoryProgress {
 public:
  enum class Step : std::uint8_t { none, read, wrote, failed_to_read };

  // Takes a line in either format. Each `writer` has its own processes.
  Step add(std::string_view line, std::string_view writer, sim::TrueTime now = {});
  // If the last line has acknowledged a value, this is when that write was invoked.
  std::optional<sim::TrueTime> stored_since() const { return stored_since_; }

  // True once a key was read after a write to it was acknowledged. Until then, a store that keeps
  // nothing would give the same history.
  bool has_read_back() const { return has_read_back_; }

 private:
  struct Request {
    std::string op;
    std::string key;
    std::optional<sim::TrueTime> invoked_at = {};
  };

  Step succeed(const Request& request);

  std::map<std::string, Request> open_;  // By process.
  std::set<std::string> written_keys_;
  std::optional<sim::TrueTime> stored_since_;
  bool has_read_back_ = false;
};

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

// EarlyCheck: checks a history while it grows, so that a run can stop soon after it has failed. A
// checker works only once, so each check starts afresh.
class EarlyCheck {
 public:
  // `options` outlive this object.
  explicit EarlyCheck(const std::optional<checker::CheckOptions>& options);

  // Takes a line that a checker has accepted, or no line if the client has ended.
  void add(std::string client, std::optional<std::string> line);
  // This is true ever less often, which bounds the cost of the checks.
  bool is_due() const { return entries_.size() > checked_ + checked_ / 2; }
  // Returns a conclusion only if no later line can make the history valid.
  std::optional<checker::Conclusion> find_anomaly();

 private:
  struct Entry {
    std::string client;
    std::optional<std::string> line;
  };

  const checker::CheckOptions* const options_;  // Null: there are no early checks.
  std::vector<Entry> entries_;
  std::size_t checked_ = 0;
};

// The models of sets take the last read as final, which in a storm it is not.
EarlyCheck::EarlyCheck(const std::optional<checker::CheckOptions>& options)
    : options_(options && !options->model.contains("set") ? &*options : nullptr) {}

void EarlyCheck::add(std::string client, std::optional<std::string> line) {
  if (options_ != nullptr) entries_.push_back({std::move(client), std::move(line)});
}

std::optional<checker::Conclusion> EarlyCheck::find_anomaly() {
  if (options_ == nullptr) return std::nullopt;
  checked_ = entries_.size();
  checker::HistoryChecker fresh(*options_);
  for (const auto& [client, line] : entries_) {
    if (!line) fresh.end_client(client);
    if (line && !fresh.add_line(*line, client)) return std::nullopt;
  }
  checker::Conclusion conclusion = fresh.check();
  // A transaction may be recorded only when it ends, after another has read what it wrote.
  const auto may_pass = [](const checker::Anomaly& each) { return each.name == "garbage read"; };
  if (conclusion.kind != checker::Conclusion::Kind::invalid ||
      std::ranges::any_of(conclusion.anomalies, may_pass)) {
    return std::nullopt;
  }
  return conclusion;
}

// Replicas may lag, so final reads that have begun to succeed get at least this long.
constexpr Duration kFinalReadsWithin = std::chrono::seconds(60);

// Unlike the checker's own report, this also reads well where line ends are shown as blanks.
std::string describe_anomalies(const checker::CheckOptions& options,
                               const checker::Conclusion& conclusion) {
  if (conclusion.anomalies.empty()) return conclusion.summary;
  std::string text = fmt::format("its history breaks the model '{}'{}:", options.model,
                                 options.isolation.empty() ? "" : " (" + options.isolation + ")");
  for (const checker::Anomaly& anomaly : conclusion.anomalies) {
    text += fmt::format("\n{}: {}", anomaly.name, anomaly.explanation);
  }
  for (auto at = text.find('\n'); at != std::string::npos; at = text.find('\n', at + 1)) {
    text.insert(at + 1, "      ");
  }
  return text;
}

class WorkloadRun final : public Extension {
 public:
  WorkloadRun(Deployment& deployment, const OwnWorkload& workload)
      : deployment_(deployment),
        context_(deployment.context()),
        workload_(workload),
        name_(workload.name),
        copies_(workload.copies),
        burst_copies_(workload.burst_copies),
        operations_(workload.machine),
        check_(workload.check ? std::optional(operations_.telling_times(*workload.check))
                              : std::nullopt),
        early_check_(check_) {
    if (check_) checker_.emplace(*check_);
    std::size_t number = 0;
    for (Copy& copy : copies_) copy.number = ++number;
    for (Copy& copy : burst_copies_) copy.number = ++number;
  }

  void on_ready() override {
    begin(Phase::storm);
    const Duration within = deployment_.system().start_within;
    (void)context_.run_until([this] { return all(&Copy::has_worked); }, now() + within);
    demand_progress(/*is_start=*/true, within);
  }

  void begin_burst(std::size_t writes) override {
    if (!checker_ || phase_ != Phase::storm) return;
    burst_writes_ = writes;
    burst_ends_ = now() + deployment_.system().longest_fault;
    for (Copy& copy : burst_copies_) {
      if (!copy.command) start(copy);
    }
  }

  bool is_bursting() const override {
    return phase_ == Phase::storm && burst_writes_ > 0 && now() < burst_ends_;
  }

  // In the other models, a read may lag or may take what it finds.
  bool can_read_all() const override {
    return workload_.takes_tour && workload_.check &&
           (workload_.check->model == "kv" || workload_.check->model == "register");
  }

  bool read_all(const std::string& away, Duration within) override {
    if (workload_.check) checker_.emplace(*workload_.check);  // It only checks the form of lines.
    away_ = away;
    begin(Phase::tour);
    const bool is_complete =
        context_.run_until([this] { return all(&Copy::is_done); }, now() + within);
    stop();
    if (const auto conclusion = early_check_.find_anomaly()) report_anomalies(*conclusion);
    return is_complete;
  }

  void on_storm() override {
    if (!is_bursting()) cancel(burst_copies_);
    if (!early_check_.is_due()) return;
    if (const auto conclusion = early_check_.find_anomaly()) take(*conclusion);
  }

  // A copy may wait for ever for a reply that a fault has dropped.
  void on_healed() override { stop(); }

  void on_end() override {
    begin(Phase::final);
    const sim::TrueTime began = now();
    const Duration within = deployment_.time_to_recover();
    const auto are_done = [this, &machine = deployment_.machine(workload_.machine)] {
      if (context_.world.network().live_connections(machine) > 0) connected_at_ = now();
      return all(&Copy::is_done);
    };
    (void)context_.run_until(are_done, began + within);
    const bool must_finish = !deployment_.settings().former_rules.of_0_5 && all(&Copy::has_worked);
    const auto still_reads = [&](const Copy& copy) {
      const sim::TrueTime half = began + within / 2;
      return !copy.is_done && (copy.wrote_at < half || !is_steady(copy, half));
    };
    if (must_finish && within < kFinalReadsWithin && std::ranges::any_of(copies_, still_reads)) {
      (void)context_.run_until(are_done, began + kFinalReadsWithin);
    }
    const Duration waited = now() - began;
    stop();
    check_history();
    demand_progress(/*is_start=*/false, within);
    if (must_finish) demand_end(began, waited);
  }

 private:
  enum class Phase : std::uint8_t { stopped, storm, final, tour };

  struct Copy {
    std::size_t number = 0;
    std::shared_ptr<RunningCommand> command = {};  // Null while it does not run.
    JsonLines lines = {};
    bool has_ok = false;      // Since its last start, it has recorded an operation that succeeded.
    bool has_worked = false;  // In this phase, it has done so or, without a history, exited with 0.
    bool is_done = false;     // It has completed the final phase.
    std::string trouble = {};
    // When an operation last succeeded, when a write did, and when a read or the copy failed.
    sim::TrueTime succeeded_at = {};
    sim::TrueTime wrote_at = {};
    sim::TrueTime failed_at = {};
    bool is_unanswered = false;  // Its last line is not that of a success.
  };

  // A workload may ignore its phase, and go on for ever. The system is not to blame for that.
  static bool is_steady(const Copy& copy, sim::TrueTime since) {
    return copy.succeeded_at >= since && copy.failed_at < since;
  }

  // Nor is it to blame if a workload has had all its answers, and just sleeps.
  bool is_idle(const Copy& copy, sim::TrueTime since) const {
    return !copy.is_unanswered && copy.failed_at < since && connected_at_ < since;
  }

  sim::TrueTime now() const { return context_.world.now(); }

  bool all(bool Copy::*flag) const {
    return std::ranges::all_of(copies_, [flag](const Copy& copy) { return copy.*flag; });
  }

  std::string name_of(const Copy& copy) const {
    return copies_.size() == 1 && copy.number == 1 ? name_
                                                   : fmt::format("{}.{}", name_, copy.number);
  }

  void begin(Phase phase) {
    phase_ = phase;
    for (Copy& copy : copies_) {
      copy.has_worked = copy.is_done = false;
      copy.trouble = "is still running";
      start(copy);
    }
  }

  static void cancel(const std::vector<Copy>& copies) {
    for (const Copy& copy : copies) {
      if (copy.command) copy.command->cancel();
    }
  }

  void stop() {
    phase_ = Phase::stopped;
    cancel(copies_);
    cancel(burst_copies_);
    const auto runs = [](const Copy& copy) { return copy.command != nullptr; };
    const auto have_ended = [&] {
      return std::ranges::none_of(copies_, runs) && std::ranges::none_of(burst_copies_, runs);
    };
    (void)context_.run_until(have_ended, now() + std::chrono::minutes(1));
  }

  void start(Copy& copy) {
    packaged::Program program = workload_.program;
    if (name_of(copy) != workload_.machine) program.name = name_of(copy);
    program.environment["KEELSON_PHASE"] = phase_ == Phase::storm ? "storm" : "final";
    if (away_) program.environment["KEELSON_AWAY"] = *away_;
    program.environment["KEELSON_COPY"] = std::to_string(copy.number);
    program.environment["KEELSON_START"] = std::to_string(++starts_);
    program.environment["KEELSON_RANDOM"] = packaged::kRandomDevice;
    program.environment["KEELSON_HISTORY"] = packaged::kHistoryDevice;
    program.on_history = [this, &copy](int process, BytesView bytes) {
      for (const std::string& line : copy.lines.add(process, bytes)) record(copy, line);
    };
    copy.has_ok = false;
    if (checker_ && phase_ == Phase::final) checker_->begin_final_phase(name_of(copy));
    copy.command =
        start_check(deployment_, workload_.machine,
                    {.program = std::move(program),
                     .on_end = [this, &copy](const CommandResult& result) { ended(copy, result); }},
                    scenarios::promise::kWorkload);
  }

  void record(Copy& copy, const std::string& line) {
    if (context_.report.failed()) return;
    if (!checker_) {
      return context_.fail(
          scenarios::promise::kHistory, "no model for " + name_,
          fmt::format("workload {} writes a history, but has no 'model' to check it", name_), {});
    }
    ++lines_;
    context_.world.trace().line(deployment_.machine(workload_.machine).index(), sim::Kind::log,
                                "history", fmt::format("line {}: {}", lines_, excerpt(line)));
    // A checker may explain a line as soon as it gets it, and then asks for its time.
    operations_.add_line(line, lines_, now(), name_of(copy));
    const Result<void> added =
        line.size() > packaged::kMaxMessageBytes
            ? Error{ErrorCode::invalid_argument, "the line is longer than 16 MiB"}
            : checker_->add_line(line, name_of(copy));
    if (!added) {
      context_.fail(scenarios::promise::kHistory, "malformed line of " + name_,
                    fmt::format("workload {}, line {} of its history: {}: {}", name_of(copy),
                                lines_, excerpt(added.error().message), excerpt(line)),
                    {});
      return;
    }
    early_check_.add(name_of(copy), line);
    note_progress(copy, progress_.add(line, name_of(copy), now()));
    if (const auto since = progress_.stored_since()) deployment_.note_stored_value(*since);
  }

  void note_progress(Copy& copy, HistoryProgress::Step step) {
    using Step = HistoryProgress::Step;
    if (step == Step::failed_to_read) copy.failed_at = now();
    if (step == Step::wrote) copy.wrote_at = now();
    if (step == Step::wrote) deployment_.note_write();
    if (step == Step::wrote && burst_writes_ > 0) --burst_writes_;
    copy.is_unanswered = step != Step::read && step != Step::wrote;
    if (copy.is_unanswered) return;
    copy.succeeded_at = now();
    copy.has_ok = copy.has_worked = true;
  }

  void ended(Copy& copy, const CommandResult& result) {
    const bool has_exited = result.end == CommandResult::End::exited;
    // A final phase need not expect that a server is away.
    if (has_exited && !away_ && result.exit_code != 0 && result.exit_code != kTryAgain) {
      context_.fail(scenarios::promise::kWorkload, name_ + scenarios::reason_suffix(result.output),
                    fmt::format("workload {} {}", name_of(copy), describe_with_output(result)),
                    facts_of_command(name_of(copy), workload_.machine, result.output));
    }
    // A copy that was killed may have been in the middle of a line.
    for (const std::string& line : copy.lines.finish()) {
      if (has_exited) record(copy, line);
    }
    if (checker_) checker_->end_client(name_of(copy));
    early_check_.add(name_of(copy), std::nullopt);
    if (has_exited) {
      copy.trouble = describe_with_output(result);
      if (!result.succeeded()) copy.failed_at = now();
    } else if (const std::string line = scenarios::last_line_of(result.output); !line.empty()) {
      copy.trouble = "is still running; it printed last: " + excerpt(line);
    }
    const bool has_succeeded = result.succeeded() && (!checker_ || copy.has_ok);
    copy.has_worked |= has_succeeded;
    if (has_exited) context_.report.checked(scenarios::promise::kWorkload);
    // The operations of a history are counted when it is checked.
    if (has_succeeded && !checker_) ++context_.report.evidence().operations;
    copy.is_done = has_succeeded && (phase_ == Phase::final || phase_ == Phase::tour);
    copy.command = nullptr;
    if (!copy.is_done)
      start_after(copy, has_succeeded && is_bursting() ? workload_.every / 16 : workload_.every);
  }

  void start_after(Copy& copy, Duration pause) {
    context_.world.at(now() + pause, [this, &copy, phase = phase_] {
      const bool is_wanted = copy.number <= copies_.size() ? !copy.is_done : is_bursting();
      if (phase == phase_ && phase != Phase::stopped && is_wanted && !copy.command) start(copy);
    });
  }

  void demand_progress(bool is_start, Duration within) {
    const char* const when = is_start ? "before any fault" : "after the fault phase";
    context_.report.checked(scenarios::promise::kAnswerWithin);
    for (const Copy& copy : copies_) {
      if (copy.has_worked) continue;
      context_.fail(
          scenarios::promise::kAnswerWithin,
          fmt::format("{}: {}", is_start ? when : "after the storm", name_),
          fmt::format("{}, workload {} {} within {}: it {}", when, name_of(copy),
                      checker_ ? "recorded no successful operation" : "did not exit with code 0",
                      scenarios::say(within), copy.trouble));
    }
  }

  void demand_end(sim::TrueTime began, Duration waited) {
    for (const Copy& copy : copies_) {
      if (copy.is_done || context_.report.failed()) continue;
      const sim::TrueTime half = began + waited / 2;
      if (is_steady(copy, half) || is_idle(copy, half)) {
        note_unchecked(context_.report, fmt::format("any further final reads of {}", name_),
                       "that workload did not exit in its final phase");
        continue;
      }
      context_.fail(
          scenarios::promise::kAnswerWithin, "unfinished final phase: " + name_,
          fmt::format(
              "after the fault phase, workload {} did not finish its final phase within {}: it {}",
              name_of(copy), scenarios::say(waited), copy.trouble));
    }
  }

  void check_history() {
    if (checker_ && !context_.report.failed()) take(checker_->check());
  }

  void take(const checker::Conclusion& conclusion) {
    using Kind = checker::Conclusion::Kind;
    context_.world.trace().remark(fmt::format("history of {}: {}", name_, conclusion.summary));
    if (!conclusion.left_open.empty()) {
      context_.world.trace().remark(fmt::format("history of {}: {}", name_, conclusion.left_open));
    }
    context_.report.count("operations of workloads", conclusion.operations);
    context_.report.evidence().operations += conclusion.operations;
    context_.report.evidence().promises.try_emplace(scenarios::promise::kHistory, 0);
    if (progress_.has_read_back()) context_.report.checked(scenarios::promise::kHistory);
    // A gate in which no history could be decided has checked nothing.
    tally(deployment_, AssertionType::sometimes, fmt::format("the history of {} is decided", name_),
          conclusion.kind != Kind::unknown);
    if (conclusion.kind == Kind::unknown) note_undecided_history(context_.report, name_);
    if (conclusion.kind == Kind::invalid) report_anomalies(conclusion);
  }

  void report_anomalies(const checker::Conclusion& conclusion) {
    constexpr std::size_t kMaxNamed = 5;
    const checker::Anomaly first =
        conclusion.anomalies.empty() ? checker::Anomaly() : conclusion.anomalies.front();
    const scenarios::Contradiction named = operations_.named_in(first);
    std::string text = describe_anomalies(*workload_.check, conclusion);
    // The other anomalies explain themselves in a sentence.
    if (first.name == "not linearizable" && !named.empty() && named.size() <= kMaxNamed) {
      text = fmt::format("{}, so {}", scenarios::say_in_order(named), text);
    }
    scenarios::fail_with_contradiction(context_, scenarios::promise::kHistory,
                                       fmt::format("{}: {}", name_, first.name),
                                       fmt::format("workload {}: {}", name_, text), named);
  }

  Deployment& deployment_;
  scenarios::RunContext& context_;
  const OwnWorkload& workload_;
  const std::string& name_;
  std::vector<Copy> copies_;  // Callbacks refer to the elements.
  std::vector<Copy> burst_copies_;
  std::size_t burst_writes_ = 0;  // The burst ends after so many more.
  sim::TrueTime burst_ends_;
  std::optional<std::string> away_;  // It is set from the tour on.
  TimedOperations operations_;
  const std::optional<checker::CheckOptions> check_;
  std::optional<checker::HistoryChecker> checker_;
  EarlyCheck early_check_;
  HistoryProgress progress_;
  sim::TrueTime connected_at_;  // When its machine last had a connection in the final phase.
  Phase phase_ = Phase::stopped;
  std::uint64_t starts_ = 0;
  std::uint64_t lines_ = 0;
};

}  // namespace

std::unique_ptr<Extension> run_workload(Deployment& deployment, const OwnWorkload& workload) {
  return std::make_unique<WorkloadRun>(deployment, workload);
}

}  // namespace keelson::programs
