// The flags of `keelson-sim gate` and `keelson-sim merge`.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <sstream>

#include "tools/common/files.h"
#include "tools/engine/reports/coverage_report.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/test_worker.h"
#include "tools/engine/workers/time_limit.h"
#include "tools/simulate/command.h"
#include "tools/simulate/gate/gate.h"
#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/gate/gate_text.h"
#include "tools/simulate/gate/merging.h"

namespace keelson::simulate {

namespace {

constexpr const char* kVerboseHelp = "Also print each scenario, fault, path and failing seed";

struct GateFlags {
  GateOptions options;
  std::chrono::milliseconds time{0};
  std::string shard;
  std::vector<std::string> arguments;
  std::vector<std::string> scenarios;
  std::chrono::milliseconds shrink{20'000};
  std::chrono::milliseconds limit{600'000};
  std::chrono::milliseconds search{-1};  // It is negative unless it is given.
};

// It also makes the path canonical.
Result<void> check_before(GateOptions& options) {
  namespace fs = std::filesystem;
  if (options.before.empty()) return {};
  const auto refuse = [given = options.before](const char* why) {
    return bad_input(fmt::format("'{}' {}", given, why));
  };
  std::error_code error;
  options.before = fs::canonical(options.before, error);
  if (error) return refuse("does not exist");
  if (fs::equivalent(options.before, ".", error) ||
      fs::equivalent(options.before, kThisProgram, error))
    return refuse("is the present build, and would excuse every failure");
  for (const ScenarioSpec& each : options.scenarios) {
    if (each.is_test() &&
        fs::equivalent(program_in_build(options.before, each.program), each.program, error))
      return refuse("leads to the present test program, and would excuse every failure");
  }
  const auto tests = std::ranges::count_if(options.scenarios, &ScenarioSpec::is_test);
  const auto described = std::ranges::count_if(options.scenarios, &ScenarioSpec::is_described);
  if (!fs::is_directory(options.before, error)) {
    if (described == 0) return files::check_executable(options.before);
    return refuse("is no folder; name a checkout of the code before the change");
  }
  if (described + tests > 0 && described + tests == std::ssize(options.scenarios)) return {};
  return refuse("is a folder; built-in scenarios need the earlier build of this program");
}

Result<std::vector<ScenarioSpec>> named_scenarios(std::vector<std::string> arguments,
                                                  const ScenarioFlags& flags) {
  if (!flags.command.words.empty()) arguments.emplace(arguments.begin());
  if (arguments.empty() && (flags.has_faults() || flags.storm != StormChoice()))
    return bad_input("a flag such as --faults needs --scenario, as in --scenario storm");
  std::vector<ScenarioSpec> all;
  for (const std::string& argument : arguments) {
    TRY(const std::vector<ScenarioSpec> chosen, flags.scenarios_of(argument));
    if (const auto scenario = look_up_scenario(chosen.front()); !scenario) return scenario.error();
    all.insert(all.end(), chosen.begin(), chosen.end());
  }
  return all;
}

Result<int> gate(GateFlags flags, const ScenarioFlags& shared) {
  GateOptions& options = flags.options;
  options.policy = shared.policy;
  options.policy.has_earlier_build = !options.before.empty();
  const std::int64_t usual_ms = options.seeds == 0 ? 60'000 : kNoTimeLimit;
  const TimeLimit limit(flags.time.count() > 0 ? flags.time.count() : usual_ms);
  options.shrink_ms = flags.shrink.count();
  if (flags.search.count() >= 0) options.search_ms = flags.search.count();
  options.times = times_within(flags.limit);
  if (!flags.shard.empty()) {
    char slash = 0;
    std::istringstream in(flags.shard);
    if (!(in >> options.shard >> slash >> options.shards) || slash != '/' ||
        options.shard >= options.shards) {
      return usage("--shard: '" + flags.shard + "' is not I/N with I < N");
    }
  }
  flags.scenarios.insert(flags.scenarios.begin(), flags.arguments.begin(), flags.arguments.end());
  TRY(options.scenarios, named_scenarios(flags.scenarios, shared));
  if (options.out_directory.empty()) return usage("--out: the name of the directory is empty");
  TRY(check_flags({{"--before", check_before(options)},
                   {"--out", files::prepare_directory(options.out_directory)},
                   {"--junit", files::check_writable(options.junit_file)},
                   {"--shares", files::check_writable(options.shares_file)},
                   {"--coverage", check_can_cover(options.coverage_file, options.scenarios)}}));
  catch_stop_signals();
  return exit_code_unless_stopped(run_gate(options));
}

struct MergeFlags {
  std::vector<std::string> files;
  std::string base;
  std::string junit_file;
  std::string coverage_file;
  bool json = false;
  bool verbose = false;
};

Result<int> merge(const MergeFlags& flags, const Policy& policy) {
  TRY(const GateReport whole, merge_reports(flags.files, policy, flags.base));
  const auto has_lines = [](const Summary& each) { return each.line_coverage.has_value(); };
  if (!flags.coverage_file.empty() && std::ranges::none_of(whole.scenarios, has_lines)) {
    return usage("--coverage: no shard has recorded any; give that flag to each gate too");
  }
  TRY(check_flags({{"--coverage", write_lcov(flags.coverage_file, whole.scenarios)}}));
  if (!flags.junit_file.empty()) {
    TRY(check_flags({{"--junit", files::write(flags.junit_file, to_junit(whole))}}));
  }
  fmt::print("{}", flags.json ? to_json(whole) + "\n" : to_text(whole, flags.verbose));
  return static_cast<int>(exit_code(whole));
}

}  // namespace

void add_gate(cli::Command& app, Command& chosen, ScenarioFlags& shared) {
  const auto flags = std::make_shared<GateFlags>();
  GateOptions& options = flags->options;
  options.base = "keelson";
  cli::Command command = app.add_command("gate", "Run stored failures and new seeds, for CI");
  command.add("scenarios SCENARIO", flags->arguments, help_of_scenario()).by_default("all");
  add_time(command, "--time", flags->time, "End within this much real time")
      .by_default("60s without --seeds");
  command.add("--seeds N", options.seeds, "Number of seeds to run in each shard")
      .by_default("as many as fit in --time");
  command.add("--scenario NAME", flags->scenarios, "The same as an argument; may be repeated")
      .by_default("all");
  command.add("--base TEXT", options.base, "New seeds are derived from this, such as a commit id");
  command
      .add("--before DIR", options.before,
           "A built checkout of the code before the change; failures that it has too are not red")
      .by_default("none");
  command.add("--shard I/N", flags->shard, "Run every Nth seed, starting at index I")
      .by_default("0/1");
  add_jobs_flag(command, options.workers).range(1, kWorkersMost);
  command.add("--regressions DIR", options.regressions, "Directory of stored failures")
      .by_default(options.regressions + ", if it exists");
  command
      .add("--shares FILE", options.shares_file,
           "Keep past results in this file, and give more time to scenarios that found failures")
      .by_default("none");
  add_time(command, "--shrink", flags->shrink,
           "Processor time of each worker for shrinking a failure, or 0 not to shrink", 0);
  add_time(command, "--search", flags->search,
           "Processor time to search for each stored failure that passes, or 0 not to search. With "
           "--before, an undecided failure gets as much, or at least 100 runs",
           0)
      .by_default(this_program().claim
                      ? "2m for your own files, and none for those of the built-in scenarios"
                      : "2m, or at most 1s for a built-in scenario's file without a rate");
  add_explain_flag(command, options.explain_ms);
  command
      .add("--twice PERCENT", options.percent_run_twice,
           "Share of the passing seeds that run twice, to check determinism")
      .range(0, 100);
  add_limit(command, flags->limit);
  add_scenario_flags(command, shared);
  if (this_program().read_scenario != nullptr) {
    add_coverage_flag(command, options.coverage_file);
    command.add_switch("--no-controls", options.skips_controls, "Do not look for blind spots");
  }
  command.add("--junit FILE", options.junit_file, "Write a JUnit XML report").by_default("none");
  command.add("--out DIR", options.out_directory, "Directory for failures and the report so far");
  command.add_switch("--verbose", options.verbose, kVerboseHelp);
  command.add_switch("--json", options.json, "Print the result as one JSON object");
  command.on_chosen([&chosen, &shared, command, flags] {
    for (const cli::Flag& flag : command.flags()) {
      if (flag.name == "--regressions" && flag.value) flags->options.are_regressions_named = true;
    }
    chosen = [&shared, flags] { return gate(*flags, shared); };
  });
}

void add_merge(cli::Command& app, Command& chosen, const Policy& policy) {
  const auto flags = std::make_shared<MergeFlags>();
  cli::Command command = app.add_command("merge", "Combine the reports of a gate's shards");
  command.add("files PATH", flags->files, "The shards' --out folders, or their outputs of --json")
      .required();
  command
      .add("--base TEXT", flags->base, "Count only the reports of this base, such as a commit id")
      .by_default("any");
  command.add("--junit FILE", flags->junit_file, "Write a JUnit XML report").by_default("none");
  add_coverage_flag(command, flags->coverage_file);
  command.add_switch("--verbose", flags->verbose, kVerboseHelp);
  command.add_switch("--json", flags->json, "Print the result as one JSON object");
  command.on_chosen([&, flags] { chosen = [&, flags] { return merge(*flags, policy); }; });
}

}  // namespace keelson::simulate
