// Tested by tests/scenarios/programs/test_tolerance.py.
#include "scenarios/base/faults/fault_families.h"

#include <algorithm>

namespace keelson::scenarios {

std::span<const FaultFamily> fault_families() {
  // clang-format off
  static const std::vector<FaultFamily> kFamilies = {
      {"network faults", "network_faults", "false",
       {"partition", "isolate", "cut_sends", "cut_receives", "cut_one_way", "ring", "bridge",
        "swizzle", "hold_and_release", "clog", "reset_connections", "cut_clients", "bad_network",
        "aimed_reset"}},
      {"power losses", kPowerLosses, "0", {"crash", "crash_all", "crash_loop", "aimed_crash"}},
      {"kills", "kills", "false", {"kill", "aimed_kill"}},
      {"stalls", "stalls", "false",
       {"pause", "slow_machine", "slow_disk", "stuck_disk", "aimed_pause", "aimed_park"}},
      {"disk errors", kDiskErrors, "\"never\"",
       {"full_disk", "read_error", "write_error", "sync_error", "aimed_error"}},
      {"wrong clocks", "wrong_clocks", "false", {"step_wall_clock", "freeze_clock", "bad_clocks"}},
      {"clock jumps", "", "", {"clock_jump", "clock_jump_all", "clock_jump_at_boot"}},
      {"damage to stored data", "", "", {"rot", "misdirected_write", "wiped_disk"}},
  };
  // clang-format on
  return kFamilies;
}

const FaultFamily* family_of_fault(std::string_view fault) {
  for (const FaultFamily& family : fault_families()) {
    if (std::ranges::count(family.faults, fault) > 0) return &family;
  }
  return nullptr;
}

}  // namespace keelson::scenarios
