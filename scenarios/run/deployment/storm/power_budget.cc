// Tested by tests/scenarios/programs/test_tolerance.py.
#include "scenarios/run/deployment/storm/power_budget.h"

namespace keelson::programs {

namespace {

bool cuts_power(scenarios::FaultKind kind) {
  using enum scenarios::FaultKind;
  return kind == crash || kind == crash_all || kind == crash_loop || kind == rot;
}

}  // namespace

bool PowerBudget::allows(const scenarios::FaultAction& action) {
  const std::optional<std::size_t> most = system_.tolerates.power_losses;
  if (!most || !system_.control.empty()) return true;  // Calibration judges nothing.
  if (faults_under_way_ == 0 && world_.now() >= calm_since_ + system_.longest_fault) weak_.clear();
  if (!cuts_power(action.kind)) return true;
  return action.kind != scenarios::FaultKind::crash_all &&
         (weak_.contains(action.targets[0]) || weak_.size() < *most);
}

void PowerBudget::note_begin(const scenarios::FaultAction& action) {
  ++faults_under_way_;
  if (cuts_power(action.kind) && !action.targets.empty()) weak_.insert(action.targets[0]);
}

void PowerBudget::note_end() {
  if (faults_under_way_ > 0) --faults_under_way_;
  calm_since_ = world_.now();
}

void PowerBudget::note_healing() {
  faults_under_way_ = 0;
  calm_since_ = world_.now();
}

}  // namespace keelson::programs
