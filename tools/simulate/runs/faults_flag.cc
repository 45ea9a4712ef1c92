// Tested by tests/scenarios/programs/test_antithesis.py.
#include "tools/simulate/runs/faults_flag.h"

#include "scenarios/stage/scenario_name.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

scenarios::FaultSelection& faults_of_flags() {
  static scenarios::FaultSelection selection;
  return selection;
}

bool has_faults_flag() {
  return !suffix_of(faults_of_flags()).empty();
}

Result<std::string> with_faults_flag(const std::string& scenario) {
  if (!has_faults_flag()) return scenario;
  if (!is_scenario_file(scenario)) {
    return Error{ErrorCode::invalid_argument,
                 "--faults, --with and --without cannot change the built-in '" + scenario + "'"};
  }
  return std::string(scenarios::file_of_scenario(scenario)) + suffix_of(faults_of_flags());
}

}  // namespace keelson::simulate
