// Tested by tests/tools/test_command.py.
#include "tools/engine/runs/scenario_flags.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>

#include "core/base/check.h"
#include "scenarios/base/secrets/secrets.h"
#include "tools/common/files.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/scenario_name.h"
#include "tools/engine/this_program.h"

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
    return bad_input(
        fmt::format("--env needs NAME=VALUE or a variable that is set, and not '{}'", each));
  }
  return {};
}

// The scenario's name goes into reports and .repro files. Workers inherit the environment.
void move_secrets_to_environment(CommandScenario& scenario) {
  std::map<std::string, std::string> values;  // The last value of a name counts.
  for (std::string& each : scenario.environment) {
    const std::string name = each.substr(0, each.find('='));
    const std::string value =
        name == each ? std::getenv(name.c_str()) : each.substr(name.size() + 1);
    values[name] = value;
    const std::string holder = scenarios::kPrefixOfGivenVariable + name;
    if (name == each) {
      CHECK(unsetenv(holder.c_str()) == 0);
    } else if (scenarios::is_secret(name, value)) {
      CHECK(setenv(holder.c_str(), value.c_str(), 1) == 0);
      each = name;
    }
  }
  // The caller's shell may have put a value into the command, too.
  scenarios::Secrets secrets;
  std::error_code ignored;
  const std::string checkout = std::filesystem::current_path(ignored);
  for (const auto& [name, value] : values) {
    (void)secrets.take(name, values);
    // A path must still show that it is in the checkout, or it would not move to another one.
    if (checkout.contains(value)) secrets.reveal(value);
  }
  scenario.check = secrets.with_placeholders(scenario.check);
  for (std::string& word : scenario.words) word = secrets.with_placeholders(word);
  for (std::string& each : scenario.environment) {
    const std::size_t value = each.find('=') + 1;
    if (value > 0) each = each.substr(0, value) + secrets.with_placeholders(each.substr(value));
  }
}

// In `run -- my.toml` and `replay -- found.repro`, "--" only ends the flags.
bool names_a_run(const std::string& subcommand, const std::string& word) {
  const ScenarioSpec named = spec_named(word);
  if (named.is_described() || find_scenario(named) != nullptr) return true;
  const bool is_data = ::access(word.c_str(), R_OK) == 0 && ::access(word.c_str(), X_OK) != 0;
  return subcommand != "run" && subcommand != "gate" && subcommand != "init" && is_data;
}

// keelson-gate reads no other files, so it takes this one for a built-in name at first.
bool may_be_cluster_file(const ScenarioSpec& named) {
  return this_program().storm.read_file != nullptr && named.program.empty() &&
         has_ending_of_file(named.source);
}

scenarios::FaultSelection faults_of_flags(const CommandScenario& flags) {
  const auto names_in = [](const std::vector<std::string>& lists) {
    return scenarios::names_in_list(fmt::to_string(fmt::join(lists, ",")));
  };
  scenarios::FaultSelection selection{names_in(flags.faults), names_in(flags.with),
                                      names_in(flags.without)};
  selection.is_for_antithesis = selection.only.erase(kFaultsOfAntithesis) > 0;
  if (flags.words.empty()) return selection;
  return {.is_for_antithesis = selection.is_for_antithesis};
}

// Flags replace what a file says, but add to its `with`, `without` and settings.
StormChoice changed_by(StormChoice storm, const StormChoice& flags,
                       const scenarios::FaultSelection& lists) {
  using Names = scenarios::FaultSelection::Names;
  const auto merged = [](const std::string& list, const Names& added, const Names& removed) {
    Names names = scenarios::names_in_list(list);
    for (const std::string& name : removed) names.erase(name);
    names.insert(added.begin(), added.end());
    return fmt::to_string(fmt::join(names, ","));
  };
  if (!flags.voters.empty()) storm.voters = flags.voters;
  if (!flags.length.empty()) storm.length = flags.length;
  if (!flags.script.empty()) storm.script = flags.script;
  storm.parts = merged(flags.parts.empty() ? storm.parts : flags.parts, {}, {});
  storm.faults = merged(lists.only.empty() ? storm.faults : "", lists.only, {});
  storm.with = merged(storm.with, lists.with, lists.without);
  storm.without = merged(storm.without, lists.without, lists.with);
  for (const std::string& setting : flags.settings) {
    std::erase(storm.settings, setting);
    storm.settings.push_back(setting);
  }
  return storm;
}

}  // namespace

