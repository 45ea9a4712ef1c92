// Tested by tests/tools/keelson_sim_test.py and tests/sim/kernel/debugger_test.py.
#include "tools/simulate/commands/replay_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <utility>
#include <vector>

#include "scenarios/base/promise_table.h"
#include "scenarios/base/thread_events.h"
#include "scenarios/base/time_grammar.h"
#include "sim/tripwire/tripwire.h"
#include "tools/engine/failures/explaining.h"
#include "tools/engine/failures/missed_marks.h"
#include "tools/engine/reports/summary_text.h"
#include "tools/engine/reruns/divergence.h"
#include "tools/engine/reruns/new_runs.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/event_trace.h"
#include "tools/engine/workers/moment.h"
#include "tools/engine/workers/processors.h"
#include "tools/engine/workers/worker.h"
#include "tools/simulate/command.h"
#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {

namespace {

bool is_under_gdb() {
  std::ifstream status("/proc/self/status");
  for (std::string line; std::getline(status, line);) {
    if (line.starts_with("TracerPid:")) return line.find_first_of("123456789") != std::string::npos;
  }
  return false;
}

// This command, as its process was given it.
std::vector<std::string> own_arguments() {
  std::ifstream file("/proc/self/cmdline");
  std::vector<std::string> arguments;
  for (std::string each; std::getline(file, each, '\0');) arguments.push_back(each);
  return arguments;
}

// Starts gdb in the place of this process, and this command under it. Returns if it is not there.
void become_gdb() {
  std::vector<std::string> arguments = own_arguments();
  arguments.insert(arguments.begin(), {"gdb", "-q", "-ex", "run", "--args"});
  std::vector<char*> pointers;
  for (std::string& argument : arguments) pointers.push_back(argument.data());
  pointers.push_back(nullptr);
  execvp("gdb", pointers.data());
}

// Stops the run once, when its moment has come.
class Stop {
 public:
  Stop(Moment moment, std::string machine, std::unique_ptr<ProcessDebugger> debugger)
      : moment_(moment), machine_(std::move(machine)), debugger_(std::move(debugger)) {}

  void look_at(const sim::TraceEvent& event) {
    // A hang would last for ever, so it stands for every later moment.
    const bool is_hang = event.as<scenarios::HangEvent>() != nullptr;
    if (has_stopped_ || !(is_hang || moment_.has_come(event.number, event.at))) return;
    has_stopped_ = true;
    const sim::TripwireLifted lifted;  // The run stands still, and sees nothing of this.
    fmt::print("stopped at {}.{:09}s, event {}: {} {}: {}\n", event.at.ns / 1'000'000'000,
               event.at.ns % 1'000'000'000, event.number, event.machine_name, event.component,
               event.detail);
    std::fflush(stdout);
    if (debugger_ && debugger_->stop(machine_)) return;
    if (is_under_gdb()) {
      std::raise(SIGTRAP);
      return;
    }
    fmt::print("No packaged program runs. To look into the simulator itself, add --gdb.\n");
    std::fflush(stdout);
    std::_Exit(0);
  }
  // Its moment is still to come.
  bool is_due() const { return !has_stopped_ && moment_.event != UINT64_MAX; }

