#include "tools/simulate/command.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/files.h"
#include "tools/simulate/reports/summary.h"
#include "tools/simulate/runs/faults_flag.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

int usage(const std::string& what) {
  fmt::print(stderr, "{}: {}\n", program_name(), what);
  return static_cast<int>(ExitCode::usage);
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

cli::Option add_time(cli::Command& command, const std::string& flag, std::chrono::seconds& time,
                     const std::string& help, std::int64_t least) {
  const auto store = [&time](std::uint32_t seconds) { time = std::chrono::seconds(seconds); };
  return command.add_number(flag + " TIME", store, help + "; in seconds (90, 90s) or minutes (5m)")
      .units({{"s", 1}, {"m", 60}})
      .range(least, UINT32_MAX)
      .by_default(fmt::format("{}s", time.count()));
}

void add_limit(cli::Command& command, std::chrono::seconds& limit) {
  add_time(command, "--limit", limit,
           "Processor time after which a run fails; a single event may take at most 20s");
}

RunTimes times_within(std::chrono::seconds limit) {
  RunTimes times{.run_ms = std::chrono::milliseconds(limit).count()};
  times.event_ms = std::min(times.event_ms, times.run_ms);
  return times;
}

void add_study_flags(cli::Command& command, StudyOptions& options) {
  command.add("run RUN", options.what, "A .repro file, or a scenario with --seed").required();
  command.add("--seed N", options.seed, "Seed with which the scenario fails").by_default("none");
  add_faults_flag(command);
  add_time(command, "--budget", options.budget, "Processor time for each worker");
  command.add("--jobs N", options.workers, "Number of worker processes").range(1, 64);
  command.add("--program FILE", options.program, "Build of this program that executes the runs")
      .by_default("this one");
}

}  // namespace keelson::simulate