bool ScenarioFlags::has_faults() const {
  return faults_of_flags(command) != scenarios::FaultSelection();
}

Result<void> ScenarioFlags::take_command(std::vector<std::string>& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  const auto subcommand = std::find_first_of(arguments.begin(), mark, std::begin(kCommandTakers),
                                             std::end(kCommandTakers));
  if (mark == arguments.end() || subcommand == mark || this_program().read_scenario == nullptr)
    return {};
  std::vector<std::string> words(mark + 1, arguments.end());
  if (words.empty()) return bad_input("a command must follow \"--\"");
  if (words.size() == 1 && names_a_run(*subcommand, words.front())) return {};
  command.words = std::move(words);
  std::rotate(arguments.begin(), subcommand,
              subcommand + 1);  // The command's flags may come before it.
  arguments.erase(mark, arguments.end());
  return {};
}

Result<void> ScenarioFlags::complete(bool keeps_secrets) {
  if (command.has_aws && command.words.empty()) {
    return bad_input("--aws needs a command after \"--\"; in a scenario file, it is [aws]");
  }
  TRY(check_variables(command));
  if (!keeps_secrets) move_secrets_to_environment(command);
  return {};
}

bool ScenarioFlags::describes_scenario(const std::string& argument) const {
  if (argument.empty()) return !command.words.empty();
  const ScenarioSpec named = spec_named(argument);
  return named.is_described() || named.is_chosen_storm() || may_be_cluster_file(named);
}

Result<std::vector<ScenarioSpec>> ScenarioFlags::scenarios_of(const std::string& argument) const {
  ScenarioSpec named = spec_named(argument);
  if (argument.empty() && !command.words.empty()) {
    named = {.kind = ScenarioSpec::Kind::command, .command = command};
    std::erase(named.command.faults, kFaultsOfAntithesis);
  }
  if (may_be_cluster_file(named)) {
    TRY(const std::optional<StormChoice> read, this_program().storm.read_file(named.source));
    if (read) named = {.source = kStorm, .storm = changed_by(*read, {}, named.faults)};
  }
  TRY(const ScenarioSpec chosen, applied_to(named));
  if (!chosen.program.empty()) return tests_of_program(chosen.program, chosen.source);
  if (chosen == built_in(argument) && find_scenario(chosen) == nullptr &&
      files::check_executable(argument))
    return tests_of_program(argument, "*");
  return std::vector{chosen};
}

Result<ScenarioSpec> ScenarioFlags::one_scenario(const std::string& argument) const {
  TRY(const std::vector<ScenarioSpec> all, scenarios_of(argument));
  if (all.size() == 1) return all.front();
  return bad_input(fmt::format("'{}' has {} tests; name one, such as {}", argument, all.size(),
                               all.front().name()));
}

Result<ScenarioSpec> ScenarioFlags::applied_to(ScenarioSpec scenario) const {
  const scenarios::FaultSelection lists = faults_of_flags(command);
  if (scenario.source == kStorm && !scenario.is_described()) {
    if (lists.is_for_antithesis) return bad_input("--faults antithesis is only for Linux programs");
    scenario.storm = changed_by(scenario.storm, storm, lists);
    return scenario;
  }
  if (storm != StormChoice())
    return bad_input(
        "--voters, --parts, --script, --length and --set are for the scenario 'storm', or a file "
        "with [cluster]");
  if (!has_faults()) return scenario;
  if (!scenario.is_described())
    return bad_input("--faults, --with and --without cannot change '" + scenario.name() +
                     "'; they are for 'storm', a file or a command");
  scenario.faults = lists;
  return scenario;
}

}  // namespace keelson::simulate
