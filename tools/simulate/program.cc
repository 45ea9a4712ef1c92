// Tested by tests/tools/keelson_sim_test.py.
#include "tools/simulate/program.h"

#include <fmt/format.h>

#include <algorithm>
#include <iostream>
#include <utility>

#include "core/base/version.h"
#include "scenarios/base/canary.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/search.h"
#include "tools/common/command_line.h"
#include "tools/common/files.h"
#include "tools/engine/reports/coverage_report.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/summary_text.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/campaign.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/runs/seed_plan.h"
#include "tools/engine/runs/test_program.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/inputs.h"
#include "tools/engine/workers/known_failures.h"
#include "tools/engine/workers/time_limit.h"
#include "tools/engine/workers/worker.h"
#include "tools/simulate/command.h"
#include "tools/simulate/commands/replay_command.h"
#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {

namespace {

int exit_status(ExitCode code) {
  return static_cast<int>(code);
}

struct RunCommand {
  std::string argument;
  ScenarioSpec scenario;
  std::uint64_t seed = 1;
  bool is_seed_given = false;
  std::optional<std::uint64_t> seeds;
  std::chrono::milliseconds time{0};
  std::optional<std::int64_t> explain_ms;
  std::size_t jobs = 1;
  bool json = false;
  bool verbose = false;
  bool until_failure = false;
  bool controls = false;
  bool no_controls = false;
  bool twice = false;
  bool twice_in_process = false;
  std::string trace_file;
  std::string out_directory;
  std::string junit_file;
  std::string coverage_file;
  std::chrono::milliseconds limit{600'000};
  Policy policy;
};

void print_summary(const Summary& summary, const RunCommand& command) {
  fmt::print("{}",
             command.json ? to_json(summary) + "\n" : conclusion_as_text(summary, command.verbose));
  std::fflush(stdout);
}

void write_junit(const std::vector<Summary>& summaries, const RunCommand& command) {
  if (command.junit_file.empty()) return;
  const auto written = files::write(command.junit_file, to_junit(summaries));
  if (!written) fmt::print(stderr, "--junit: {}\n", written.error().message);
}

// The text has named what is missing. That fails a test in its own program too, after any run.
void demand_evidence(Summary& summary) {
  if (summary.has_failed()) return;
  std::ranges::move(summary.scenario.is_test() ? missing_evidence(summary) : unmet_wishes(summary),
                    std::back_inserter(summary.vacuities));
}

// One seed in this process, with its trace.
Result<int> run_traced(const scenarios::Scenario& scenario, const RunCommand& command,
                       const RunTimes& times) {
  TRY(const auto opened, open_trace(command.trace_file));
  std::ostream& file = *opened;
  scenarios::RunOptions options;
  options.listener = sim::print_to(file);
  options.detail = sim::Trace::Detail::all;
  Job job{.scenario = command.scenario, .seed = command.seed, .times = times};
  job.policy = command.policy;
  if (!command.out_directory.empty()) {
    job.repro_path =
        fmt::format("{}/{}.repro", command.out_directory, file_stem(job.scenario, job.seed));
    (void)inputs_of(job.scenario);  // After a crash it would be too late to read them.
  }
  sim::Choices choices = choices_of(job);
  const auto report = [&](const Outcome& outcome) {
    file.flush();  // The file has the trace that led to the end.
    Summary summary;
    summary.scenario = command.scenario;
    summary.add(outcome);
    summary.wall_ns = outcome.wall_ns;
    if (outcome.failure && !job.repro_path.empty()) {
      write_repro(job.repro_path, outcome, choices);
      summary.repro_files[outcome.failure->fingerprint] = {job.seed, job.repro_path};
    }
    if (command.twice || command.twice_in_process || command.explain_ms) {
      summary.notes.insert("--trace makes one run, which is neither repeated nor explained");
    }
    if (!command.json) FailurePrinter(command.verbose).take(outcome, 0);
    print_summary(summary, command);
    demand_evidence(summary);
    write_junit({summary}, command);
    return exit_status(summary.exit_code());
  };
  const int code = report(run_seed(scenario, job, choices, options, as_end_of_run(report), times));
  if (!file.flush() && command.trace_file != "-") {
    return usage("--trace: cannot write '" + command.trace_file + "'");
  }
  return code;
}

CampaignOptions options_of_campaign(const RunCommand& command, std::uint64_t seeds) {
  // With fewer seeds, the controls would take much of the time.
  constexpr std::uint64_t kSeedsForControls = 10;
  using Runs = CampaignOptions::Runs;
  CampaignOptions options{.workers = std::max<std::size_t>(command.jobs, 1),
                          .runs = command.twice              ? Runs::twice_in_two_processes
                                  : command.twice_in_process ? Runs::twice_in_one_process
                                                             : Runs::once,
                          .until_failure = command.until_failure,
                          .out_directory = command.out_directory,
                          .explain_ms = command.explain_ms,
                          .covers_lines = !command.coverage_file.empty()};
  if (command.controls || (seeds >= kSeedsForControls && !command.no_controls)) {
    options.with_controls = {command.scenario};
  }
  return options;
}

// --seed asks for certain seeds. With --seeds, each is to run all tests of a program.
SeedPlan plan_of_run(const RunCommand& command, std::uint64_t seeds, const RunTimes& times,
                     WorkerPool& pool) {
  const SeedPlan::Settings settings{.first_seed = command.seed,
                                    .is_counted = command.seeds.has_value()};
  if (command.is_seed_given || seeds == 1 || search_of(*find_scenario(command.scenario)) == nullptr)
    return {{}, settings};
  const Job job{.scenario = command.scenario,
                .seed = command.seed,
                .times = times,
                .wants_build = true,
                .plans = PlanOrder{.uses_filters = !command.seeds}};
  return {run_one(pool, job).parts, settings};
}

std::vector<Summary> run_seeds(const RunCommand& command, std::uint64_t seeds,
                               const RunTimes& times) {
  CampaignOptions options = options_of_campaign(command, seeds);
  WorkerPool pool(options.workers, command.policy);
  options.pool = &pool;
  SeedPlan plan = plan_of_run(command, seeds, times, pool);
  std::map<std::uint64_t, std::uint64_t> positions;  // They belong to the seeds under way.
  std::uint64_t given = 0;
  std::uint64_t nth = 0;
  const auto next_job = [&]() -> std::optional<Job> {
    if (given == seeds) return std::nullopt;
    nth = plan.next_position(nth);
    const std::uint64_t seed = plan.seed_at(nth++);
    positions[seed] = given++;
    return Job{.scenario = command.scenario, .seed = seed, .times = times};
  };
  FailurePrinter printer(command.verbose);
  auto summaries =
      run_campaign(options, next_job, command.seeds.value_or(0), [&](const Outcome& outcome) {
        plan.on_outcome(outcome);
        if (!command.json) printer.take(outcome, positions[outcome.seed]);
        positions.erase(outcome.seed);
      });
  printer.finish();
  for (Summary& each : summaries) plan.complete(each);
  return summaries;
}

Summary run_many(const RunCommand& command, const RunTimes& times) {
  const std::uint64_t seeds = command.seeds.value_or(command.time.count() > 0 ? UINT64_MAX : 1);
  std::vector<Summary> summaries = run_seeds(command, seeds, times);
  Summary& summary = summaries.empty() ? summaries.emplace_back() : summaries.front();
  summary.scenario = command.scenario;
  if (summary.seeds == 0) summary.vacuities.emplace_back("no seed has ended in time");
  if (summary.has_only_known_endings()) summary.vacuities.emplace_back(kOnlyKnownEndings);
  const bool has_found = command.until_failure && summary.has_failed();
  if (was_told_to_stop()) {
    summary.notes.insert("a signal stopped the run after " + counted(summary.seeds, "seed"));
  } else if (summary.seeds < command.seeds && !has_found && command.time.count() > 0) {
    summary.notes.insert(fmt::format("--time was enough for {} of {} seeds", summary.seeds, seeds));
  }
  // A handful of seeds says nothing about which faults and paths the scenario can draw.
  constexpr std::uint64_t kSeedsToJudge = 1000;
  if (summary.seeds >= kSeedsToJudge) summary.judge_vacuity(true);
  print_summary(summary, command);
  demand_evidence(summary);
  return summary;
}

// The tests of a program run one after another, and share the time.
int run_each(RunCommand command, const std::vector<ScenarioSpec>& all, const RunTimes& times) {
  std::vector<Summary> summaries;
  ExitCode worst = ExitCode::held;
  for (const ScenarioSpec& scenario : all) {
    const std::int64_t left =
        command.time.count() > 0 ? std::ssize(all) - std::ssize(summaries) : 1;
    const TimeLimit share(time_left_ms() / left);
    command.scenario = scenario;
    const ExitCode code = summaries.emplace_back(run_many(command, times)).exit_code();
    if (worst == ExitCode::held || code == ExitCode::broken) worst = code;
    if (was_told_to_stop() || (command.until_failure && code == ExitCode::broken)) break;
  }
  if (all.size() > 1 && !command.json)
    fmt::print("{} of {} tests failed.\n", std::ranges::count_if(summaries, &Summary::has_failed),
               all.size());
  write_junit(summaries, command);
  const auto saved = check_flags({{"--coverage", write_lcov(command.coverage_file, summaries)}});
  return saved ? exit_status(worst) : usage(saved.error().message);
}

Result<int> run(RunCommand command, const ScenarioFlags& flags) {
  command.policy = flags.policy;
  const TimeLimit limit(command.time.count() > 0 ? command.time.count() : kNoTimeLimit);
  if (command.seeds == 0U) return usage("--seeds must be at least 1");
  TRY(const auto chosen, flags.scenarios_of(command.argument));
  command.scenario = chosen.front();
  TRY(const auto scenario, look_up_scenario(command.scenario));
  if (command.jobs == 0 && !command.twice) return usage("--jobs must be at least 1");
  TRY(check_flags(
      {{"--junit", files::check_writable(command.junit_file)},
       {"--coverage", check_can_cover(command.coverage_file, {&command.scenario, 1})}}));
  TRY(check_flags({{"--out", files::prepare_directory(command.out_directory)}}));
  const RunTimes times = times_within(command.limit);
  if (!command.trace_file.empty()) {
    if (command.time.count() > 0) return usage("--trace needs a whole run: remove --time");
    if (chosen.size() > 1) return usage("--trace needs a single run: name one test");
    if (command.seeds > 1U) return usage("--trace needs a single run: remove --seeds");
    if (command.controls) return usage("--trace needs a single run: remove --controls");
    if (!command.coverage_file.empty())
      return usage("--trace needs a single run: remove --coverage");
    return run_traced(*scenario, command, times);
  }
  catch_stop_signals();
  return exit_code_unless_stopped(run_each(command, chosen, times));
}

void add_run_flags(cli::Command& command, ScenarioFlags& flags, RunCommand& options) {
  add_scenario_argument(command, flags, "scenario SCENARIO", options.argument, help_of_scenario());
  command.add("--seed N", options.seed, "First seed");
  command.add("--seeds N", options.seeds, "Number of consecutive seeds to run")
      .by_default("1, or as many as fit in --time");
  add_time(command, "--time", options.time, "End within this much real time")
      .by_default("no limit");
  add_explain_flag(command, options.explain_ms);
  add_jobs_flag(command, options.jobs);
  command.add_switch("--json", options.json, "Print the result as one JSON object");
  command.add_switch("--verbose", options.verbose, "Print all details and counters");
  command.add_switch("--until-failure", options.until_failure, "Stop at the first failure");
  const cli::Option twice = command.add_switch(
      "--twice", options.twice, "Run each seed in two processes and compare the runs");
  command
      .add_switch("--twice-in-process", options.twice_in_process,
                  "Run each seed twice in one process and compare the runs")
      .excludes(twice);
  command.add("--trace FILE", options.trace_file, "Write the run's trace; - is standard output")
      .by_default("none");
  command.add("--out DIR", options.out_directory, "Directory for the .repro files of failures")
      .by_default("none");
  command.add("--junit FILE", options.junit_file, "Write a JUnit XML report").by_default("none");
  add_limit(command, options.limit);
  if (this_program().read_scenario == nullptr) return;
  add_coverage_flag(command, options.coverage_file);
  const cli::Option controls = command.add_switch(
      "--controls", options.controls, "Look for blind spots, also with fewer than 10 seeds");
  command.add_switch("--no-controls", options.no_controls, "Do not look for blind spots")
      .excludes(controls);
}

void add_images_flag(cli::Command& program, std::string& folder) {
  program.add("--images DIR", folder, "Folder or archive with the images of a Compose file")
      .by_default("KEELSON_IMAGES, or `images` beside the file");
}

void add_known_flags(cli::Command& program, Policy& given) {
  program.add("--known FILE", given.path_of_list, "The list of known failures, or none")
      .by_default("keelson-known.txt, if the repository has one");
  program.add_switch("--allow-undecided", given.allows_undecided,
                     "Only warn of failures that may not be new, instead of exiting with 4");
  if (this_program().read_scenario == nullptr) return;
  const auto store = [&given](const std::string& test) -> Result<void> {
    if (test.empty()) return bad_input("the name of the test is empty");
    given.accepted.push_back({scenarios::promise::kCommand, "", programs::kReasonOfFlag, test});
    return {};
  };
  program.add_parsed("--accept TEST", store, "Treat the failures of this test as known")
      .by_default("none");
}

// Returns " FLAG VALUE" for a shell, or an empty text if the flag was not given.
std::string flag_as_given(const std::vector<std::string>& arguments, const std::string& flag) {
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    if (arguments[i] == flag && i + 1 < arguments.size()) {
      return fmt::format(" {} {}", flag, shell_word(arguments[i + 1]));
    }
    if (arguments[i].starts_with(flag + "=")) {
      return fmt::format(" {} {}", flag, shell_word(arguments[i].substr(flag.size() + 1)));
    }
  }
  return "";
}

void remember_call(const std::vector<std::string>& arguments, bool is_worker) {
  ThisProgram program = this_program();
  program.is_worker = is_worker;
  program.images_flag = flag_as_given(arguments, "--images");
  program.known_flag = flag_as_given(arguments, "--known");
  program.limit_flag = flag_as_given(arguments, "--limit");
  set_this_program(std::move(program));
}

}  // namespace

