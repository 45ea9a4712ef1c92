// Tested by tests/tools/simulate/scenario_name_test.cc.
#include "tools/simulate/specs/scenario_name.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>

#include "scenarios/stage/printed_text.h"
#include "scenarios/stage/scenario_name.h"
#include "tools/common/shell_word.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

using Arguments = std::vector<std::string>;

constexpr std::string_view kNamePrefix = "command";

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

std::optional<CommandScenario> command_named(std::string_view name) {
  if (!name.starts_with(std::string(kNamePrefix) + " --")) return std::nullopt;
  const Arguments arguments = decode_arguments(name.substr(kNamePrefix.size()));
  CommandScenario command;
  for (auto next = arguments.begin(); arguments.end() - next >= 2; ++next) {
    const std::string word = next->substr(0, next->find('='));
    if (word == "--") {
      command.words.assign(next + 1, arguments.end());
      return command;
    }
    if (word == "--aws") {
      command.has_aws = true;
      continue;
    }
    const auto* const flag = std::ranges::find(kCommandFlags, word, &CommandFlag::name);
    if (flag == std::end(kCommandFlags)) break;
    std::string& value =
        flag->value != nullptr ? command.*flag->value : (command.*flag->values).emplace_back();
    value = word == *next ? *++next : next->substr(word.size() + 1);
  }
  return std::nullopt;
}

}  // namespace

std::string ScenarioSpec::name() const {
  if (!is_command()) return source + suffix_of(faults);
  std::string text(kNamePrefix);
  for (const std::string& each : arguments_of(command)) text += " " + encode_argument(each);
  return text + suffix_of(faults);
}

ScenarioSpec spec_named(std::string_view name) {
  if (this_program().read_scenario == nullptr) return built_in(std::string(name));
  const std::string source(scenarios::file_of_scenario(name));
  const scenarios::FaultSelection faults = scenarios::selection_in(name);
  if (auto command = command_named(source)) {
    return {.kind = ScenarioSpec::Kind::command, .command = *std::move(command), .faults = faults};
  }
  for (const char* const ending : {".toml", ".yaml", ".yml"}) {
    if (scenarios::in_lower_case(source).ends_with(ending))
      return {.kind = ScenarioSpec::Kind::file, .source = source, .faults = faults};
  }
  return built_in(std::string(name));
}

std::string words_of_run(const ScenarioSpec& scenario, std::uint64_t seed) {
  std::string line = fmt::format("--seed {}{}{}{}", seed, this_program().images_flag,
                                 this_program().known_flag, this_program().limit_flag);
  if (!scenario.is_command() || scenario.faults != scenarios::FaultSelection())
    return shell_word(scenario.name()) + " " + line;
  for (const std::string& each : arguments_of(scenario.command)) {
    line += " " + (each.empty() ? "''" : shell_word(each));
  }
  return line;
}

}  // namespace keelson::simulate
