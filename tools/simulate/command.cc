#include "tools/simulate/command.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "scenarios/stage/time_grammar.h"
#include "tools/files.h"
#include "tools/simulate/reports/summary.h"
#include "tools/simulate/runs/faults_flag.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/processors.h"

namespace keelson::simulate {

int usage(const std::string& what) {
  fmt::print(stderr, "{}: {}\n", program_name(), what);
  return static_cast<int>(ExitCode::usage);
}

std::function<void(const Outcome&)> as_end_of_run(std::function<int(const Outcome&)> finish) {
  return [finish = std::move(finish)](const Outcome& outcome) {
    const int exit_code = finish(outcome);
    std::fflush(stdout);
    if (this_program().forks) std::_Exit(exit_code);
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
    for (char& each : text) each = static_cast<char>(std::tolower(each & 0xff));
    TRY(const sim::Duration given, scenarios::parse_time_or_seconds(text));
    time = std::chrono::ceil<std::chrono::milliseconds>(given);
    if (time.count() >= least_ms) return {};
    return Error{ErrorCode::invalid_argument,
                 fmt::format("'{}' must be at least {}ms", text, least_ms)};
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

void add_explain_flag(cli::Command& command, std::optional<std::int64_t>& ms) {
  if (this_program().read_scenario == nullptr) return;
  const auto store = [&ms](const std::string& text) -> Result<void> {
    TRY(const sim::Duration given, scenarios::parse_time_or_seconds(text));
    ms = std::chrono::ceil<std::chrono::milliseconds>(given).count();
    return {};
  };
  command
      .add_parsed("--explain TIME", store,
                  "Processor time to find the causes of a command's failures")
      .by_default("1.5 times that of the seeds, and 30s for the first");
}

void add_faults_flag(cli::Command& command) {
  if (this_program().read_scenario == nullptr) return;
  scenarios::FaultSelection& selection = faults_of_flags();
  const auto add = [&](const char* flag, scenarios::FaultSelection::Names& names,
                       const char* help) {
    const auto store = [&selection, &names](const std::string& list) -> Result<void> {
      scenarios::FaultSelection::Names given = scenarios::names_in_list(list);
      if (given.empty() || list.find_first_of(".'+") != list.npos) {
        return Error{ErrorCode::invalid_argument, "'" + list + "' is not a list of faults"};
      }
      names.merge(given);
      selection.is_for_antithesis |= selection.only.erase("antithesis") > 0;
      return {};
    };
    return command.add_parsed(flag, store, help);
  };
  add("--faults LIST", selection.only,
      "Use only these faults, such as crash,aws_late; none; or antithesis")
      .by_default("those of the scenario");
  add("--with LIST", selection.with, "Add these faults").by_default("none");
  add("--without LIST", selection.without, "Leave out these faults").by_default("none");
}

void add_study_flags(cli::Command& command, StudyOptions& options) {
  command.add("run RUN", options.what, "A .repro file, or a scenario with --seed").required();
  command.add("--seed N", options.seed, "Seed with which the scenario fails").by_default("none");
  add_faults_flag(command);
  add_time(command, "--budget", options.budget, "Processor time for each worker");
  options.workers = std::min(options.workers, usable_processors());
  command.add("--jobs N", options.workers, "Number of worker processes")
      .range(1, 64)
      .by_default("2, or 1 on one core");
  command.add("--program FILE", options.program, "Build of this program that executes the runs")
      .by_default("this one");
}

}  // namespace keelson::simulate
