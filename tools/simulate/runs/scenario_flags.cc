// Tested by tests/tools/test_command.py.
#include "tools/simulate/runs/scenario_flags.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "core/base/check.h"
#include "scenarios/stage/secrets.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/specs/scenario_name.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

constexpr std::string_view kCommandTakers[] = {"run",  "replay", "shrink", "cause", "events",
                                               "show", "logs",   "files",  "gate",  "init"};
// This set of faults limits any scenario, so it is no part of a command.
constexpr const char* kFaultsOfAntithesis = "antithesis";

Result<void> check_variables(const CommandScenario& scenario) {
  for (const std::string& each : scenario.environment) {
    const std::size_t equals = each.find('=');
    if (equals == std::string::npos ? std::getenv(each.c_str()) != nullptr : equals > 0) continue;
    return Error{
        ErrorCode::invalid_argument,
        fmt::format("--env needs NAME=VALUE or a variable that is set, and not '{}'", each)};
  }
  return {};
}

// The scenario's name goes into reports and .repro files. Workers inherit the environment.
void move_secrets_to_environment(CommandScenario& scenario) {
  for (std::string& each : scenario.environment) {
    const std::size_t equals = each.find('=');
    if (equals == std::string::npos) continue;
    const std::string value = each.substr(equals + 1);
    if (!scenarios::looks_secret(each.substr(0, equals), value)) continue;
    each.resize(equals);
    CHECK(setenv(each.c_str(), value.c_str(), 1) == 0);
  }
}

// In `run -- my.toml` and `replay -- found.repro`, "--" only ends the flags.
bool names_a_run(const std::string& subcommand, const std::string& word) {
  const ScenarioSpec named = spec_named(word);
  if (named.is_described() || find_scenario(named) != nullptr) return true;
  const bool is_data = ::access(word.c_str(), R_OK) == 0 && ::access(word.c_str(), X_OK) != 0;
  return subcommand != "run" && subcommand != "gate" && subcommand != "init" && is_data;
}

scenarios::FaultSelection faults_of_flags() {
  const CommandScenario& flags = command_of_flags();
  const auto names_in = [](const std::vector<std::string>& lists) {
    return scenarios::names_in_list(fmt::to_string(fmt::join(lists, ",")));
  };
  scenarios::FaultSelection selection{names_in(flags.faults), names_in(flags.with),
                                      names_in(flags.without)};
  selection.is_for_antithesis = selection.only.erase(kFaultsOfAntithesis) > 0;
  if (flags.words.empty()) return selection;
  return {.is_for_antithesis = selection.is_for_antithesis};
}

}  // namespace

CommandScenario& command_of_flags() {
  static CommandScenario command;
  return command;
}

bool has_faults_flag() {
  return faults_of_flags() != scenarios::FaultSelection();
}

Result<void> take_command(std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  const auto subcommand = std::find_first_of(arguments.begin(), mark, std::begin(kCommandTakers),
                                             std::end(kCommandTakers));
  if (mark == arguments.end() || subcommand == mark || this_program().read_scenario == nullptr)
    return {};
  std::vector<std::string> words(mark + 1, arguments.end());
  if (words.empty()) return Error{ErrorCode::invalid_argument, "a command must follow \"--\""};
  if (words.size() == 1 && names_a_run(*subcommand, words.front())) return {};
  command_of_flags().words = std::move(words);
  std::rotate(arguments.begin(), subcommand,
              subcommand + 1);  // The command's flags may come before it.
  arguments.erase(mark, arguments.end());
  return {};
}

Result<void> complete_command(bool keeps_secrets) {
  CommandScenario& command = command_of_flags();
  if (command.has_aws && command.words.empty()) {
    return Error{ErrorCode::invalid_argument,
                 "--aws needs a command after \"--\"; in a scenario file, it is [aws]"};
  }
  TRY(check_variables(command));
  if (!keeps_secrets) move_secrets_to_environment(command);
  return {};
}

bool describes_scenario(const std::string& argument) {
  return argument.empty() ? !command_of_flags().words.empty() : spec_named(argument).is_described();
}

Result<ScenarioSpec> chosen_scenario(const std::string& argument) {
  if (!argument.empty() || command_of_flags().words.empty())
    return with_faults_flag(spec_named(argument));
  ScenarioSpec scenario{.kind = ScenarioSpec::Kind::command, .command = command_of_flags()};
  std::erase(scenario.command.faults, kFaultsOfAntithesis);
  return with_faults_flag(std::move(scenario));
}

Result<ScenarioSpec> with_faults_flag(ScenarioSpec scenario) {
  if (!has_faults_flag()) return scenario;
  if (!scenario.is_described()) {
    return Error{
        ErrorCode::invalid_argument,
        "--faults, --with and --without cannot change the built-in '" + scenario.source + "'"};
  }
  scenario.faults = faults_of_flags();
  return scenario;
}

}  // namespace keelson::simulate
