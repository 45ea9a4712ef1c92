// `keelson-sim events`: all events of a run with the digest after each, and its choices, as lines
// for `keelson-sim bisect`:
//
//   line = "event" SP digest [ SP true time SP text ]
//        | "choice" SP true time SP stream SP nth SP value
//        | "failure" SP fingerprint
//
// A text is there for events that tell one. The true time is in nanoseconds.
#include <fmt/format.h>

#include <map>
#include <memory>
#include <optional>

#include "tools/simulate/command.h"
#include "tools/simulate/reports/summary.h"
#include "tools/simulate/runs/faults_flag.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/worker.h"

namespace keelson::simulate {

namespace {

struct Heard {
  std::vector<std::uint64_t> digests;
  std::map<std::uint64_t, std::string> texts;  // By the number of the event, from 1.
};

void print(const Heard& heard, const sim::Choices& choices, const Outcome& outcome) {
  for (std::size_t i = 0; i < heard.digests.size(); ++i) {
    const auto text = heard.texts.find(i + 1);
    fmt::print("event {:016x}{}{}\n", heard.digests[i],
               text == heard.texts.end() ? "" : " ",
               text == heard.texts.end() ? "" : text->second);
  }
  for (const auto& [stream, choice, at] : choices.history()) {
    fmt::print("choice {} {} {} {}\n", at.ns, stream, choice.nth, choice.value);
  }
  if (outcome.failure) fmt::print("failure {}\n", outcome.failure->fingerprint);
  std::fflush(stdout);
}

int record(const std::string& what, std::optional<std::uint64_t> seed) {
  const auto job = find_run(what, seed);
  if (!job) return usage(job.error().message);
  Heard heard;
  scenarios::RunOptions options;
  options.digest_log = &heard.digests;
  options.detail = sim::Trace::Detail::all;
  options.listener = [&](const sim::TraceEvent& event) {
    heard.texts[event.number] = fmt::format("{} {} {}: {}", event.at.ns, event.machine_name,
                                                event.component, event.detail);
  };
  sim::Choices choices = choices_of(*job);
  const Outcome outcome =
      run_seed(*find_scenario(job->scenario), *job, choices, options,
               [&](const Outcome& failed) { print(heard, choices, failed); });
  print(heard, choices, outcome);
  return static_cast<int>(ExitCode::held);
}

}  // namespace

void add_events(cli::Command& app, Command& chosen) {
  const auto what = std::make_shared<std::string>();
  const auto seed = std::make_shared<std::optional<std::uint64_t>>();
  cli::Command command = app.add_command("events", "Print all events of a run, with digests");
  command.add("run RUN", *what, "A .repro file, or a scenario with --seed").required();
  command.add("--seed N", *seed, "Seed of the scenario").by_default("none");
  add_faults_flag(command);
  command.on_chosen([&chosen, what, seed] {
    chosen = [what, seed] { return record(*what, *seed); };
  });
}

}  // namespace keelson::simulate