 private:
  const Moment moment_;
  const std::string machine_;
  const std::unique_ptr<ProcessDebugger> debugger_;
  bool has_stopped_ = false;
};

Result<std::unique_ptr<Stop>> prepare_stop(const ReplayCommand& command, const Job& job) {
  sim::Duration back = {};
  if (!command.back.empty()) {
    const auto given = scenarios::parse_time(command.back);
    if (!given) return bad_input("--back: " + given.error().message);
    back = *given;
  }
  bool is_crash = false;
  const auto trace = [&] {
    Outcome outcome = run_with_events(job);
    is_crash = outcome.failure && outcome.failure->oracle == scenarios::promise::kProgram &&
               !outcome.failure->facts.signal.empty();
    return trace_of(std::move(outcome));
  };
  TRY(const Moment moment, find_moment(command.stop_at, back, trace));
  const bool is_interactive = isatty(STDIN_FILENO) == 1 && isatty(STDOUT_FILENO) == 1;
  const MakeProcessDebugger make = this_program().debug_processes;
  std::unique_ptr<ProcessDebugger> debugger;
  if (make != nullptr && job.scenario.is_described()) {
    debugger = make(command.gdb || is_interactive);
    // A crash is no event: the signal itself is the moment.
    if (command.stop_at == "failure" && command.back.empty() && is_crash) {
      debugger->stop_at_crash();
      constexpr Moment kNever = {.event = UINT64_MAX, .time = {}};
      return std::make_unique<Stop>(kNever, command.machine, std::move(debugger));
    }
  } else if (command.gdb && !is_under_gdb()) {
    become_gdb();
    return bad_input("gdb cannot be started: is it installed?");
  }
  return std::make_unique<Stop>(moment, command.machine, std::move(debugger));
}

// A .repro file may have been shrunk or edited, so its seed gives another run.
std::string repeat_of(const ReplayCommand& command, const Outcome& outcome) {
  if (command.seed) return repeat_line(outcome);
  return replay_line(this_program().called_as, command.what);
}

std::string say_likeness(const ReplayCommand& command, const sim::Repro& recorded,
                         const Outcome& outcome) {
  using scenarios::Likeness;
  const Likeness likeness = likeness_to(recorded, outcome);
  if (likeness == Likeness::same) return "the same failure as recorded";
  if (likeness == Likeness::moved) return "the same failure as recorded, at a changed place";
  return fmt::format(
      "NOT the failure that was recorded: {}\nThis proves nothing about a fix: any change of the "
      "programs or the simulator can make these choices another run.\n  search: {} --search 2m",
      recorded.fingerprint, repeat_of(command, outcome));
}

// Prints whether a run that has passed was in the situation that its file guards.
ExitCode check_marks(const sim::GuardedMarks& marks, const Outcome& outcome) {
  if (marks.empty()) return ExitCode::held;
  const MissedMarks missed = missed_marks(marks, outcome);
  if (missed.empty()) {
    fmt::print("the run reaches all marks that the file names\n");
    return ExitCode::held;
  }
  fmt::print("{}: {}; --verbose lists the marks that it reaches\n",
             missed.is_required ? "STALE" : "warning", say_missed(missed));
  return missed.is_required ? ExitCode::vacuous : ExitCode::held;
}

Result<int> search_again(const ReplayCommand& command) {
  TRY(const auto result, run_regression(command.what, {.budget_ms = command.search.count(),
                                                       .workers = default_workers(),
                                                       .policy = command.flags.policy}));
  if (!is_well(result) || result.has_warning() || result.answer.empty())
    fmt::print("{}\n", verdict(result));
  if (!result.answer.empty()) fmt::print("{}\n", result.answer);
  if (result.failure) return static_cast<int>(ExitCode::broken);
  if (!result.is_deterministic) return static_cast<int>(ExitCode::not_deterministic);
  return static_cast<int>(result.is_stale() ? ExitCode::vacuous : ExitCode::held);
}

// `recorded` is empty unless the run comes from a file.
Result<int> run_again(const ReplayCommand& command, const Job& job, const sim::Repro& recorded,
                      Stop* stop) {
  std::unique_ptr<std::ostream> trace;
  sim::Trace::Listener write;
  if (!command.trace_file.empty()) {
    TRY(trace, open_trace(command.trace_file));
    write = sim::print_to(*trace);
  }
  scenarios::RunOptions options;
  options.detail = sim::Trace::Detail::all;
  if (write || stop != nullptr) {
    options.listener = [&](const sim::TraceEvent& event) {
      if (write) write(event);
      if (stop != nullptr) stop->look_at(event);
    };
  }
  // People take their time to look around.
  constexpr std::int64_t kDayMs = 86'400'000;
  const RunTimes times =
      stop != nullptr ? RunTimes{.run_ms = kDayMs, .event_ms = kDayMs} : RunTimes{};
  sim::Choices choices = choices_of(job);
  const auto report = [&](const Outcome& outcome) {
    if (trace) trace->flush();
    Summary summary;
    summary.scenario = outcome.scenario;
    summary.add(outcome);
    summary.wall_ns = outcome.wall_ns;
    if (outcome.failure) fmt::print("{}", failure_as_text(outcome, repeat_of(command, outcome)));
    fmt::print("{}", conclusion_as_text(summary, command.verbose));
    if (job.fixed) {
      fmt::print("choices asked for: {} of {} in the file\n", choices.matched(),
                 choices.fixed_count());
    }
    if (!recorded.fingerprint.empty()) fmt::print("{}\n", say_likeness(command, recorded, outcome));
    if (stop != nullptr && stop->is_due()) {
      fmt::print("it ended before --stop-at {}\n", command.stop_at);
    }
    const ExitCode code = summary.exit_code();
    const bool has_passed = code == ExitCode::held && !outcome.failure;
    return static_cast<int>(has_passed ? check_marks(recorded.marks, outcome) : code);
  };
  return report(
      run_seed(*find_scenario(job.scenario), job, choices, options, as_end_of_run(report), times));
}

}  // namespace

void ReplayCommand::add_to(cli::Command& command) {
  add_scenario_argument(command, flags, "file RUN", what,
                        this_program().read_scenario != nullptr
                            ? "A .repro file, a recording, or a scenario with --seed"
                            : "A .repro file, or a scenario with --seed");
  command.add("--seed N", seed, "Seed of the scenario").by_default("none");
  command.add("--trace FILE", trace_file, "Write the run's trace").by_default("none");
  command.add_switch("--verbose", verbose, "Also print the counters of faults and paths");
  add_time(command, "--search", search, "If the run passes, search this long for its failure")
      .by_default("no search");
  const cli::Option stop =
      command.add("--stop-at MOMENT", stop_at, "Stop at a time (3.2s), an event number, or failure")
          .by_default("run to the end");
  command.add("--back TIME", back, "Stop this much earlier, such as 10ms or 2s")
      .by_default("0s")
      .needs(stop);
  command.add("--machine NAME", machine, "Machine whose program to debug")
      .by_default("chosen automatically")
      .needs(stop);
  command.add_switch("--gdb", gdb, "Start gdb at the stop, even without a terminal").needs(stop);
}

Result<int> replay(const ReplayCommand& command) {
  sim::Repro recorded;
  if (!command.seed && !command.flags.describes_scenario(command.what)) {
    TRY(recorded, read_repro(command.what));
  }
  if (command.search.count() > 0) {
    if (recorded.fingerprint.empty()) return usage("--search needs the .repro file of a failure");
    const bool is_of_one_run = !command.stop_at.empty() || !command.trace_file.empty();
    return is_of_one_run ? usage("--search cannot go with --stop-at or --trace")
                         : search_again(command);
  }
  TRY(Job job, find_run(command.what, command.seed, command.flags));
  job.wants_choices = false;
  if (command.stop_at.empty()) return run_again(command, job, recorded, nullptr);
  // The debugger must not see the processes of the baseline.
  run_baseline(*find_scenario(job.scenario), job, [&](const Outcome& outcome) {
    fmt::print(stderr, "{}", failure_as_text(outcome, repeat_of(command, outcome)));
  });
  TRY(const auto stop, prepare_stop(command, job));
  return run_again(command, job, recorded, stop.get());
}

}  // namespace keelson::simulate
