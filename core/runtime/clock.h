// Time, as a node is allowed to see it.
//
// A node never asks the operating system. It is handed a Clock: net/system_clock.h in production,
// sim/sim_clock.h in a simulated world, where time passes only while every fiber waits. To let
// time pass, a fiber sleeps or waits with a Deadline (core/runtime/scheduler.h).
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>

namespace keelson {

using Duration = std::chrono::nanoseconds;

// A point on one node's monotonic clock. Instants of two nodes, or of one node before and after a
// restart, have no common origin, so an Instant never goes on the wire or to disk.
struct Instant {
  std::int64_t ns = 0;

  constexpr auto operator<=>(const Instant&) const = default;
};

constexpr Instant operator+(Instant start, Duration span) { return {start.ns + span.count()}; }
constexpr Instant operator-(Instant end, Duration span) { return {end.ns - span.count()}; }
constexpr Duration operator-(Instant end, Instant start) { return Duration(end.ns - start.ns); }

// What a clock knows of the true date, in milliseconds since 1970. core/date/dates.h reads it.
struct WallBounds {
  static constexpr std::int64_t kUnbounded = INT64_MAX / 2;

  std::int64_t machine_ms = 0;  // The machine's own clock says this.
  std::int64_t reached_ms = 0;  // The true date is not earlier.
  std::int64_t latest_ms = 0;   // It is not later, by the clocks that were heard.
  std::int64_t leapt_ms = 0;    // It is this, if all clocks have made the machine's recent step.
  bool is_agreed = true;        // A majority has agreed on Clock::wall_ms().
};

class Clock {
 public:
  virtual ~Clock() = default;

  // Never goes back, and stands still until the calling fiber suspends: one decision, one time.
  virtual Instant now() const = 0;

  // Milliseconds since 1970-01-01 UTC. May step forward or backward at any time: for dates that
  // people and signatures carry, never for measuring a span.
  virtual std::int64_t wall_ms() const = 0;

  // A clock that hears no others takes itself to be right.
  virtual WallBounds wall_bounds() const {
    const std::int64_t ms = wall_ms();
    return {ms, ms, ms, ms};
  }
};

// Says until when a call may suspend. Some calls suspend without one: see the rules in
// core/README.md. After any call that suspends, every earlier check is stale.
struct Deadline {
  Instant at;

  static constexpr Deadline never() { return {Instant{INT64_MAX}}; }
  static Deadline in(const Clock& clock, Duration span) { return {clock.now() + span}; }

  constexpr bool is_never() const { return at.ns == INT64_MAX; }
  constexpr auto operator<=>(const Deadline&) const = default;
};

}  // namespace keelson
