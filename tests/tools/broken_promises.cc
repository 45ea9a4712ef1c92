// Each scenario breaks the promise of its name when its machine starts again after a kill. The
// pauses are harmless. test_needed_faults.py reads the reports.
#undef NDEBUG
#include <cassert>
#include <cstdlib>
#include <ctime>

#include "core/runtime/env.h"
#include "scenarios/base/faults/nemesis.h"
#include "sim/tripwire/tripwire.h"
#include "tools/simulate/program.h"

namespace keelson::scenarios {
namespace {

using namespace std::chrono_literals;

Scenario breaking(const char* promise, void (*on_restart)(RunContext& context)) {
  const auto run = [on_restart](RunContext& context) {
    sim::Machine& machine = context.world.add_machine("n1");
    machine.start([&](Env& env) {
      if (machine.incarnation() > 1) on_restart(context);
      while (true) env.scheduler.sleep_for(100ms);
    });
    const FaultProfile profile =
        FaultProfile().none().set(FaultKind::kill, 1000).set(FaultKind::pause, 1000);
    Nemesis nemesis(context.world, {.nodes = {&machine}},
                    draw_fault_plan_in_time(context.choices, 1, 10s, profile));
    nemesis.start();
    if (!context.run_for(20s)) return;
    context.demand("first life", "n1 did not return to its first life", 1s,
                   [&] { return machine.incarnation() == 1; });
  };
  return {.name = promise, .promise = "n1 survives a restart.", .must_reach = {}, .run = run};
}

void spin(RunContext& /*context*/) {
  for (const volatile bool goes_on = true; goes_on;) {
  }
}

void end_worker(RunContext& /*context*/) {
  const sim::TripwireLifted lifted;
  std::_Exit(1);
}

std::vector<Scenario> broken_promises() {
  return {breaking("assert", [](RunContext& context) { assert(context.report.failed()); }),
          breaking("crash", [](RunContext&) { __builtin_trap(); }),
          breaking("tripwire", [](RunContext&) { (void)std::time(nullptr); }),
          breaking("stuck", spin),
          breaking("liveness", [](RunContext&) {}),
          breaking("limits", [](RunContext& context) { context.limits.events = 0; }),
          breaking("process", end_worker)};
}

}  // namespace
}  // namespace keelson::scenarios

int main(int argc, char** argv) {
  return keelson::simulate::run_program(argc, argv, keelson::scenarios::broken_promises());
}
