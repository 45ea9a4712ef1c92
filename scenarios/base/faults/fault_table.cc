// Tested by tests/scenarios/faults/fault_table_test.cc.
#include "scenarios/base/faults/fault_table.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "core/base/check.h"
#include "scenarios/base/faults/nemesis.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

using namespace std::chrono_literals;

// FaultEffects: one function for each fault of the nemesis. It begins the fault, and returns what
// ends it, or null.
class FaultEffects {
 public:
  using End = Nemesis::End;

  // --- links ---

  static End partition(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.cut_where([&](std::size_t from, std::size_t to) {
      return (rank(action, from) < action.others) != (rank(action, to) < action.others);
    });
  }

  static End isolate(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.cut_where([&](std::size_t from, std::size_t to) {
      return from == action.targets[0] || to == action.targets[0];
    });
  }

  static End cut_sends(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.cut_where(
        [&](std::size_t from, std::size_t) { return from == action.targets[0]; });
  }

  static End cut_receives(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.cut_where([&](std::size_t, std::size_t to) { return to == action.targets[0]; });
  }

  static End cut_one_way(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.cut_where([&](std::size_t from, std::size_t to) {
      return from == action.targets[0] && to == action.targets[1];
    });
  }

  static End ring(Nemesis& nemesis, const FaultAction& /*action*/) {
    return nemesis.cut_where([count = nemesis.states_.size()](std::size_t from, std::size_t to) {
      const std::size_t step = (to + count - from) % count;
      return step != 1 && step != count - 1;
    });
  }

  static End bridge(Nemesis& nemesis, const FaultAction& action) {
    const std::size_t half = nemesis.states_.size() / 2;
    return nemesis.cut_where([&](std::size_t from, std::size_t to) {
      if (from == action.targets[0] || to == action.targets[0]) return false;
      return (rank(action, from) <= half) != (rank(action, to) <= half);
    });
  }

  // The links of one node are cut one by one in the first half, in the order of the targets. They
  // come back in the second half, in the order of the nodes.
  static End swizzle(Nemesis& nemesis, const FaultAction& action) {
    const sim::Machine& hub = victim(nemesis, action);
    std::vector<std::size_t> others(action.targets.begin() + 1, action.targets.end());
    if (others.empty()) return nullptr;
    const Duration step = action.duration / static_cast<std::int64_t>(2 * others.size());
    Duration at{};
    for (const std::size_t other : others) {
      nemesis.later(at, [&nemesis, &hub, other] {
        nemesis.cut(hub, nemesis.node(other));
        nemesis.cut(nemesis.node(other), hub);
      });
      at += step;
    }
    std::sort(others.begin(), others.end());
    for (const std::size_t other : others) {
      at += step;
      nemesis.later(at, [&nemesis, &hub, other] {
        nemesis.heal(hub, nemesis.node(other));
        nemesis.heal(nemesis.node(other), hub);
      });
    }
    return nullptr;
  }

  static End hold_and_release(Nemesis& nemesis, const FaultAction& action) {
    const sim::Machine& from = victim(nemesis, action);
    const sim::Machine& to = nemesis.node(action.targets[1]);
    sim::SimNetwork& network = nemesis.world_.network();
    (void)nemesis.first_on_link(Nemesis::LinkFault::hold, from, to);
    network.hold(from, to);
    return [&] {
      if (nemesis.last_on_link(Nemesis::LinkFault::hold, from, to)) network.release(from, to);
    };
  }

  static End clog(Nemesis& nemesis, const FaultAction& action) {
    const sim::Machine& from = victim(nemesis, action);
    const sim::Machine& to = nemesis.node(action.targets[1]);
    sim::SimNetwork& network = nemesis.world_.network();
    (void)nemesis.first_on_link(Nemesis::LinkFault::clog, from, to);
    network.clog(from, to, action.amount);
    return [&] {
      if (nemesis.last_on_link(Nemesis::LinkFault::clog, from, to)) network.clog(from, to, {});
    };
  }

  static End reset_connections(Nemesis& nemesis, const FaultAction& action) {
    constexpr std::uint32_t kAll = 1'000'000;
    const sim::Machine& machine = victim(nemesis, action);
    for (const sim::Machine* const other : nemesis.targets_.nodes) {
      if (other == &machine) continue;
      if (action.others % 2 == 1) {
        nemesis.world_.network().reset_connections(machine, *other, kAll);
      } else {
        nemesis.world_.network().reset_one_side(machine, *other, kAll);
      }
    }
    return nullptr;
  }

