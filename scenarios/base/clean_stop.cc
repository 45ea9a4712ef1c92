// Tested by tests/tools/test_user_files.py.
#include "scenarios/base/clean_stop.h"

#include <algorithm>
#include <chrono>

#include "sim/machine.h"

namespace keelson::scenarios {

bool CleanStop::is_wanted(const RunContext& context) {
  return dynamic_cast<const CleanStop*>(context.watcher) != nullptr;
}

void CleanStop::stop(sim::World& world, const std::vector<sim::Machine*>& machines) {
  for (sim::Machine* const machine : machines) {
    machine->set_on_ended({});  // The nemesis would start it again.
    if (machine->is_running()) machine->request_stop();
  }
  const auto have_stopped = [&] {
    return std::ranges::none_of(machines, &sim::Machine::is_running);
  };
  (void)world.run_until(have_stopped, world.now() + std::chrono::seconds(30));
}

}  // namespace keelson::scenarios
