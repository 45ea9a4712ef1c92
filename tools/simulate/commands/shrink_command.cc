// `keelson-sim shrink`: a failure with as few choices as can be found.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/json.hpp>
#include <chrono>
#include <memory>
#include <optional>

#include "core/base/check.h"
#include "tools/common/files.h"
#include "tools/common/shell_word.h"
#include "tools/engine/failures/explaining.h"
#include "tools/engine/failures/shrinking.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/reruns/new_runs.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/json_forms.h"
#include "tools/engine/workers/masking.h"
#include "tools/engine/workers/time_limit.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

// As many choices as a person reads on a terminal.
constexpr std::size_t kShown = 40;

struct ShrinkOptions : StudyOptions {
  std::string out_file = {};
  bool verbose = false;
};

std::string default_out_file(const ShrinkOptions& options, const Job& job) {
  if (options.seed) return file_stem(job.scenario, *options.seed) + ".shrunk.repro";
  const std::string& run = options.what;
  return (run.ends_with(".repro") ? run.substr(0, run.rfind('.')) : run) + ".shrunk.repro";
}

sim::Script masked_script(const Shrunk& shrunk) {
  sim::Script script = shrunk.repro.script;
  for (std::string& line : script.lines) line = secrets_of(shrunk.outcome.scenario).masked(line);
  return script;
}

void print_choices(const Outcome& outcome) {
  if (outcome.choices.size() > kShown) return;
  for (const auto& [stream, choice, at] : outcome.choices) {
    fmt::print("  [{:>3}.{:06}s] {} {} {}\n", at.ns / 1'000'000'000, at.ns / 1'000 % 1'000'000,
               secrets_of(outcome.scenario).masked(stream), choice.nth, choice.value);
  }
}

// The lines of a file's own script strike without a choice, so choices alone would miss them.
std::size_t faults_of(const Outcome& outcome) {
  const auto& drafts = outcome.script.drafts;
  return drafts.empty() ? count_faults(outcome.choices) : drafts.front().size();
}

void print_json(const Shrunk& shrunk, std::int64_t took_ms, const std::string& out_file,
                const Telling& telling) {
  const sim::Script script = masked_script(shrunk);
  const boost::json::object object{{"scenario", shrunk.outcome.scenario.name()},
                                   {"seed", shrunk.outcome.seed},
                                   {"oracle", shrunk.outcome.failure->oracle},
                                   {"fingerprint", shrunk.outcome.failure->fingerprint},
                                   {"choices_before", shrunk.failing.choices.size()},
                                   {"choices", shrunk.outcome.choices.size()},
                                   {"faults_before", faults_of(shrunk.failing)},
                                   {"faults", faults_of(shrunk.outcome)},
                                   {"needs", boost::json::value_from(telling.needs)},
                                   {"shrunk", shrunk.repro.shrunk},
                                   {"script", boost::json::value_from(script.lines)},
                                   {"with", boost::json::value_from(script.with)},
                                   {"without", boost::json::value_from(script.without)},
                                   {"rates", boost::json::value_from(shrunk.repro.rates)},
                                   {"seconds", seconds_number(took_ms * 1'000'000)},
                                   {"runs", shrunk.runs},
                                   {"file", out_file}};
  fmt::print("{}\n", printable_json(object));
}

// A JSON string is a string of TOML, too.
void print_script(const sim::Script& script) {
  if (script.empty()) return;
  fmt::print("to try these faults with many seeds, add to [storm]:\n  script = [\n");
  for (const std::string& line : script.lines) {
    fmt::print("    {},\n", boost::json::serialize(boost::json::string(line)));
  }
  fmt::print("  ]\n");
  const auto print_list = [](const char* key, const std::vector<std::string>& names) {
    if (!names.empty()) fmt::print("  {} = [\"{}\"]\n", key, fmt::join(names, "\", \""));
  };
  print_list("with", script.with);
  print_list("without", script.without);
}

void print_rates(const sim::Repro& repro) {
  constexpr std::pair<const char*, const char*> kKinds[] = {
      {kScriptRuns, "new seeds with this script"},
      {kNeighbourRuns, "runs near this one"},
      {kPlainRuns, "plain seeds"}};
  std::vector<std::string> parts;
  for (const auto& [kind, words] : kKinds) {
    if (!repro.rates.contains(kind)) continue;
    const sim::Rate rate = repro.rates.at(kind);
    parts.push_back(
        fmt::format("in {} of {} {} ({} %)", rate.failed, rate.runs, words, rate.percent()));
  }
  if (parts.empty()) return fmt::print("how often it fails again was not measured\n");
  fmt::print("it fails again {}\n", listed(parts));
}

void print_failing(const Outcome& failing) {
  fmt::print("{} choices break '{}': {}\n", failing.choices.size(), failing.failure->oracle,
             failing.failure->message);
  std::fflush(stdout);
}