int run_program(int argc, char** argv, std::vector<scenarios::Scenario> scenarios) {
  return run_program(argc, argv,
                     {.about = "Runs scenarios in simulated worlds",
                      .version = "Keelson " KEELSON_VERSION,
                      .scenarios = std::move(scenarios)});
}

int run_program(int argc, char** argv, ProgramParts parts) {
  if (std::ranges::count(parts.scenarios, "canary", &scenarios::Scenario::name) == 0) {
    parts.scenarios.push_back(scenarios::canary());
  }
  set_this_program({.called_as = argv[0],
                    .scenarios = std::move(parts.scenarios),
                    .feels_conditions = parts.feels_conditions,
                    .read_scenario = parts.read_scenario,
                    .debug_processes = parts.debug_processes,
                    .digest_inputs = parts.digest_inputs,
                    .claim = parts.claim,
                    .host_limits = parts.host_limits,
                    .storm = parts.storm,
                    .forks = parts.forks});
  const auto of_test = hand_to_test_program({argv, argv + argc});
  if (!of_test) return usage(of_test.error().message);
  if (const std::optional<int> exit_code = *of_test) return *exit_code;
  std::vector<std::string> arguments(argv + 1, argv + argc);
  ScenarioFlags flags;
  if (const auto taken = flags.take_command(arguments); !taken) return usage(taken.error().message);
  cli::Program app(program_name(), parts.about, parts.version);
  app.require_commands(1);
  std::string images;
  if (parts.digest_inputs != nullptr) add_images_flag(app, images);
  Policy& policy = flags.policy;
  add_known_flags(app, policy);
  app.share_flags_with_commands();

  RunCommand run_command;
  cli::Command run_app = app.add_command("run", "Run one scenario with one or more seeds");
  add_run_flags(run_app, flags, run_command);

  Command chosen;
  ReplayCommand replay_command{flags};
  cli::Command replay_app =
      app.add_command("replay", parts.replay_other ? "Replay a .repro file or a node's recording"
                                                   : "Replay a .repro file");
  replay_command.add_to(replay_app);

  add_shrink(app, chosen, flags);
  add_cause(app, chosen, flags);
  add_events(app, chosen, flags);
  add_gate(app, chosen, flags);
  add_show(app, chosen, flags);
  add_logs(app, chosen, flags);
  add_files(app, chosen, flags);
  add_bisect(app, chosen, policy);
  add_merge(app, chosen, policy);
  const cli::Command accept_app = add_accept(app, chosen, policy);
  for (const auto& add : parts.more_commands) add(app, chosen);
  if (parts.add_init != nullptr) parts.add_init(app, chosen, flags);
  add_list(app, chosen, parts.groups);
  const cli::Command worker_app = app.add_hidden_command("worker");
  app.group_commands(
      {{"to get started", {"init", "doctor", "list", "keys", "config", "refused"}},
       {"to find failures", {"run", "explore", "resemble"}},
       {"to understand a failure", {"replay", "shrink", "show", "logs", "files", "cause"}},
       {"for CI", {"gate", "merge", "accept"}},
       {"to find out why two runs differ", {"bisect", "events"}}});

  if (const auto exit_code = app.parse(arguments)) return *exit_code;
  for (const auto& each : policy.accepted) flags.command.accepted.push_back(each.test);
  const auto is_complete = flags.complete(/*keeps_secrets=*/arguments.front() == "init");
  if (!is_complete) return usage(is_complete.error().message);
  if (const auto usable = use_images(images); !usable) return usage(usable.error().message);
  remember_call(arguments, worker_app.is_chosen());
  if (worker_app.is_chosen()) return run_worker();
  const auto is_read = read_known_failures(policy, accept_app.is_chosen());
  if (!is_read) return usage(is_read.error().message);
  run_command.is_seed_given = !flag_as_given(arguments, "--seed").empty();
  if (replay_app.is_chosen() && parts.replay_other != nullptr) {
    const auto other = parts.replay_other(replay_command.what, replay_command.trace_file);
    if (other) return *other;
  }
  const Result<int> code = run_app.is_chosen()      ? run(run_command, flags)
                           : replay_app.is_chosen() ? replay(replay_command)
                                                    : chosen();
  return code ? *code : usage(code.error().message);
}

}  // namespace keelson::simulate
