// Tested by tests/tools/keelson_sim_test.py.
#include "tools/simulate/specs/catalogue.h"

#include <fmt/format.h>

#include <deque>
#include <filesystem>

#include "tools/simulate/this_program.h"

namespace keelson::simulate {

Result<const scenarios::Scenario*> look_up_scenario(const ScenarioSpec& spec) {
  if (!spec.is_described()) {
    for (const scenarios::Scenario& scenario : this_program().scenarios) {
      if (scenario.name == spec.source) return &scenario;
    }
    return Error{ErrorCode::invalid_argument,
                 fmt::format("unknown scenario '{}'; see `{} list`", spec.source, program_name())};
  }
  static std::deque<std::pair<ScenarioSpec, scenarios::Scenario>> read;  // Each is read once.
  for (const auto& [known, scenario] : read) {
    if (known == spec) return &scenario;
  }
  TRY(scenarios::Scenario scenario, this_program().read_scenario(spec));
  return &read.emplace_back(spec, std::move(scenario)).second;
}

const scenarios::Scenario* find_scenario(const ScenarioSpec& spec) {
  const auto scenario = look_up_scenario(spec);
  return scenario ? *scenario : nullptr;
}

std::vector<ScenarioSpec> default_scenarios() {
  std::vector<ScenarioSpec> specs;
  for (const scenarios::Scenario& scenario : this_program().scenarios) {
    if (!scenario.fails_by_design) specs.push_back(built_in(std::string(scenario.name)));
  }
  return specs;
}

const scenarios::Deck* deck_of(const ScenarioSpec& spec) {
  const scenarios::Scenario* const scenario = find_scenario(spec);
  return scenario != nullptr && scenario->deck ? &scenario->deck() : nullptr;
}

std::string file_stem(const ScenarioSpec& spec, std::uint64_t seed) {
  // The simulator does not list files with such names, so they do not change the command's runs.
  if (spec.is_command()) return fmt::format("keelson-seed-{}", seed);
  return fmt::format(
      "{}-{}",
      spec.is_described() ? std::filesystem::path(spec.source).stem().string() : spec.source, seed);
}

}  // namespace keelson::simulate
