// Tested by tests/tools/simulate/scenario_name_test.cc.
#include "tools/engine/specs/scenario_name.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <optional>

#include "core/base/text.h"
#include "scenarios/base/fault_selection.h"
#include "tools/common/shell_word.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"

namespace keelson::simulate {

namespace {

using Arguments = std::vector<std::string>;

constexpr std::string_view kNamePrefix = "command";
constexpr std::string_view kBeforeSkipped = " +skip";

// A flag has either one value, or may be repeated.
template <typename Target>
struct FlagOfName {
  std::string& place_in(Target& target) const {
    return value != nullptr ? target.*value : (target.*values).emplace_back();
  }

  std::string_view name;
  std::string Target::*value = nullptr;
  Arguments Target::*values = nullptr;
};
using CommandFlag = FlagOfName<CommandScenario>;
using StormFlag = FlagOfName<StormChoice>;

constexpr StormFlag kStormFlags[] = {
    {"--voters", &StormChoice::voters},          {"--parts", &StormChoice::parts},
    {"--faults", &StormChoice::faults},          {"--with", &StormChoice::with},
    {"--without", &StormChoice::without},        {"--length", &StormChoice::length},
    {"--script", nullptr, &StormChoice::script}, {"--set", nullptr, &StormChoice::settings}};
constexpr CommandFlag kCommandFlags[] = {{"--folder", &CommandScenario::folder},
                                         {"--env", nullptr, &CommandScenario::environment},
                                         {"--check", &CommandScenario::check},
                                         {"--timeout", &CommandScenario::timeout},
                                         {"--file-system", &CommandScenario::file_system},
                                         {"--faults", nullptr, &CommandScenario::faults},
                                         {"--with", nullptr, &CommandScenario::with},
                                         {"--without", nullptr, &CommandScenario::without},
                                         {"--accept", nullptr, &CommandScenario::accepted}};

Arguments flags_of(const auto& scenario, const auto& flags) {
  Arguments arguments;
  for (const auto& flag : flags) {
    const Arguments values =
        flag.value != nullptr ? Arguments{scenario.*flag.value} : scenario.*flag.values;
    for (const std::string& value : values) {
      if (!value.empty()) arguments.insert(arguments.end(), {std::string(flag.name), value});
    }
  }
  return arguments;
}

Arguments arguments_of(const CommandScenario& scenario) {
  Arguments arguments = flags_of(scenario, kCommandFlags);
  if (scenario.has_aws) arguments.emplace_back("--aws");
  arguments.emplace_back("--");
  arguments.insert(arguments.end(), scenario.words.begin(), scenario.words.end());
  return arguments;
}

// A name is one line, and never ends like the suffix of --faults.
std::string encode_argument(const std::string& argument) {
  const auto is_plain = [](unsigned char each) {
    return std::isalnum(each) != 0 || std::string_view("_-./=:,@%").contains(each);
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
    flag->place_in(command) = word == *next ? *++next : next->substr(word.size() + 1);
  }
  return std::nullopt;
}

std::optional<StormChoice> storm_named(std::string_view name) {
  if (!name.starts_with(std::string(kStorm) + " --")) return std::nullopt;
  const Arguments arguments = decode_arguments(name.substr(name.find(' ')));
  StormChoice storm;
  for (std::size_t i = 0; i < arguments.size(); i += 2) {
    const auto* const flag = std::ranges::find(kStormFlags, arguments[i], &StormFlag::name);
    if (flag == std::end(kStormFlags) || i + 1 == arguments.size()) return std::nullopt;
    flag->place_in(storm) = arguments[i + 1];
  }
  return storm;
}

ScenarioSpec built_in_or_test(const std::string& name) {
  const std::size_t colon = colon_before_test(name);
  if (colon == 0 || colon == name.npos ||
      std::ranges::count(this_program().scenarios, name, &scenarios::Scenario::name) > 0)
    return built_in(name);
  return {.source = name.substr(colon + 1), .program = name.substr(0, colon)};
}

}  // namespace

bool ScenarioSpec::is_test() const {
  return !program.empty() || this_program().forks.has_value();
}

std::string ScenarioSpec::name() const {
  if (!program.empty()) return program + ":" + source;
  std::string text = is_command() ? std::string(kNamePrefix) : source;
  for (const std::string& each :
       is_command() ? arguments_of(command) : flags_of(storm, kStormFlags))
    text += " " + encode_argument(each);
  text += suffix_of(faults);
  if (!skipped.empty()) text += kBeforeSkipped;
  for (const std::string& each : skipped) text += " " + encode_argument(each);
  return text;
}

bool has_ending_of_file(const std::string& name) {
  const std::string lower = to_lower(name);
  return lower.ends_with(".toml") || lower.ends_with(".yaml") || lower.ends_with(".yml");
}

ScenarioSpec spec_named(std::string_view name) {
  if (auto storm = storm_named(name)) return {.source = kStorm, .storm = *std::move(storm)};
  if (this_program().read_scenario == nullptr) return built_in_or_test(std::string(name));
  for (std::size_t at = 0; (at = name.find(kBeforeSkipped, at + 1)) != name.npos;) {
    // The mark is a word of its own, unless it is inside the quotes of a command's argument.
    const std::size_t end = at + kBeforeSkipped.size();
    const std::string before = " " + std::string(name.substr(0, end));
    if (!name.substr(end).starts_with(' ') ||
        (name.starts_with(kNamePrefix) &&
         decode_arguments(before).back() != kBeforeSkipped.substr(1)))
      continue;
    ScenarioSpec spec = spec_named(name.substr(0, at));
    spec.skipped = decode_arguments(name.substr(end));
    return spec;
  }
  const std::string source(scenarios::file_of_scenario(name));
  const scenarios::FaultSelection faults = scenarios::selection_in(name);
  if (auto command = command_named(source)) {
    return {.kind = ScenarioSpec::Kind::command, .command = *std::move(command), .faults = faults};
  }
  if (has_ending_of_file(source))
    return {.kind = ScenarioSpec::Kind::file, .source = source, .faults = faults};
  return built_in_or_test(std::string(name));
}

std::string words_of_run(const ScenarioSpec& scenario, std::uint64_t seed) {
  std::string line = fmt::format("--seed {}{}{}{}", seed, this_program().images_flag,
                                 this_program().known_flag, this_program().limit_flag);
  if (scenario.is_chosen_storm()) {
    std::string words = kStorm;
    for (const std::string& each : flags_of(scenario.storm, kStormFlags))
      words += " " + shell_word(each);
    return words + " " + line;
  }
  if (!scenario.is_command() || scenario.faults != scenarios::FaultSelection() ||
      !scenario.skipped.empty())
    return shell_path(scenario.name()) + " " + line;
  for (const std::string& each : arguments_of(scenario.command)) {
    line += " " + (each.empty() ? "''" : shell_word(each));
  }
  return line;
}

}  // namespace keelson::simulate
