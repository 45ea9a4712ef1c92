// `keelson-sim events`: all events of a run with the digest after each, and its choices, as lines
// for `keelson-sim bisect`:
//
//   line = "event" SP digest [ SP true time SP text ]
//        | "choice" SP true time SP stream SP nth SP value
//        | "failure" SP fingerprint
//
// A text is there for events that tell one. The true time is in nanoseconds.
#include <fmt/format.h>

#include <memory>
#include <optional>

#include "tools/engine/reports/summary.h"
#include "tools/engine/reruns/divergence.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/this_program.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

Result<int> record(const std::string& what, std::optional<std::uint64_t> seed,
                   const ScenarioFlags& flags) {
  TRY(const Job job, find_run(what, seed, flags));
  fmt::print("{}", to_lines(trace_of(run_with_events(job))));
  return static_cast<int>(ExitCode::held);
}

}  // namespace

void add_events(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto what = std::make_shared<std::string>();
  const auto seed = std::make_shared<std::optional<std::uint64_t>>();
  cli::Command command = app.add_command("events", "Print all events of a run, with digests");
  add_scenario_argument(command, flags, "run RUN", *what,
                        "A .repro file, or a scenario with --seed");
  command.add("--seed N", *seed, "Seed of the scenario").by_default("none");
  command.on_chosen(
      [&, what, seed] { chosen = [&, what, seed] { return record(*what, *seed, flags); }; });
}

}  // namespace keelson::simulate
