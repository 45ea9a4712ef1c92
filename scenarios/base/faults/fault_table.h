// The table of faults. A row says all that plans, scenario files, scripts and reports need to know
// about one fault. The faults of the simulated AWS have their own table, core/aws_faults/fault.h.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>

#include "scenarios/base/faults/fault_plan.h"
#include "sim/fault_ledger.h"

namespace keelson::scenarios {

class Nemesis;

struct FaultRow {
  // Who carries the fault out. A condition holds throughout a run, and an aimed fault waits for a
  // system call.
  enum class Agent : std::uint8_t { nemesis, condition, human, aimed };
  // How many machines the fault names. With none it strikes all of them.
  enum class Machines : std::uint8_t { none, one, two, many };
  enum Trait : std::uint16_t {
    instant = 1 << 0,       // It has no length.
    delays = 1 << 1,        // Its amount is a delay.
    jumps = 1 << 2,         // Its amount moves a clock, forwards or back.
    cuts_links = 1 << 3,    // It cuts the same links for all of its length.
    written_file = 1 << 4,  // It strikes one of FaultProfile::written_places.
    any_file = 1 << 5,      // It strikes one of FaultProfile::places.
    damages = 1 << 6,       // It damages durable data, so the fault budget limits it.
    fails_disk = 1 << 7,    // A disk returns errors or wrong data.
    on_clock = 1 << 8,      // It disturbs a clock.
    on_request = 1 << 9,    // A scenario file has it only if it names it.
    node_only = 1 << 10,    // It needs to know a file's layout, so scenario files lack it.
    antithesis = 1 << 11,   // A harness that was written for Antithesis expects it.
  };

  std::string_view name;
  // Begins a fault of the nemesis, and returns what ends it.
  std::function<void()> (*begin)(Nemesis& nemesis, const FaultAction& action) = nullptr;
  Agent agent = Agent::nemesis;
  Machines machines = Machines::one;
  std::size_t nodes_needed = 1;
  unsigned traits = 0;
  // The nemesis draws the amount from this range.
  Duration least = {};
  Duration most = {};
  // The fault has struck only if the ledger counts an effect of one of these kinds. A cut link that
  // nothing was sent over has tested nothing. A fault without any cannot miss.
  std::array<std::string_view, 5> effects = {};
  // The agent has the nemesis carry out this other fault.
  std::optional<FaultKind> carried_out_as = {};
  std::uint32_t FaultProfile::*share = nullptr;  // The share of runs that have this condition.
  int complexity = 12;                           // Properties shrink towards lower numbers.

  // True if it has any of these traits.
  bool has(unsigned wanted) const { return (traits & wanted) != 0; }
  bool had_effect(const sim::FaultLedger& ledger) const;
  // Returns how many machines a plan lists for it.
  std::size_t targets_among(std::size_t nodes) const;
};

// The faults of the nemesis come first, in the order of FaultKind.
std::span<const FaultRow> fault_table();
const FaultRow& row_of(FaultKind kind);
// Returns null if no fault has this name.
const FaultRow* find_fault(std::string_view name);
// REQUIRES: a fault has this name.
const FaultRow& fault_named(std::string_view name);

}  // namespace keelson::scenarios