  static End cut_clients(Nemesis& nemesis, const FaultAction& action) {
    const sim::Machine& machine = victim(nemesis, action);
    for (const sim::Machine* const client : nemesis.targets_.clients) {
      nemesis.disturbances_.begin_link(machine.name(), client->name(), nemesis.world_.now());
      nemesis.cut(*client, machine);
      nemesis.cut(machine, *client);
    }
    return [&nemesis, &machine] {
      for (const sim::Machine* const client : nemesis.targets_.clients) {
        nemesis.disturbances_.end_link(machine.name(), client->name(), nemesis.world_.now());
        nemesis.heal(*client, machine);
        nemesis.heal(machine, *client);
      }
    };
  }

  // --- processes ---

  static End crash(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.take_down(nemesis.with_siblings(action.targets[0]),
                             [&](std::size_t node) { nemesis.node(node).crash(); });
  }

  static End crash_all(Nemesis& nemesis, const FaultAction& /*action*/) {
    std::vector<std::size_t> all(nemesis.states_.size());
    std::iota(all.begin(), all.end(), 0);
    return nemesis.take_down(all, [&](std::size_t node) { nemesis.node(node).crash(); });
  }

  static End kill(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.take_down(nemesis.with_siblings(action.targets[0]),
                             [&](std::size_t node) { nemesis.node(node).kill(); });
  }

  static End stop(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.take_down(nemesis.with_siblings(action.targets[0]), [&](std::size_t node) {
      if (nemesis.targets_.before_stop) nemesis.targets_.before_stop(node);
      nemesis.node(node).request_stop();
    });
  }

  static End crash_loop(Nemesis& nemesis, const FaultAction& action) {
    nemesis.crash_again(action, nemesis.world_.now() + action.duration);
    return nullptr;
  }

  static End pause(Nemesis& nemesis, const FaultAction& action) {
    sim::Machine& machine = victim(nemesis, action);
    machine.pause();
    return nemesis.disturb(action, [&machine] { machine.resume(); });
  }

  static End slow_machine(Nemesis& nemesis, const FaultAction& action) {
    sim::Machine& machine = victim(nemesis, action);
    machine.set_slowness(action.amount);
    return nemesis.disturb(action, [&machine] { machine.set_slowness({}); });
  }

  // --- disks ---

  static End slow_disk(Nemesis& nemesis, const FaultAction& action) {
    sim::SimDisk& disk = victim(nemesis, action).disk();
    disk.slow_down(action.amount);
    return nemesis.undo_with_last(action, [&disk] { disk.slow_down({}); });
  }

  static End stuck_disk(Nemesis& nemesis, const FaultAction& action) {
    sim::SimDisk& disk = victim(nemesis, action).disk();
    disk.stick();
    return nemesis.undo_with_last(action, [&disk] { disk.unstick(); });
  }

  static End full_disk(Nemesis& nemesis, const FaultAction& action) {
    sim::SimDisk& disk = victim(nemesis, action).disk();
    nemesis.states_[action.targets[0]].may_fail = true;  // A node that starts needs a little space.
    disk.leave_free(action.bytes);
    return [&disk] { disk.set_capacity({}); };
  }

  template <sim::DiskOperation Operation>
  static End fail(Nemesis& nemesis, const FaultAction& action) {
    // A node that ends itself forgets as well.
    if (nemesis.is_fragile(action.targets[0])) return nullptr;
    nemesis.states_[action.targets[0]].may_fail = true;
    victim(nemesis, action).disk().fail_next(Operation, 1, action.place);
    return nullptr;
  }

  static End rot(Nemesis& nemesis, const FaultAction& action) {
    nemesis.rot(action);
    return nullptr;
  }

  static End misdirected_write(Nemesis& nemesis, const FaultAction& action) {
    nemesis.misdirect(action);
    return nullptr;
  }

  static End misplaced_block(Nemesis& nemesis, const FaultAction& action) {
    nemesis.misplace_block(action);
    return nullptr;
  }

  static End wiped_disk(Nemesis& nemesis, const FaultAction& action) {
    const std::size_t node = action.targets[0];
    nemesis.keep_down(node);
    if (nemesis.budget_.may_harm(node)) {
      nemesis.node(node).kill();
      nemesis.wipe(node);
    }
    return [&nemesis, node] { nemesis.let_up(node); };
  }

  // --- clocks ---

  static End step_wall_clock(Nemesis& nemesis, const FaultAction& action) {
    victim(nemesis, action).clock().step_wall(action.amount / std::chrono::milliseconds(1));
    return nullptr;
  }

  static End freeze_clock(Nemesis& nemesis, const FaultAction& action) {
    victim(nemesis, action).clock().freeze(action.duration);
    return nemesis.disturb(action, [] {});
  }

 private:
  static sim::Machine& victim(Nemesis& nemesis, const FaultAction& action) {
    return nemesis.node(action.targets[0]);
  }

  // Returns the position of a node among the targets.
  static std::size_t rank(const FaultAction& action, std::size_t node) {
    return static_cast<std::size_t>(std::ranges::find(action.targets, node) -
                                    action.targets.begin());
  }
};

namespace {

namespace table {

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
