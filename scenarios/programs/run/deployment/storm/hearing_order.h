// HearingOrder: decides in which order a machine hears its connections after a pause or a cut.
//
// A real process that wakes reads its sockets in any order, and each connection has its own timer
// for retransmission. So some connections are heard at once, and the others later, one write at a
// time. Each keeps its own order. One choice for each fault decides all this, and its 0 delays
// none.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "core/runtime/clock.h"
#include "scenarios/base/faults/fault_plan.h"
#include "sim/network/wire.h"
#include "sim/world.h"

namespace keelson::programs {

class HearingOrder {
 public:
  // The delays end before the fault has lasted `longest_fault`. `world` outlives this object.
  HearingOrder(sim::World& world, std::vector<sim::Machine*> clients, Duration longest_fault,
               bool is_on)
      : world_(world), clients_(std::move(clients)), longest_fault_(longest_fault), is_on_(is_on) {}

  // Call it when the pause begins: what arrives during it must not be readable yet.
  void before_pause(const sim::Machine& machine, const scenarios::FaultAction& action);
  // Call it just before the links of the action heal.
  void before_healing(const scenarios::FaultAction& action);
  // Calls `then` as soon as the machine has data under way to two peers, or after `limit`. If it
  // pauses at that moment, it will hear outdated replies when it wakes.
  void await_broadcast(const sim::Machine& machine, Duration limit, std::function<void()> then);

 private:
  struct Incoming {
    sim::Wire* wire;
    std::size_t reader;  // The end that hears.
  };

  std::vector<Incoming> streams_into(const sim::Machine& machine) const;
  bool is_from_client(const Incoming& stream) const;
  void hear_newer_streams_last(const sim::Machine& machine, sim::TrueTime from, Duration span);
  void delay(const std::vector<Incoming>& streams, const scenarios::FaultAction& action,
             sim::TrueTime from);

  sim::World& world_;
  const std::vector<sim::Machine*> clients_;
  const Duration longest_fault_;
  const bool is_on_;
};

}  // namespace keelson::programs
