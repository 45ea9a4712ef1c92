// Tested by tests/scenarios/faults/fault_table_test.cc.
#include "scenarios/faults/fault_table.h"

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/faults/fault_effects.h"

namespace keelson::scenarios {

namespace {
namespace table {

using namespace std::chrono_literals;
using enum FaultRow::Agent;
using enum FaultRow::Machines;
using enum FaultRow::Trait;
using Do = FaultEffects;

constexpr decltype(FaultRow::effects) kCut = {"net.cut_one_way", "net.partition"};

// Seeds and .repro files know a fault by its position among those of its agent, so a new row goes
// after them. Damage needs three nodes, because one of two is no minority.
// clang-format off
constexpr FaultRow kRows[] = {
    {.name = "partition", .begin = Do::partition, .machines = many, .nodes_needed = 2,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 7},
    {.name = "isolate", .begin = Do::isolate, .nodes_needed = 2,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 5},
    {.name = "cut_sends", .begin = Do::cut_sends, .nodes_needed = 2,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 7},
    {.name = "cut_receives", .begin = Do::cut_receives, .nodes_needed = 2,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 7},
    {.name = "cut_one_way", .begin = Do::cut_one_way, .machines = two, .nodes_needed = 2,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 7},
    {.name = "ring", .begin = Do::ring, .machines = none, .nodes_needed = 4,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 10},
    {.name = "bridge", .begin = Do::bridge, .machines = many, .nodes_needed = 3,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 9},
    {.name = "swizzle", .begin = Do::swizzle, .machines = many, .nodes_needed = 2,
     .traits = antithesis, .effects = kCut, .complexity = 10},
    {.name = "hold_and_release", .begin = Do::hold_and_release, .machines = two, .nodes_needed = 2,
     .traits = antithesis, .effects = {"net.hold"}},
    {.name = "clog", .begin = Do::clog, .machines = two, .nodes_needed = 2,
     .traits = delays | antithesis, .least = 5ms, .most = 500ms, .effects = {"net.clog"},
     .complexity = 11},
    {.name = "reset_connections", .begin = Do::reset_connections, .nodes_needed = 2,
     .traits = instant, .effects = {"net.reset", "net.reset_one_side"}, .complexity = 8},
    {.name = "cut_clients", .begin = Do::cut_clients,
     .traits = cuts_links | antithesis, .effects = kCut, .complexity = 6},

    {.name = "crash", .begin = Do::crash, .effects = {"machine.crash"}, .complexity = 1},
    {.name = "crash_all", .begin = Do::crash_all, .machines = none, .effects = {"machine.crash"}},
    {.name = "kill", .begin = Do::kill, .effects = {"machine.kill"}, .complexity = 2},
    {.name = "stop", .begin = Do::stop, .complexity = 3},
    {.name = "crash_loop", .begin = Do::crash_loop,
     .traits = delays, .least = 200us, .most = 300ms, .effects = {"machine.crash"}},
    {.name = "pause", .begin = Do::pause,
     .traits = antithesis, .effects = {"machine.pause"}, .complexity = 4},
    {.name = "slow_machine", .begin = Do::slow_machine,
     .traits = delays | antithesis, .least = 1ms, .most = 60ms, .effects = {"machine.slow"}},

    {.name = "slow_disk", .begin = Do::slow_disk,
     .traits = delays, .least = 5ms, .most = 400ms, .effects = {"disk.slow"}},
    {.name = "stuck_disk", .begin = Do::stuck_disk, .effects = {"disk.stuck"}},
    {.name = "full_disk", .begin = Do::full_disk,
     .traits = fails_disk, .effects = {"disk.no_space"}, .complexity = 13},
    {.name = "read_error", .begin = Do::fail<sim::DiskOperation::read>,
     .traits = instant | written_file | fails_disk, .effects = {"disk.eio_read"}, .complexity = 13},
    {.name = "write_error", .begin = Do::fail<sim::DiskOperation::write>,
     .traits = instant | written_file | fails_disk, .effects = {"disk.eio_write"},
     .complexity = 13},
    {.name = "sync_error", .begin = Do::fail<sim::DiskOperation::sync>,
     .traits = instant | written_file | fails_disk, .effects = {"disk.eio_sync"}, .complexity = 13},
    {.name = "rot", .begin = Do::rot, .nodes_needed = 3,
     .traits = any_file | damages | fails_disk | on_request,
     .effects = {"disk.rot", "disk.zeroed_sector", "disk.unreadable_sector"}, .complexity = 13},
    {.name = "misdirected_write", .begin = Do::misdirected_write, .nodes_needed = 3,
     .traits = instant | written_file | damages | fails_disk | on_request,
     .effects = {"disk.misdirected_write", "disk.lost_write"}, .complexity = 13},
    {.name = "misplaced_block", .begin = Do::misplaced_block, .nodes_needed = 3,
     .traits = damages | fails_disk | node_only, .complexity = 13},
    {.name = "wiped_disk", .begin = Do::wiped_disk, .nodes_needed = 3,
     .traits = damages | fails_disk | on_request, .effects = {"disk.wiped"}, .complexity = 13},

    {.name = "step_wall_clock", .begin = Do::step_wall_clock,
     .traits = instant | jumps | on_clock, .least = 10ms, .most = 100s, .effects = {"clock.step"}},
    {.name = "freeze_clock", .begin = Do::freeze_clock,
     .traits = on_clock, .effects = {"clock.freeze"}},

    {.name = "bad_network", .agent = condition, .traits = antithesis,
     .effects = {"net.delay_tail", "net.loss", "net.segment", "net.refuse", "net.bandwidth"},
     .share = &FaultProfile::bad_network_per_thousand},
    {.name = "bad_disk", .agent = condition,
     .effects = {"disk.slow", "disk.lost_unsynced", "disk.torn_write"},
     .share = &FaultProfile::bad_disk_per_thousand},
    {.name = "bad_clocks", .agent = condition, .traits = on_clock,
     .effects = {"clock.drift", "clock.offset"}, .share = &FaultProfile::bad_clocks_per_thousand},
    {.name = "preemption", .agent = condition, .traits = antithesis, .effects = {"thread.preempt"}},

    {.name = "action", .agent = human, .traits = instant, .effects = {"operator.action"}},
    {.name = "upgrade", .agent = human, .carried_out_as = FaultKind::stop},
    {.name = "clock_jump", .agent = human,
     .traits = jumps | on_clock | on_request, .effects = {"clock.step"}},
    {.name = "clock_jump_all", .agent = human, .machines = none,
     .traits = instant | jumps | on_clock | on_request, .effects = {"clock.step"}},
    {.name = "clock_jump_at_boot", .agent = human,
     .traits = jumps | on_clock | on_request, .carried_out_as = FaultKind::stop},

    {.name = "aimed_park", .agent = aimed, .traits = on_request},
    {.name = "aimed_pause", .agent = aimed,
     .traits = on_request, .carried_out_as = FaultKind::pause},
    {.name = "aimed_kill", .agent = aimed,
     .traits = on_request, .carried_out_as = FaultKind::kill},
    {.name = "aimed_crash", .agent = aimed,
     .traits = on_request, .carried_out_as = FaultKind::crash},
    {.name = "aimed_error", .agent = aimed, .traits = instant | on_request},
    {.name = "aimed_reset", .agent = aimed, .traits = instant | on_request},
};
// clang-format on

static_assert(kRows[kFaultKinds - 1].agent == nemesis && kRows[kFaultKinds].agent != nemesis,
              "FaultKind names each row of the nemesis");

}  // namespace table
}  // namespace

bool FaultRow::had_effect(const sim::FaultLedger& ledger) const {
  return effects[0].empty() || std::ranges::any_of(effects, [&](std::string_view kind) {
           return ledger.counts().contains(kind) && ledger.counts().at(kind).effective > 0;
         });
}

std::size_t FaultRow::targets_among(std::size_t nodes) const {
  return machines == Machines::many ? nodes : static_cast<std::size_t>(machines);
}

std::span<const FaultRow> fault_table() {
  return table::kRows;
}

const FaultRow& row_of(FaultKind kind) {
  return table::kRows[static_cast<std::size_t>(kind)];
}

const FaultRow* find_fault(std::string_view name) {
  const FaultRow* const found = std::ranges::find(table::kRows, name, &FaultRow::name);
  return found == std::end(table::kRows) ? nullptr : found;
}

const FaultRow& fault_named(std::string_view name) {
  const FaultRow* const found = find_fault(name);
  CHECK(found != nullptr);
  return *found;
}

}  // namespace keelson::scenarios
