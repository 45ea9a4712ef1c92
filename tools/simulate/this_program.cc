#include "tools/simulate/this_program.h"

#include <fmt/format.h>
#include <strings.h>

#include <map>
#include <utility>

#include "scenarios/stage/scenario_name.h"
#include "tools/simulate/runs/command_scenario.h"

namespace keelson::simulate {

namespace {

// Ignores case: MY.TOML is a scenario file, too.
bool has_ending(std::string_view name, std::string_view ending) {
  return name.size() >= ending.size() &&
         strncasecmp(name.data() + name.size() - ending.size(), ending.data(), ending.size()) == 0;
}

ThisProgram& instance() {
  static ThisProgram program;
  return program;
}

}  // namespace

const ThisProgram& this_program() {
  return instance();
}

void set_this_program(ThisProgram program) {
  instance() = std::move(program);
}

std::string program_name() {
  const std::string& path = this_program().called_as;
  return path.substr(path.rfind('/') + 1);
}

Result<const scenarios::Scenario*> look_up_scenario(std::string_view name) {
  for (const scenarios::Scenario& scenario : this_program().scenarios) {
    if (scenario.name == name) return &scenario;
  }
  if (!is_scenario_file(name)) {
    return Error{ErrorCode::invalid_argument,
                 fmt::format("unknown scenario '{}'; see `{} list`", name, program_name())};
  }
  static std::map<std::string, scenarios::Scenario, std::less<>> read;  // By path; each once.
  auto known = read.find(name);
  if (known == read.end()) {
    TRY(scenarios::Scenario scenario, this_program().read_scenario(std::string(name)));
    known = read.emplace(name, std::move(scenario)).first;
  }
  return &known->second;
}

const scenarios::Scenario* find_scenario(std::string_view name) {
  const auto scenario = look_up_scenario(name);
  return scenario ? *scenario : nullptr;
}

bool is_scenario_file(std::string_view name) {
  const std::string_view file = scenarios::file_of_scenario(name);
  return this_program().read_scenario != nullptr &&
         (has_ending(file, ".toml") || has_ending(file, ".yaml") || has_ending(file, ".yml") ||
          command_in(name));
}

std::string file_stem(std::string_view scenario, std::uint64_t seed) {
  // The simulator does not list files with such names, so they do not change the command's runs.
  if (command_in(scenario)) return fmt::format("keelson-seed-{}", seed);
  if (is_scenario_file(scenario)) {
    scenario = scenarios::file_of_scenario(scenario);
    scenario = scenario.substr(0, scenario.rfind('.'));
    scenario.remove_prefix(scenario.rfind('/') + 1);  // 0 without one.
  }
  return fmt::format("{}-{}", scenario, seed);
}

}  // namespace keelson::simulate
