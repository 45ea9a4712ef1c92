// `keelson-sim show`: one run, as a diagram or in words, for a person.
#include <fmt/format.h>

#include <memory>

#include "tools/common/files.h"
#include "tools/engine/failures/explaining.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/run_telling.h"
#include "tools/engine/workers/worker.h"
#include "tools/show/diagram.h"
#include "tools/show/perfetto.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

constexpr const char* kStandardOutput = "/dev/stdout";

struct ShowCommand {
  std::string what;  // The name of a scenario if a seed is given, else a .repro file.
  std::optional<std::uint64_t> seed;
  std::string out_file;
  std::string format = "html";  // Or "text", which goes to the standard output, or "perfetto".
  std::string cause_file;       // What keelson-sim cause has written; empty: none.
};

std::string file_of(const ShowCommand& command, const ScenarioSpec& scenario, std::uint64_t seed) {
  if (!command.out_file.empty()) return command.out_file;
  if (command.format == "text") return kStandardOutput;
  return file_stem(scenario, seed) + (command.format == "html" ? ".html" : ".json");
}

TellingOrder order_for(const ShowCommand& command, const Job& job) {
  if (command.seed) return {program_name() + " run " + words_of_run(job.scenario, job.seed)};
  TellingOrder order{replay_line(program_name(), command.what)};
  const Result<sim::Repro> repro = read_repro(command.what);
  if (!repro || command.format == "perfetto") return order;
  WorkerPool pool(1, job.policy);
  return completed_order(pool, *repro, order);
}

// Exits 0 also when the run failed: showing it is what was asked for.
Result<int> show(const ShowCommand& command, const ScenarioFlags& flags) {
  TRY(Job job, find_run(command.what, command.seed, flags));
  job.wants_choices = false;
  const scenarios::Scenario& scenario = *find_scenario(job.scenario);
  std::vector<show::CausePoint> cause;
  if (!command.cause_file.empty()) {
    TRY(auto text, files::read(command.cause_file));
    auto parsed = show::parse_cause(text);
    if (!parsed) return usage(command.cause_file + ": " + parsed.error().message);
    cause = *std::move(parsed);
  }
  const std::string path = file_of(command, job.scenario, job.seed);
  TRY(check_flags({{"--out", files::check_writable(command.out_file)}}));
  TRY(const auto opened, files::create(path));
  std::ostream& file = *opened;
  scenarios::RunOptions options;
  RunTelling telling(order_for(command, job), options);
  sim::Choices choices = choices_of(job);
  const auto finish = [&](const Outcome& outcome) {
    const show::Timeline timeline = telling.take_timeline(outcome, choices);
    file << (command.format == "html"   ? show::to_page(timeline, cause)
             : command.format == "text" ? telling.text_of(timeline)
                                        : show::to_perfetto(timeline));
    file.flush();
    if (!file) return usage("cannot write " + path);
    if (path == kStandardOutput) return 0;
    fmt::print("{}: {} messages, {} operations, {} events; digest {:016x}\n", path,
               timeline.messages.size(), timeline.operations.size(), timeline.events.size(),
               timeline.digest);
    if (outcome.failure) fmt::print("{}: {}\n", outcome.failure->oracle, outcome.failure->message);
    return 0;
  };
  return finish(run_seed(scenario, job, choices, options, as_end_of_run(finish)));
}

}  // namespace

void add_show(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto options = std::make_shared<ShowCommand>();
  cli::Command command = app.add_command("show", "Show a run as a diagram or a text timeline");
  add_scenario_argument(command, flags, "what RUN", options->what,
                        "A .repro file, or a scenario with --seed");
  command.add("--seed N", options->seed, "Seed of the scenario").by_default("none");
  command.add("--out FILE", options->out_file, "File to write")
      .by_default("named after the run, or standard output for text");
  command.add("--format FORMAT", options->format, "Output format")
      .one_of_any_case({"html", "text", "perfetto"});
  command.add("--cause FILE", options->cause_file, "Output of `cause --json` to add to the diagram")
      .by_default("none");
  command.on_chosen([&, options] { chosen = [&, options] { return show(*options, flags); }; });
}

}  // namespace keelson::simulate
