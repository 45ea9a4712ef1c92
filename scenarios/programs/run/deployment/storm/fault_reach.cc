// Tested by tests/scenarios/programs/test_alive.py.
#include "scenarios/programs/run/deployment/storm/fault_reach.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "sim/machine.h"
#include "sim/network/sim_network.h"

namespace keelson::programs {

FaultReach::FaultReach(sim::World& world, const scenarios::Disturbances& disturbances,
                       Duration recovery, std::function<bool(const sim::Machine&)> has_slow_disk)
    : world_(world),
      disturbances_(disturbances),
      recovery_(recovery),
      has_slow_disk_(std::move(has_slow_disk)),
      storm_began_at_(world.now()) {}

void FaultReach::note(const std::string& machine, std::optional<Duration> length) {
  // A fault of one instant, such as an action, needs a moment to take effect.
  blows_.push_back(
      {machine, {world_.now(), world_.now() + length.value_or(std::chrono::seconds(1))}});
}

bool FaultReach::explains(const sim::Machine& waiter,
                          const posix::Exit::SilentPeer& silence) const {
  using enum posix::Exit::SilentPeer::Wait;
  const sim::Machine* peer = nullptr;
  for (const auto& machine : world_.machines()) {
    if (machine->name() == silence.machine) peer = machine.get();
  }
  const Machines all = behind(waiter, peer);
  const Span start{silence.began_at, silence.began_at + posix::kSilenceOfPeer};
  // A question that was long unanswered before the storm may never get an answer.
  const bool is_owed = silence.wait == answer && start.until > storm_began_at_;
  if (is_owed || silence.wait == news) {
    const sim::TrueTime from{silence.since.ns - (is_owed ? recovery_.count() : 0)};
    return were_struck(waiter, all, {from, world_.now()}) || were_slow(waiter, all, silence.since);
  }
  if (peer == nullptr) return false;
  const Machines direct = peer == &waiter ? Machines() : Machines{peer};
  if (silence.wait != unknown && were_struck(waiter, direct, {silence.since, world_.now()}))
    return true;
  // The peer has fallen silent at a fault, so its greeting or its reply may be unfinished. On a new
  // connection, what seemed to be the reply may have been only the end of a handshake.
  return were_struck(waiter, silence.is_new ? all : direct, start);
}

// Returns the peer and all that it may wait for. The waiter's other peers have silences of their
// own, so no path leads through the waiter. An unknown peer may be any machine.
FaultReach::Machines FaultReach::behind(const sim::Machine& waiter,
                                        const sim::Machine* peer) const {
  Machines found{peer != nullptr ? peer : &waiter};
  for (std::size_t next = 0; next < found.size(); ++next) {
    for (const auto& other : world_.machines()) {
      if (other.get() == &waiter || std::ranges::count(found, other.get()) > 0) continue;
      if (peer == nullptr || have_talked(*found[next], *other)) found.push_back(other.get());
    }
  }
  return found;
}

bool FaultReach::have_talked(const sim::Machine& a, const sim::Machine& b) const {
  const sim::LinkCounters there = world_.network().sent(a, b);
  const sim::LinkCounters back = world_.network().sent(b, a);
  return there.connects + there.messages + back.connects + back.messages > 0;
}

bool FaultReach::were_struck(const sim::Machine& waiter, const Machines& causes, Span span) const {
  return std::ranges::any_of(causes, [&](const sim::Machine* cause) {
    const std::string& name = cause->name();
    const auto is_cut_from = [&](const sim::Machine* other) {
      return other != cause &&
             disturbances_.touched_link(name, other->name(), span.from, span.until);
    };
    const auto has_hit = [&](const Blow& blow) {
      return (blow.machine.empty() || blow.machine == name) && blow.span.from <= span.until &&
             blow.span.until >= span.from;
    };
    return disturbances_.touched(name, span.from, span.until) || is_cut_from(&waiter) ||
           std::ranges::any_of(causes, is_cut_from) || std::ranges::any_of(blows_, has_hit);
  });
}

// These are the conditions of a whole run, such as lost packets.
bool FaultReach::were_slow(const sim::Machine& waiter, const Machines& causes,
                           sim::TrueTime since) const {
  return std::ranges::any_of(causes, [&](const sim::Machine* cause) {
    const auto was_late = [&](const sim::Machine* other) {
      return world_.network().sent(*cause, *other).late_until > since ||
             world_.network().sent(*other, *cause).late_until > since;
    };
    return has_slow_disk_(*cause) || was_late(&waiter) || std::ranges::any_of(causes, was_late);
  });
}

}  // namespace keelson::programs
