// Tested by tests/tools/keelson_sim_test.py.
#include "tools/simulate/specs/catalogue.h"

#include <fmt/format.h>

#include <deque>
#include <filesystem>

#include "core/base/check.h"
#include "scenarios/stage/nearest_names.h"
#include "tools/simulate/specs/test_list.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

Result<scenarios::Scenario> make_scenario(const ScenarioSpec& spec) {
  if (spec.is_described()) return this_program().read_scenario(spec);
  if (spec.is_chosen_storm()) {
    if (this_program().storm.make != nullptr) return this_program().storm.make(spec.storm);
    return Error{ErrorCode::invalid_argument, program_name() + " has no storm over a cluster"};
  }
  if (const auto tests = tests_of_program(spec.program, spec.source); !tests) return tests.error();
  const auto refuse = [](scenarios::RunContext&) { misuse("a test runs only in its own program"); };
  return scenarios::Scenario{.name = "test", .promise = {}, .must_reach = {}, .run = refuse};
}

Error unknown_scenario(const std::string& name) {
  std::vector<std::string> names;
  for (const scenarios::Scenario& each : this_program().scenarios) names.emplace_back(each.name);
  const std::string question = scenarios::ask_if_meant(name, names);
  return {ErrorCode::invalid_argument,
          fmt::format("unknown scenario '{}'; see `{} list`{}{}", name, program_name(),
                      question.empty() ? "" : "; ", question)};
}

}  // namespace

Result<const scenarios::Scenario*> look_up_scenario(const ScenarioSpec& spec) {
  const bool is_elsewhere = !spec.program.empty() && !this_program().forks;
  if (!spec.is_described() && !spec.is_chosen_storm() && !is_elsewhere) {
    for (const scenarios::Scenario& scenario : this_program().scenarios) {
      if (scenario.name == spec.source) return &scenario;
    }
    return unknown_scenario(spec.source);
  }
  static std::deque<std::pair<ScenarioSpec, scenarios::Scenario>> read;  // Each is read once.
  for (const auto& [known, scenario] : read) {
    if (known == spec) return &scenario;
  }
  TRY(scenarios::Scenario scenario, make_scenario(spec));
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
