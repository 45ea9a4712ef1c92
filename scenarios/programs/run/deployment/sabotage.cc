// Tested by tests/scenarios/programs/test_controls.py.
#include "scenarios/programs/run/deployment/sabotage.h"

#include <algorithm>
#include <memory>

#include "core/runtime/scheduler.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/programs/description/variants.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/observer.h"

namespace keelson::programs {

namespace {

// Stops each thread of a service at its next system call, as a deadlock would. Its ports stay open
// and its machine runs on, so only a check that waits for a reply can tell.
class HangingService final : public packaged::Observer {
 public:
  HangingService(const Sabotage& sabotage, sim::Machine& machine)
      : sabotage_(sabotage), machine_(machine) {}

  void after_call(packaged::Caller& /*caller*/) override {
    while (sabotage_.has_struck()) machine_.scheduler().sleep_for(std::chrono::hours(1));
  }

 private:
  const Sabotage& sabotage_;
  sim::Machine& machine_;
};

}  // namespace

void Sabotage::prepare(sim::Machine& machine, packaged::Program& service) const {
  if (machine.name() != control_.machine || control_.omits_damage) return;
  service.observer = std::make_shared<HangingService>(*this, machine);
}

void Sabotage::after_setup() {
  if (control_.name == kLostData) copy_disks();
}

void Sabotage::before_storm() {
  if (control_.name != kRolledBackDisks) return;
  copy_disks();  // A harness can end the storm early.
  context_.world.at(context_.world.now() + system_.storm / 2, [this] { copy_disks(); });
}

// The copy has what a kill would leave, so a correct server can start from it.
void Sabotage::copy_disks() {
  for (const Supervisor& node : nodes_) {
    if (is_victim(node)) copies_[node.host().name] = node.machine().disk().visible_content();
  }
}

bool Sabotage::is_victim(const Supervisor& node) const {
  const std::string& only = control_.machine;
  return node.host().has_faults && (only.empty() || only == node.host().name) &&
         !std::ranges::all_of(node.statuses(), &Supervisor::Status::has_completed);
}

void Sabotage::note_write(sim::TrueTime asked_at) {
  if (!has_struck_ || asked_at < struck_at_) return;
  context_.report.count(scenarios::kWriteAfterControl);
  if (control_.name != kRefusedWrites) return;
  const sim::FaultLedger& ledger = context_.world.ledger();
  const bool has_met_error = row_of(scenarios::FaultKind::write_error).had_effect(ledger) ||
                             row_of(scenarios::FaultKind::sync_error).had_effect(ledger);
  context_.report.count(has_met_error ? scenarios::kIgnoredDiskError
                                      : scenarios::kWriteWithoutDisk);
}

void Sabotage::note_last_exit(sim::TrueTime at) {
  if (has_struck_ && at > struck_at_) context_.report.count(scenarios::kExitAfterControl);
}

void Sabotage::strike() {
  if (control_.name.empty() || context_.report.failed()) return;
  for (const Supervisor& node : nodes_) {
    if (!is_victim(node)) continue;
    sim::Machine& machine = node.machine();
    has_struck_ = true;
    struck_at_ = context_.world.now();
    context_.report.count(scenarios::kControlStruck);
    if (control_.name == kRefusedWrites && !control_.omits_damage) {
      constexpr std::uint32_t kAll = 1'000'000;
      machine.disk().set_conditions(
          {.write_error_per_million = kAll, .sync_error_per_million = kAll});
    } else if (copies_.contains(machine.name())) {
      scenarios::end_process(machine);
      if (!control_.omits_damage) machine.disk().fill(copies_.at(machine.name()));
      machine.restart();
    }
  }
}

}  // namespace keelson::programs
