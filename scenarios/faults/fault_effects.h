// FaultEffects: one function for each fault of the nemesis. It begins the fault, and returns what
// ends it, or null. Only the table of faults includes this file.
#pragma once

#include <algorithm>
#include <numeric>
#include <utility>
#include <vector>

#include "scenarios/faults/nemesis.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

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

}  // namespace keelson::scenarios
