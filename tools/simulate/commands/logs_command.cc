// `keelson-sim logs`: what the programs of one run print, and nothing else.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <memory>
#include <set>

#include "sim/tripwire/tripwire.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/worker.h"
#include "tools/show/timeline.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

struct LogsCommand {
  std::string what;
  std::optional<std::uint64_t> seed;
  std::string machine;  // Empty: all.
};

void print_log_line(const sim::TraceEvent& event) {
  const sim::TripwireLifted lifted;
  const auto program = show::program_in(event.component);
  const std::string who = !program           ? fmt::format(" {}", event.component)
                          : program->empty() ? ""
                                             : fmt::format("/{}", *program);
  fmt::print("{} {}{}: {}\n", show::time_stamp(event.at.ns), event.machine_name, who, event.detail);
}

// Exits 0 also when the run fails, as `show` does.
Result<int> print_logs(const LogsCommand& command, const ScenarioFlags& flags) {
  TRY(const Job job, find_run(command.what, command.seed, flags));
  // A scenario in C++ has no programs. The event logs of its machines are their output.
  const bool only_programs = job.scenario.is_described();
  std::set<std::string> machines;
  scenarios::RunOptions options;
  options.listener = [&](const sim::TraceEvent& event) {
    if (event.kind == sim::Kind::start) machines.emplace(event.machine_name);
    if (event.kind != sim::Kind::log) return;
    if (!command.machine.empty() && event.machine_name != command.machine) return;
    if (!only_programs || show::program_in(event.component)) print_log_line(event);
  };
  sim::Choices choices = choices_of(job);
  const auto finish = [&](const Outcome&) {
    std::fflush(stdout);
    if (command.machine.empty() || machines.contains(command.machine)) return 0;
    return usage(fmt::format("--machine: this run has no machine '{}'; it has {}", command.machine,
                             fmt::join(machines, ", ")));
  };
  return finish(
      run_seed(*find_scenario(job.scenario), job, choices, options, as_end_of_run(finish)));
}

}  // namespace

void add_logs(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto options = std::make_shared<LogsCommand>();
  cli::Command command = app.add_command("logs", "Print the output of a run's programs");
  add_scenario_argument(command, flags, "what RUN", options->what,
                        "A .repro file, or a scenario with --seed");
  command.add("--seed N", options->seed, "Seed of the scenario").by_default("none");
  command.add("--machine NAME", options->machine, "Print only the programs of this machine")
      .by_default("all");
  command.on_chosen(
      [&, options] { chosen = [&, options] { return print_logs(*options, flags); }; });
}

}  // namespace keelson::simulate
