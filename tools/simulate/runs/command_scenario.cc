// Tested by tests/tools/test_command.py.
#include "tools/simulate/runs/command_scenario.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <utility>

#include "core/base/check.h"
#include "scenarios/stage/scenario_name.h"
#include "scenarios/stage/secrets.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

using Arguments = std::vector<std::string>;

constexpr std::string_view kNamePrefix = "command";
constexpr std::string_view kCommandTakers[] = {"run",    "replay", "shrink", "cause",
                                               "bisect", "events", "show",   "logs",
                                               "files",  "gate",   "init",   "refused"};

// A flag has either one value, or may be repeated.
struct CommandFlag {
  std::string_view name;
  std::string CommandScenario::*value = nullptr;
  Arguments CommandScenario::*values = nullptr;
};
constexpr CommandFlag kCommandFlags[] = {{"--folder", &CommandScenario::folder},
                                         {"--env", nullptr, &CommandScenario::environment},
                                         {"--check", &CommandScenario::check},
                                         {"--timeout", &CommandScenario::timeout},
                                         {"--file-system", &CommandScenario::file_system},
                                         {"--faults", nullptr, &CommandScenario::faults},
                                         {"--with", nullptr, &CommandScenario::with},
                                         {"--without", nullptr, &CommandScenario::without},
                                         {"--accept", nullptr, &CommandScenario::accepted}};

Arguments arguments_of(const CommandScenario& scenario) {
  Arguments arguments;
  for (const CommandFlag& flag : kCommandFlags) {
    const Arguments values =
        flag.value != nullptr ? Arguments{scenario.*flag.value} : scenario.*flag.values;
    for (const std::string& value : values) {
      if (!value.empty()) arguments.insert(arguments.end(), {std::string(flag.name), value});
    }
  }
  if (scenario.has_aws) arguments.emplace_back("--aws");
  arguments.emplace_back("--");
  arguments.insert(arguments.end(), scenario.words.begin(), scenario.words.end());
  return arguments;
}

Result<void> set_flag(CommandScenario& scenario, const CommandFlag& flag, std::string value) {
  const auto refuse = [&](std::string_view why) {
    return Error{ErrorCode::invalid_argument, fmt::format("{} {}", flag.name, why)};
  };
  if (value.empty()) return refuse("needs a value");
  if (flag.values != nullptr) {
    (scenario.*flag.values).push_back(std::move(value));
    return {};
  }
  std::string& field = scenario.*flag.value;
  if (!field.empty()) return refuse("is given twice");
  field = std::move(value);
  return {};
}

// Moves the command and its flags out of `arguments`. REQUIRES: one of them is "--".
Result<CommandScenario> take_command(Arguments& arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  CommandScenario scenario{.words = Arguments(mark + 1, arguments.end())};
  if (scenario.words.empty()) {
    return Error{ErrorCode::invalid_argument, "a command must follow \"--\""};
  }
  Arguments others;
  for (auto next = arguments.begin(); next != mark;) {
    const std::string argument = *next++;
    const std::string flag = argument.substr(0, argument.find('='));
    const auto* const known = std::ranges::find(kCommandFlags, flag, &CommandFlag::name);
    if (argument == "--aws") {
      scenario.has_aws = true;
    } else if (known == std::end(kCommandFlags)) {
      others.push_back(argument);
    } else if (flag != argument) {
      TRY(set_flag(scenario, *known, argument.substr(flag.size() + 1)));
    } else {
      TRY(set_flag(scenario, *known, next == mark ? "" : *next++));
    }
  }
  // That set limits any scenario, so it is a flag of the subcommand (faults_flag.h).
  if (std::erase(scenario.faults, "antithesis") > 0) others.emplace_back("--faults=antithesis");
  arguments = std::move(others);
  return scenario;
}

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

// A name is one line, and never ends like the suffix of --faults.
std::string encode_argument(const std::string& argument) {
  const auto is_plain = [](unsigned char each) {
    return std::isalnum(each) != 0 || std::string_view("_-./=:,@%").find(each) != std::string::npos;
  };
  if (!argument.empty() && std::ranges::all_of(argument, is_plain)) return argument;
  std::string text = "'";
  for (const char each : argument) {
    if (each == '\\' || each == '\'' || each == '\n' || each == '\r') text += '\\';
    text += each == '\n' ? 'n' : each == '\r' ? 'r' : each;
  }
  return text + "'";
}

