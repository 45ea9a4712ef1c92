// Tested by tests/scenarios/programs/test_antithesis.py.
#include "tools/simulate/runs/faults_flag.h"

#include "scenarios/stage/scenario_name.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

// All commands share it, since a process runs only one.
std::string& faults_flag_value() {
  static std::string value;
  return value;
}

}  // namespace

void add_faults_flag(cli::Command& command) {
  if (this_program().read_scenario == nullptr) return;
  command.add("--faults SET", faults_flag_value(), "Keep only these faults of a scenario file")
      .one_of({"antithesis"})
      .by_default("all that the file allows");
}

bool has_faults_flag() {
  return !faults_flag_value().empty();
}

Result<std::string> with_faults_flag(const std::string& scenario) {
  if (!has_faults_flag()) return scenario;
  if (!is_scenario_file(scenario)) {
    return Error{ErrorCode::invalid_argument,
                 "--faults works only with a scenario file, and '" + scenario + "' is not one"};
  }
  return std::string(scenarios::file_of_scenario(scenario)).append(scenarios::kAntithesisSuffix);
}

}  // namespace keelson::simulate
