// The events that a storm leaves in the trace. Digests, reports and pages use their fields, so the
// sentences of fault_sentences.h can change freely.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/faults/fault_plan.h"
#include "sim/trace.h"

namespace keelson::sim {
class World;
}  // namespace keelson::sim

namespace keelson::scenarios {

// A fault begins.
struct FaultEvent {
  // Scenarios cause these two by hand, so the table of faults has no rows for them.
  static constexpr const char* kLostDisk = "lost_disk";
  static constexpr const char* kParted = "parted";

  std::string name;
  std::vector<std::string> machines = {};
  std::optional<Duration> amount = {};  // A delay, or the step of a clock.
  std::optional<Duration> length = {};
  std::optional<std::uint64_t> free_bytes = {};
  std::optional<std::string> path = {};  // How the struck file's path begins. Empty: any file.
  std::string action = {};               // The name of an operator's action.
  std::string site = {};                 // Where it was aimed: "after fsync /data/log".
  std::uint64_t visit = 0;               // Which visit of that site, from 1. 0: not counted.
  std::string request = {};              // The request to AWS that it struck.
  std::string remark = {};               // Words for people. Nothing depends on them.
  std::string aim = {};                  // A script would have these words: "after put_item #2".
  sim::TrueTime at = {};                 // record_fault() sets this.
};

// All faults are undone.
struct HealingEvent {};

// Nodes have their `names`, by position, or are n1, n2, ...
FaultEvent event_of(const FaultAction& action, const std::vector<std::string>& names);

void record_fault(sim::World& world, FaultEvent fault);
void record_healing(sim::World& world);

// Returns what a .repro file stores of a fault, such as "aimed_kill n1 after fsync /data/log". It
// has no times, because harmless edits of a program change them. This is a stored format.
std::string identity_of(const FaultEvent& fault);

}  // namespace keelson::scenarios
