// Tested by tests/scenarios/programs/test_known_failures.py and test_tolerance.py.
#include "scenarios/programs/run/deployment/recording.h"

#include <algorithm>

#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/deployment/exits.h"
#include "sim/kernel/inspection.h"

namespace keelson::programs {

namespace {

// A program complains within a system call, so the kernel knows which program it is.
void observe_complaint(sim::World& world, const System& system, scenarios::Finding& finding) {
  const bool complains = finding.oracle == scenarios::promise::kAssertion ||
                         finding.oracle == scenarios::promise::kNeverPrinted;
  if (!complains || world.running() == nullptr) return;
  finding.signs = signs_in(finding.facts.reason);
  finding.note(scenarios::Sign::disk_error,
               is_recent(packaged::disk_error_of_caller(*world.running()), world.now(), system));
}

// Returns what the system's own keys allow, added to `policy`.
scenarios::Policy policy_of(const System& system, scenarios::Policy policy) {
  if (!system.search) policy.accepted.clear();  // The flag --accept names tests.
  std::ranges::copy(system.accepted, std::back_inserter(policy.accepted));
  policy.may_crash = system.may_crash;
  policy.allowed_crashes = system.allowed_crashes;
  policy.stops_at_disk_error = system.tolerates.stops_at_disk_error;
  return policy;
}

}  // namespace

void with_recorder(scenarios::RunContext& context, const System& system,
                   const std::function<void()>& run) {
  scenarios::Recorder& recorder = *system.recorder;
  recorder.begin(context, policy_of(system, recorder.policy_of_job),
                 [&](scenarios::Finding& each) { observe_complaint(context.world, system, each); });
  if (system.tolerates.power_losses == 1U) recorder.note(scenarios::Sign::one_power_loss);
  run();
  recorder.end();
}

scenarios::Rule record_finding(const System& system, scenarios::Finding finding) {
  return system.recorder->record(std::move(finding)).decision.rule;
}

bool is_recent(std::optional<sim::TrueTime> error_at, sim::TrueTime now, const System& system) {
  return error_at && now - *error_at <= 2 * system.longest_fault;
}

}  // namespace keelson::programs
