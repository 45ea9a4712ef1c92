// The subcommands of a program that runs scenarios, each in a file of its own.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <initializer_list>
#include <memory>
#include <optional>
#include <ostream>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/scenario.h"
#include "tools/common/command_line.h"
#include "tools/engine/crashes/watchdog.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/job.h"

namespace keelson::simulate {

// A command does what the user asked for. It returns the exit code, or an error for usage().
using Command = std::function<Result<int>()>;

// Each adds a subcommand that, if it is given, becomes the chosen one. `chosen` outlives the app.
// So do `flags` and `policy`, which are complete when the subcommand runs.
void add_shrink(cli::Command& app, Command& chosen, ScenarioFlags& flags);
void add_cause(cli::Command& app, Command& chosen, ScenarioFlags& flags);
void add_events(cli::Command& app, Command& chosen, ScenarioFlags& flags);
void add_bisect(cli::Command& app, Command& chosen, const Policy& policy);
void add_gate(cli::Command& app, Command& chosen, ScenarioFlags& shared);
void add_merge(cli::Command& app, Command& chosen, const Policy& policy);
cli::Command add_accept(cli::Command& app, Command& chosen, const Policy& policy);
void add_show(cli::Command& app, Command& chosen, ScenarioFlags& flags);
void add_logs(cli::Command& app, Command& chosen, ScenarioFlags& flags);
void add_files(cli::Command& app, Command& chosen, ScenarioFlags& flags);
// `list` shows each scenario in the first group that has a pattern for its name.
struct ScenarioGroup {
  std::string heading;
  std::vector<const char*> patterns;
};
void add_list(cli::Command& app, Command& chosen, const std::vector<ScenarioGroup>& groups);
// These are keelson-sim's own.
void add_explore(cli::Command& app, Command& chosen);
void add_resemble(cli::Command& app, Command& chosen);
void add_refused(cli::Command& app, Command& chosen);
void add_config(cli::Command& app, Command& chosen);

// What a program consists of beside the subcommands that all have.
struct ProgramParts {
  std::string about;    // The first line of its help.
  std::string version;  // What --version says.
  std::vector<scenarios::Scenario> scenarios;
  bool feels_conditions = false;  // See ThisProgram.
  std::vector<void (*)(cli::Command& app, Command& chosen)> more_commands = {};
  // Reads a scenario from a file; see ThisProgram.
  Result<scenarios::Scenario> (*read_scenario)(const ScenarioSpec& spec) = nullptr;
  // Replays a file of another kind than .repro and returns the exit code; nothing: it is none.
  std::optional<int> (*replay_other)(const std::string& file, const std::string& trace) = nullptr;
  MakeProcessDebugger debug_processes = nullptr;                     // See ThisProgram.
  InputDigests (*digest_inputs)(const ScenarioSpec& spec) = nullptr;  // See ThisProgram.
  std::optional<Claim> claim = {};                                   // See ThisProgram.
  std::string (*host_limits)() = nullptr;                            // See ThisProgram.
  std::optional<ForkedRuns> forks = {};                              // See ThisProgram.
  StormHooks storm = {};
  std::vector<ScenarioGroup> groups = {{"", {"*"}}};
  void (*add_init)(cli::Command& app, Command& chosen, ScenarioFlags& flags) = nullptr;
};

// Returns the exit code. program.h has a simpler one for other projects.
int run_program(int argc, char** argv, ProgramParts parts);

// Prints what is wrong, and returns the exit code for it.
int usage(const std::string& what);

// Makes a command's last step fit for run_seed(). Each run of a test ends its process, which then
// gets the exit code that `finish` returns.
std::function<void(const Outcome&)> as_end_of_run(std::function<int(const Outcome&)> finish);

// Returns the first failure among these checks, with its flag in front of the message.
Result<void> check_flags(std::initializer_list<std::pair<const char*, Result<void>>> checks);

// Opens the file of --trace, where "-" means the standard output.
Result<std::unique_ptr<std::ostream>> open_trace(const std::string& path);

// A flag that takes a time (scenarios/base/time_grammar.h), or a number of seconds.
cli::Option add_time(cli::Command& command, const std::string& flag,
                     std::chrono::milliseconds& time, const std::string& help,
                     std::int64_t least_ms = 1);
// How a command lets people bound a run: --limit.
void add_limit(cli::Command& command, std::chrono::milliseconds& limit);
RunTimes times_within(std::chrono::milliseconds limit);

// Declares --jobs, and sets its default.
cli::Option add_jobs_flag(cli::Command& command, std::size_t& workers);
inline constexpr int kWorkersMost = 1024;
// Declares --explain. `ms` stays empty unless the flag is given.
void add_explain_flag(cli::Command& command, std::optional<std::int64_t>& ms);
void add_coverage_flag(cli::Command& command, std::string& file);

// Declares the flags of scenario_flags.h.
void add_scenario_flags(cli::Command& command, ScenarioFlags& flags);
// Declares only those that a command after "--" has.
void add_command_flags(cli::Command& command, CommandScenario& flags);
// Declares those flags, and the argument that names a scenario or a run. A command after "--" takes
// its place, and `target` then stays empty.
void add_scenario_argument(cli::Command& command, ScenarioFlags& flags,
                           const std::string& declaration, std::string& target,
                           const std::string& help);

// What people say of a run that is run again many times: by `shrink` and by `cause`.
struct StudyOptions {
  std::string what;
  std::optional<std::uint64_t> seed = {};
  std::chrono::milliseconds budget{60'000};
  std::size_t workers = 1;
  std::string program = kThisProgram;
  bool json = false;
};
void add_study_flags(cli::Command& command, ScenarioFlags& flags, StudyOptions& options);

// Says what this program takes as a scenario.
std::string help_of_scenario();

}  // namespace keelson::simulate
