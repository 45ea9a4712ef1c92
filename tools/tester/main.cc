// keelson-sim: Keelson's own scenarios. docs/testing/keelson-sim.md is the manual.
#include "core/digest/openssl_configuration.h"
#include "scenarios/aws/promises/aws_promises.h"
#include "scenarios/aws/referee/aws_referee.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/simulate/command.h"
#include "tools/tester/built_in_storms.h"
#include "tools/tester/commands.h"
#include "tools/tester/packaged_debugger.h"
#include "tools/tester/replay_recording.h"
#include "tools/tester/scenario_files.h"

int main(int argc, char** argv) {
  keelson::use_openssl_without_configuration();  // A seed must give the same run on each machine.
  namespace simulate = keelson::simulate;
  simulate::ProgramParts parts = simulate::built_in_storms();
  parts.scenarios.push_back(keelson::scenarios::aws_promises());
  parts.scenarios.push_back(keelson::scenarios::aws_referee());
  parts.about = "Tests your programs under simulated faults";
  parts.more_commands = {simulate::add_explore, simulate::add_resemble};
  parts.replay_other = simulate::replay_recording;
#if defined(__x86_64__)
  parts.about += R"(

  keelson-sim run --seeds 100 -- COMMAND    Find a seed that makes a flaky test fail
  keelson-sim run --seeds 10 FILE           Run storms over a scenario file or a Compose file
)";
  parts.add_init = simulate::add_init;
  parts.more_commands.push_back(simulate::add_doctor);
  parts.more_commands.push_back(simulate::add_refused);
  parts.more_commands.push_back(simulate::add_config);
  parts.more_commands.push_back(simulate::add_keys);
  parts.read_scenario = simulate::read_scenario_file;
  parts.digest_inputs = simulate::digest_inputs_of_file;
  parts.debug_processes = simulate::debug_packaged_programs;
  parts.host_limits = simulate::missing_abilities;
#else
  parts.read_scenario = [](const simulate::ScenarioSpec& spec) {
    return keelson::Result<keelson::scenarios::Scenario>(keelson::Error{
        keelson::ErrorCode::unsupported, spec.name() + ": packaged programs run on x86-64 only"});
  };
#endif
  return simulate::run_program(argc, argv, std::move(parts));
}
