// Tested by tests/scenarios/programs/test_alive.py.
#include "scenarios/programs/run/deployment/storm/fault_reach.h"

#include <algorithm>
#include <cstddef>

#include "sim/machine.h"
#include "sim/network/sim_network.h"

namespace keelson::programs {

bool FaultReach::explains(const sim::Machine& waiter,
                          const posix::Exit::SilentPeer& silence) const {
  const sim::Machine* peer = nullptr;
  for (const auto& machine : world.machines()) {
    if (machine->name() == silence.machine) peer = machine.get();
  }
  // A question that was long unanswered before the storm may never get an answer.
  const bool is_owed =
      silence.asked_at && *silence.asked_at + posix::kSilenceOfPeer > storm_began_at;
  const bool is_expected = is_owed || silence.awaits_news;
  if (!is_expected && (peer == nullptr || peer == &waiter)) return false;
  const std::vector<const sim::Machine*> causes =
      is_expected ? behind(waiter, peer) : std::vector{peer};
  const sim::TrueTime from{silence.since.ns - (is_owed ? recovery.count() : 0)};
  return std::ranges::any_of(causes, [&](const sim::Machine* cause) {
    const auto has_bad_link = [&](const sim::Machine* other) {
      return other != cause &&
             (disturbances.touched_link(cause->name(), other->name(), from, world.now()) ||
              (is_expected && was_late(*cause, *other, silence.since)));
    };
    if (disturbances.touched(cause->name(), from, world.now()) || has_bad_link(&waiter))
      return true;
    return is_expected && (script.has_struck(cause->name(), from) || has_slow_disk(*cause) ||
                           std::ranges::any_of(causes, has_bad_link));
  });
}

// Returns the peer and all that it may wait for. The waiter's other peers have silences of their
// own, so no path leads through the waiter. An unknown peer may be any machine.
std::vector<const sim::Machine*> FaultReach::behind(const sim::Machine& waiter,
                                                    const sim::Machine* peer) const {
  std::vector<const sim::Machine*> found{peer != nullptr ? peer : &waiter};
  for (std::size_t next = 0; next < found.size(); ++next) {
    for (const auto& other : world.machines()) {
      if (other.get() == &waiter || std::ranges::count(found, other.get()) > 0) continue;
      if (peer == nullptr || have_talked(*found[next], *other)) found.push_back(other.get());
    }
  }
  return found;
}

bool FaultReach::have_talked(const sim::Machine& a, const sim::Machine& b) const {
  const sim::LinkCounters there = world.network().sent(a, b);
  const sim::LinkCounters back = world.network().sent(b, a);
  return there.connects + there.messages + back.connects + back.messages > 0;
}

bool FaultReach::was_late(const sim::Machine& a, const sim::Machine& b, sim::TrueTime since) const {
  return std::max(world.network().sent(a, b).late_until, world.network().sent(b, a).late_until) >
         since;
}

}  // namespace keelson::programs