// REQUIRES: `text` begins with a blank.
Arguments decode_arguments(std::string_view text) {
  Arguments arguments;
  bool is_quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == ' ' && !is_quoted) {
      arguments.emplace_back();
    } else if (text[i] == '\'') {
      is_quoted = !is_quoted;
    } else if (text[i] == '\\' && i + 1 < text.size()) {
      const char escaped = text[++i];
      arguments.back() += escaped == 'n' ? '\n' : escaped == 'r' ? '\r' : escaped;
    } else {
      arguments.back() += text[i];
    }
  }
  return arguments;
}

// In `run -- my.toml` and `replay -- found.repro`, "--" only ends the flags.
bool names_a_run(const std::string& subcommand, const Arguments& words) {
  if (words.size() != 1) return false;
  const std::string& word = words.front();
  if (is_scenario_file(word) || find_scenario(word) != nullptr) return true;
  const bool is_data = access(word.c_str(), R_OK) == 0 && access(word.c_str(), X_OK) != 0;
  return subcommand != "run" && subcommand != "gate" && subcommand != "init" && is_data;
}

}  // namespace

std::string name_of(const CommandScenario& scenario) {
  std::string name(kNamePrefix);
  for (const std::string& each : arguments_of(scenario)) name += " " + encode_argument(each);
  return name;
}

std::optional<CommandScenario> command_in(std::string_view name) {
  name = scenarios::file_of_scenario(name);
  if (!name.starts_with(kNamePrefix)) return std::nullopt;
  name.remove_prefix(kNamePrefix.size());
  if (!name.starts_with(" --")) return std::nullopt;
  Arguments arguments = decode_arguments(name);
  if (std::ranges::count(arguments, "--") == 0) return std::nullopt;
  Result<CommandScenario> scenario = take_command(arguments);
  if (!scenario || !arguments.empty()) return std::nullopt;
  return *std::move(scenario);
}

std::string words_of_run(const std::string& scenario, std::uint64_t seed) {
  std::string line = fmt::format("--seed {}{}{}{}", seed, this_program().images_flag,
                                 this_program().known_flag, this_program().limit_flag);
  const std::optional<CommandScenario> command = command_in(scenario);
  if (!command || name_of(*command) != scenario) return shell_word(scenario) + " " + line;
  for (const std::string& each : arguments_of(*command)) {
    line += " " + (each.empty() ? "''" : shell_word(each));
  }
  return line;
}

Result<Arguments> with_command_as_scenario(Arguments arguments) {
  const auto mark = std::ranges::find(arguments, "--");
  const auto found = std::find_first_of(arguments.begin(), mark, std::begin(kCommandTakers),
                                        std::end(kCommandTakers));
  if (found == mark || this_program().read_scenario == nullptr) return arguments;
  const std::string subcommand = *found;
  if (mark == arguments.end()) {
    if (std::ranges::count(arguments, "--aws") > 0) {
      return Error{ErrorCode::invalid_argument,
                   "--aws needs a command after \"--\"; in a scenario file, it is [aws]"};
    }
    if (std::ranges::count(arguments, "--check") == 0) return arguments;
    return Error{
        ErrorCode::invalid_argument,
        "--check needs a command after \"--\"; in a scenario file, it is 'check' of [test]"};
  }
  if (names_a_run(subcommand, Arguments(mark + 1, arguments.end()))) return arguments;
  TRY(CommandScenario scenario, take_command(arguments));
  TRY(check_variables(scenario));
  if (subcommand != "init") move_secrets_to_environment(scenario);
  const auto place = std::ranges::find(arguments, subcommand);
  if (place == arguments.end()) {
    return Error{ErrorCode::invalid_argument, "a subcommand such as `run` must come first"};
  }
  arguments.insert(place + 1, (subcommand == "gate" ? "--scenario=" : "") + name_of(scenario));
  for (const std::string& test : scenario.accepted) arguments.push_back("--accept=" + test);
  return arguments;
}

}  // namespace keelson::simulate