void print_progress(std::size_t faults, std::uint64_t runs) {
  fmt::print("  {} after {}\n", counted(faults, "fault"), counted(runs, "run"));
  std::fflush(stdout);
}

void print_text(const Shrunk& shrunk, std::int64_t took_ms, const std::string& out_file,
                const Telling& telling) {
  const Outcome& left = shrunk.outcome;
  fmt::print("{} choices are left after {}.{:03} s and {} runs: {}\n", left.choices.size(),
             took_ms / 1000, took_ms % 1000, shrunk.runs, left.failure->message);
  print_choices(left);
  if (!telling.text.empty()) fmt::print("what happens:\n{}", telling.text);
  print_script(masked_script(shrunk));
  print_rates(shrunk.repro);
  fmt::print("  repeat: {}\n", replay_line(this_program().called_as, out_file));
}

// Programs print too much for a screen, so their events are left to `show`.
void print_summary_of_shrunk(const Shrunk& shrunk, const std::string& out_file,
                             const Telling& telling) {
  const std::optional<scenarios::Failure>& failure = shrunk.outcome.failure;
  CHECK(failure.has_value());
  fmt::print("the shrunk run {}\n", verdict_of(*failure));
  if (!telling.text.empty()) fmt::print("what happens:\n{}", telling.text);
  print_script(masked_script(shrunk));
  print_rates(shrunk.repro);
  const std::string& program = this_program().called_as;
  fmt::print("  details: {} show {} --format text{}\n", shell_word(program), shell_path(out_file),
             this_program().images_flag);
  fmt::print("  repeat: {}\n", replay_line(program, out_file));
}

// Until the first run has ended, the best result is the given file.
Result<void> copy_unshrunk(const std::string& file, const std::string& out_file) {
  TRY(sim::Repro repro, read_repro(file));
  record_scenario(repro, scenario_of(repro), out_file);
  TRY(files::write(out_file, stored_text(repro, scenario_of(repro))));
  fmt::print(stderr, "{} has the run as it was\n", out_file);
  return {};
}

sim::GuardedMarks marks_in(const std::string& file) {
  const Result<sim::Repro> repro = read_repro(file);
  return repro ? repro->marks : sim::GuardedMarks();
}

int shrink_run(const ShrinkOptions& options, const ScenarioFlags& flags) {
  auto job = find_run(options.what, options.seed, flags);
  if (!job) return usage(job.error().message);
  const auto start = std::chrono::steady_clock::now();
  const std::string out_file =
      options.out_file.empty() ? default_out_file(options, *job) : options.out_file;
  const auto usable = check_flags({{"--program", files::check_executable(options.program)},
                                   {"--out", files::check_writable(out_file)}});
  if (!usable) return usage(usable.error().message);
  catch_stop_signals();
  WorkerPool pool(options.workers, flags.policy, options.program);
  ShrinkSettings settings{.budget_ms = options.budget.count()};
  if (job->fixed) settings.marks = marks_in(options.what);
  const bool is_summary = !options.verbose && job->scenario.is_described();
  if (!options.json && !is_summary) {
    settings.on_failing = print_failing;
    settings.on_fewer_faults = print_progress;
  }
  const auto shrunk = shrink_job(pool, *job, settings, out_file);
  if (!shrunk && was_told_to_stop() && job->fixed) {
    const Result<void> copied = copy_unshrunk(options.what, out_file);
    if (!copied) return usage(copied.error().message);
  }
  if (!shrunk) return usage(shrunk.error().message);
  const auto took = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::steady_clock::now() - start);
  const Telling telling = explain(pool, shrunk->repro, {.is_summary = is_summary}).telling;
  if (was_told_to_stop())
    fmt::print(stderr, "stopped; the best result so far is in {}\n", out_file);
  if (options.json) {
    print_json(*shrunk, took.count(), out_file, telling);
  } else if (is_summary) {
    print_summary_of_shrunk(*shrunk, out_file, telling);
  } else {
    print_text(*shrunk, took.count(), out_file, telling);
  }
  return static_cast<int>(ExitCode::held);
}

}  // namespace

void add_shrink(cli::Command& app, Command& chosen, ScenarioFlags& flags) {
  const auto options = std::make_shared<ShrinkOptions>();
  cli::Command command =
      app.add_command("shrink", "Reduce a failing run to as few random choices as possible");
  add_study_flags(command, flags, *options);
  command.add("--out FILE", options->out_file, "The .repro file to write")
      .by_default("RUN.shrunk.repro");
  command.add_switch("--json", options->json, "Print the result as one JSON object");
  command.add_switch(
      "--verbose", options->verbose,
      "For a scenario file or a command, also print the choices and the last events");
  command.on_chosen([&, options] {
    chosen = [&, options] { return exit_code_unless_stopped(shrink_run(*options, flags)); };
  });
}

}  // namespace keelson::simulate
