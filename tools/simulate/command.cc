#include "tools/simulate/command.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/base/text.h"
#include "scenarios/base/printed_text.h"
#include "scenarios/base/time_grammar.h"
#include "tools/common/files.h"
#include "tools/engine/reports/summary.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/processors.h"

namespace keelson::simulate {

namespace {

cli::Option add_list_of_faults(cli::Command& command, const char* declaration,
                               std::vector<std::string>& lists, const char* help) {
  const auto store = [&lists](const std::string& list) -> Result<void> {
    if (scenarios::names_in_list(list).empty() || list.find_first_of(".'+") != list.npos) {
      return bad_input("'" + list + "' is not a list of faults");
    }
    lists.push_back(scenarios::in_lower_case(list));
    return {};
  };
  return command.add_parsed(declaration, store, help);
}

// `target` is a text, or a list of them. A scenario file has `key` in the place of the flag.
template <typename Target>
cli::Option add_flag_of_command(cli::Command& command, const CommandScenario& flags,
                                const char* declaration, Target& target, const char* key,
                                const char* help) {
  const auto store = [&flags, &target, key](const std::string& value) -> Result<void> {
    if (flags.words.empty()) {
      return bad_input(
          fmt::format("it needs a command after \"--\"; in a scenario file, it is {}", key));
    }
    if (value.empty()) return bad_input("it needs a value");
    if constexpr (std::is_same_v<Target, std::string>) {
      if (!target.empty()) return bad_input("it is given twice");
      target = value;
    } else {
      target.push_back(value);
    }
    return {};
  };
  return command.add_parsed(declaration, store, help);
}

void add_lists_of_faults(cli::Command& command, CommandScenario& flags) {
  add_list_of_faults(command, "--faults LIST", flags.faults,
                     this_program().read_scenario != nullptr
                         ? "Use only these faults, such as crash,aws_late; none; or antithesis"
                         : "Use only these faults, such as crash,isolate; or none")
      .by_default("those of the scenario");
  add_list_of_faults(command, "--with LIST", flags.with, "Add these faults, or parts of `storm`")
      .by_default("none");
  add_list_of_faults(command, "--without LIST", flags.without,
                     "Leave out these faults, or parts of `storm`")
      .by_default("none");
}

// `take` gets each piece of a value between the `separators`.
cli::Option add_pieces(cli::Command& command, const char* declaration, const char* separators,
                       const std::function<void(const std::string&)>& take, const char* help) {
  const auto store = [=](std::string_view rest) -> Result<void> {
    Result<void> result = bad_input("it needs a value");
    while (!rest.empty()) {
      const std::string_view piece = rest.substr(0, rest.find_first_of(separators));
      rest.remove_prefix(std::min(piece.size() + 1, rest.size()));
      if (without_margins(piece).empty()) continue;
      take(std::string(without_margins(piece)));
      result = {};
    }
    return result;
  };
  return command.add_parsed(declaration, store, help);
}

void add_storm_flags(cli::Command& command, StormChoice& storm) {
  const auto into = [](std::string& text) {
    return [&text](const std::string& piece) { text = piece; };
  };
  const auto onto = [](std::vector<std::string>& list) {
    return [&list](const std::string& piece) { list.push_back(piece); };
  };
  const auto add_part = [&storm](const std::string& part) { storm.parts += "," + part; };
  add_pieces(command, "--voters N", "", into(storm.voters), "Give `storm` from 1 to 5 voters")
      .by_default("drawn");
  add_pieces(command, "--parts LIST", ",", add_part, "Give `storm` only these parts, or none")
      .by_default("drawn");
  add_pieces(command, "--script LINES", ";\n", onto(storm.script),
             "Give `storm` these faults, such as 'at 1s: isolate leader; 1s later: crash n2'")
      .by_default("random faults");
  add_pieces(command, "--length TIME", "", into(storm.length),
             "Simulated time of the faults of `storm`")
      .by_default("about 3s");
  add_pieces(command, "--set NAME=N", ",", onto(storm.settings),
             "Fix a setting of the nodes of `storm`, such as lease-ms=0")
      .by_default("drawn");
}

}  // namespace

int usage(const std::string& what) {
  fmt::print(stderr, "{}: {}\n", program_name(), what);
  return static_cast<int>(ExitCode::usage);
}

std::function<void(const Outcome&)> as_end_of_run(std::function<int(const Outcome&)> finish) {
  return [finish = std::move(finish)](const Outcome& outcome) {
    const int exit_code = finish(outcome);
    std::fflush(stdout);
    const std::optional<ForkedRuns>& forks = this_program().forks;
    if (!forks) return;
    forks->clean_up();
    std::_Exit(exit_code);
  };
}

Result<void> check_flags(std::initializer_list<std::pair<const char*, Result<void>>> checks) {
  for (const auto& [flag, checked] : checks) {
    if (checked) continue;
    return Error{checked.error().code, fmt::format("{}: {}", flag, checked.error().message)};
  }
  return {};
}

Result<std::unique_ptr<std::ostream>> open_trace(const std::string& path) {
  auto file = files::create(path == "-" ? "/dev/stdout" : path);
  if (!file) return Error{file.error().code, "--trace: " + file.error().message};
  return file;
}

cli::Option add_time(cli::Command& command, const std::string& flag,
                     std::chrono::milliseconds& time, const std::string& help,
                     std::int64_t least_ms) {
  const auto store = [&time, least_ms](std::string text) -> Result<void> {
    text = scenarios::in_lower_case(text);
    TRY(const sim::Duration given, scenarios::parse_time_or_seconds(text));
    time = std::chrono::ceil<std::chrono::milliseconds>(given);
    if (time.count() >= least_ms) return {};
    return bad_input(fmt::format("'{}' must be at least {}ms", text, least_ms));
  };
  return command.add_parsed(flag + " TIME", store, help + "; such as 90s, 5m or 1.5h")
      .by_default(fmt::format("{}s", time.count() / 1000));
}

void add_limit(cli::Command& command, std::chrono::milliseconds& limit) {
  add_time(command, "--limit", limit,
           "Processor time after which a run fails; a single event may take at most 20s", 10);
}

RunTimes times_within(std::chrono::milliseconds limit) {
  RunTimes times{.run_ms = limit.count()};
  times.event_ms = std::min(times.event_ms, times.run_ms);
  return times;
}

void add_coverage_flag(cli::Command& command, std::string& file) {
  command.add("--coverage FILE", file, "Write which lines of the programs ran, in lcov's format")
      .by_default("none");
}

void add_explain_flag(cli::Command& command, std::optional<std::int64_t>& ms) {
  if (this_program().read_scenario == nullptr) return;
  const auto store = [&ms](const std::string& text) -> Result<void> {
    TRY(const sim::Duration given, scenarios::parse_time_or_seconds(text));
    ms = std::chrono::ceil<std::chrono::milliseconds>(given).count();
    return {};
  };
  command.add_parsed("--explain TIME", store, "Processor time to find the causes of failures")
      .by_default("2/3 of that of the seeds, and 30s for the first");
}

void add_scenario_flags(cli::Command& command, ScenarioFlags& flags) {
  const bool has_commands = this_program().read_scenario != nullptr;
  if (has_commands) add_command_flags(command, flags.command);
  if (this_program().storm.make == nullptr) return;
  if (!has_commands) add_lists_of_faults(command, flags.command);
  add_storm_flags(command, flags.storm);
}

void add_command_flags(cli::Command& command, CommandScenario& flags) {
  add_lists_of_faults(command, flags);
  command.add_switch("--aws", flags.has_aws,
                     "Give a command a simulated S3, DynamoDB, SQS and SNS, with their faults");
  add_flag_of_command(command, flags, "--check LINE", flags.check, "'check' of [test]",
                      "Cut the power during a command; this shell line must then pass")
      .by_default("none");
  add_flag_of_command(command, flags, "--env NAME[=VALUE]", flags.environment, "'environment'",
                      "Set a variable of a command, or pass yours on")
      .by_default("those of toolchains");
  add_flag_of_command(command, flags, "--file-system NAME", flags.file_system,
                      "'file_system' of [storm]",
                      "Let a command lose what ext4 or any posix file system may lose")
      .by_default("ext4");
  add_flag_of_command(command, flags, "--folder DIR", flags.folder, "'folder' of [test]",
                      "Run a command there")
      .by_default("the current folder");
  add_flag_of_command(command, flags, "--timeout TIME", flags.timeout, "'timeout' of [test]",
                      "Fail a command after this much simulated time")
      .by_default("15m");
  command.set_footer(R"(
Without a file, put a command after "--". It runs in a private copy of the current folder, and must
exit with 0. The program's flags --accept TEST and --known FILE may stand here, too.
Example: keelson-sim run --seeds 100 -- python3 -m unittest)");
}

std::string help_of_scenario() {
  if (this_program().read_scenario != nullptr)
    return "A scenario file, a Compose file, a test program, a name from `list`, or -- COMMAND";
  return this_program().storm.read_file != nullptr
             ? "A file with [cluster], a test program, or a name from `list`"
             : "A test program, or a name from `list`";
}

void add_scenario_argument(cli::Command& command, ScenarioFlags& flags,
                           const std::string& declaration, std::string& target,
                           const std::string& help) {
  if (flags.command.words.empty()) command.add(declaration, target, help).required();
  add_scenario_flags(command, flags);
}

cli::Option add_jobs_flag(cli::Command& command, std::size_t& workers) {
  workers = default_workers();
  return command.add("--jobs N", workers, "Number of worker processes")
      .by_default("one per core, as far as memory allows");
}

void add_study_flags(cli::Command& command, ScenarioFlags& flags, StudyOptions& options) {
  add_scenario_argument(command, flags, "run RUN", options.what,
                        "A .repro file, or a scenario with --seed");
  command.add("--seed N", options.seed, "Seed with which the scenario fails").by_default("none");
  add_time(command, "--budget", options.budget, "Processor time for each worker");
  add_jobs_flag(command, options.workers).range(1, kWorkersMost);
  command.add("--program FILE", options.program, "Build of this program that executes the runs")
      .by_default("this one");
}

}  // namespace keelson::simulate
