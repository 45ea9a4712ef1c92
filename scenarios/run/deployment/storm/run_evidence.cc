// Tested by tests/tools/test_verdicts.py.
#include "scenarios/run/deployment/storm/run_evidence.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "sim/fault_ledger.h"

namespace keelson::programs {

namespace {

// A fault has struck only if the ledger has an effect of its mechanism. A cut link that nothing was
// sent over, or a failing disk that nothing was written to, has tested nothing.
struct Mechanism {
  std::string_view faults;        // Their names, each between blanks.
  std::string_view ledger_kinds;  // The same.
};
constexpr Mechanism kMechanisms[] = {
    {" partition isolate cut_sends cut_receives cut_one_way ring bridge swizzle cut_clients ",
     " net.cut_one_way net.partition "},
    {" hold_and_release ", " net.hold "},
    {" clog ", " net.clog "},
    {" reset_connections ", " net.reset net.reset_one_side "},
    {" crash crash_all crash_loop ", " machine.crash "},
    {" kill ", " machine.kill "},
    {" pause ", " machine.pause "},
    {" slow_machine ", " machine.slow "},
    {" slow_disk ", " disk.slow "},
    {" stuck_disk ", " disk.stuck "},
    {" full_disk ", " disk.no_space "},
    {" read_error ", " disk.eio_read "},
    {" write_error ", " disk.eio_write "},
    {" sync_error ", " disk.eio_sync "},
    {" rot ", " disk.rot disk.zeroed_sector disk.unreadable_sector "},
    {" misdirected_write ", " disk.misdirected_write disk.lost_write "},
    {" wiped_disk ", " disk.wiped "},
    {" step_wall_clock clock_jump clock_jump_all ", " clock.step "},
    {" freeze_clock ", " clock.freeze "},
    {" action ", " operator.action "},
    {" preemption ", " thread.preempt "},
    {" bad_network ", " net.delay_tail net.loss net.segment net.refuse net.bandwidth "},
    {" bad_disk ", " disk.slow disk.lost_unsynced disk.torn_write "},
    {" bad_clocks ", " clock.drift clock.offset "}};

// These last for a whole run, and count once.
constexpr std::string_view kConditions = " bad_network bad_disk bad_clocks preemption ";

// The first of each pair has the nemesis carry out the second.
constexpr std::pair<const char*, const char*> kCarriedOutAs[] = {{"aimed_crash", "crash"},
                                                                 {"aimed_kill", "kill"},
                                                                 {"aimed_pause", "pause"},
                                                                 {"upgrade", "stop"},
                                                                 {"clock_jump_at_boot", "stop"}};

// The built-in workloads count what they check.
constexpr std::pair<std::string_view, std::string_view> kPromisesOfCounts[] = {
    {"operations judged", "linearizable"},
    {"operations checked", "history"},
    {"operations of workloads", "history"},
    {"watch events checked", "revisions"}};

bool is_among(std::string_view name, std::string_view names) {
  return names.find(scenarios::concat({" ", name, " "})) != std::string_view::npos;
}

bool had_effect(const std::string& fault, const sim::FaultLedger& ledger) {
  for (const Mechanism& mechanism : kMechanisms) {
    if (!is_among(fault, mechanism.faults)) continue;
    return std::ranges::any_of(ledger.counts(), [&](const auto& entry) {
      return entry.second.effective > 0 && is_among(entry.first, mechanism.ledger_kinds);
    });
  }
  return true;  // A stop or an aimed fault cannot miss.
}

}  // namespace

void complete_evidence(scenarios::RunContext& context, const System& system,
                       scenarios::Evidence::Counts tried) {
  scenarios::Report& report = context.report;
  scenarios::Evidence& evidence = report.evidence();
  evidence.is_counted = true;
  for (const auto& [fault, means] : kCarriedOutAs) {
    tried[means] -= std::min(tried[means], tried[fault]);
  }
  for (const std::string& fault : system.faults) {
    if (!system.has_fault(fault)) continue;
    const std::uint64_t count = is_among(fault, kConditions) ? 1 : tried[fault];
    evidence.faults[fault] = had_effect(fault, context.world.ledger()) ? count : 0;
  }
  for (const std::string& fault : system.occasional_faults) {
    if (tried[fault] > 0) evidence.faults[fault] = tried[fault];
  }
  if (!system.may_crash) report.checked("program");
  if (!system.never_printed.empty()) report.checked("never printed");
  for (const auto& [count, promise] : kPromisesOfCounts) {
    if (report.counts().contains(count)) report.checked(promise);
  }
}

}  // namespace keelson::programs
