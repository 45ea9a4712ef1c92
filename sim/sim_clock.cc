// Tested by tests/sim/clock_test.cc.
#include "sim/sim_clock.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "sim/trace_events.h"

namespace keelson::sim {

namespace {

constexpr std::int64_t kMillion = 1'000'000;
// Half of all true time: beyond it nothing is computed, so that nothing overflows.
constexpr std::int64_t kFarAway = INT64_MAX / 4;

}  // namespace

SimClock::SimClock(const EventQueue& events, FaultLedger& ledger, std::int64_t epoch_ms,
                   std::function<void(std::string_view)> on_change)
    : events_(events), ledger_(ledger), epoch_ms_(epoch_ms), on_change_(std::move(on_change)) {}

std::int64_t SimClock::unfrozen_oscillator() const {
  const std::int64_t elapsed = (events_.now() - base_at_).count();
  if (drift_ppm_ == 0) return base_oscillator_ + elapsed;
  // floor(elapsed * rate / kMillion), in parts that do not overflow.
  const std::int64_t rate = kMillion + drift_ppm_;
  return base_oscillator_ + elapsed / kMillion * rate + elapsed % kMillion * rate / kMillion;
}

std::int64_t SimClock::oscillator() const {
  return is_frozen() ? frozen_oscillator_ : unfrozen_oscillator();
}

Instant SimClock::now() const {
  if (read_at_ != events_.now()) [[unlikely]] read_anew();
  return last_reading_;
}

void SimClock::read_anew() const {
  if (pending_ != 0) [[unlikely]] note_effects(origin | drift | frozen);
  read_at_ = events_.now();
  last_reading_ = reading();
}

std::int64_t SimClock::wall_ms() const {
  is_wall_read_ = true;
  if (pending_ != 0) [[unlikely]] note_effects(drift | frozen | offset | step);
  return epoch_ms_ + wall_offset_ms_ + wall_steps_ms_ + oscillator() / kMillion;
}

TrueTime SimClock::true_time_of(Instant instant) const {
  if (instant.ns >= kFarAway) return TrueTime::end();
  const TrueTime present = events_.now();
  const std::int64_t wanted = instant.ns - origin_;
  if (wanted <= oscillator()) return present;
  // The least elapsed time e with floor(e * rate / kMillion) >= span is ceil(span * kMillion /
  // rate).
  const std::int64_t span = std::max<std::int64_t>(wanted - base_oscillator_, 0);
  const std::int64_t rate = kMillion + drift_ppm_;
  if (span / rate >= kFarAway / kMillion) return TrueTime::end();
  const std::int64_t elapsed = span / rate * kMillion + (span % rate * kMillion + rate - 1) / rate;
  return std::max({present, base_at_ + Duration(elapsed), is_frozen() ? thaw_at_ : present});
}

// A read of the clock: counts, once each, the disturbances that make it differ.
void SimClock::note_effects(unsigned differing) const {
  const std::int64_t elapsed = (events_.now() - base_at_).count();
  const bool drifted = unfrozen_oscillator() - base_oscillator_ != elapsed;
  if (!drifted) differing &= ~static_cast<unsigned>(drift);
  if (!is_frozen() || frozen_oscillator_ == unfrozen_oscillator()) {
    differing &= ~static_cast<unsigned>(frozen);
  }
  const unsigned effective = pending_ & differing;
  if (effective & origin) ledger_.effective("clock.origin");
  if (effective & drift) ledger_.effective("clock.drift");
  if (effective & offset) ledger_.effective("clock.offset");
  if (effective & step) ledger_.effective("clock.step");
  if (effective & frozen) ledger_.effective("clock.freeze");
  pending_ &= ~effective;
}

void SimClock::inject(std::string_view kind, Pending pending) {
  ledger_.injected(kind);
  pending_ |= pending;
}

void SimClock::boot(Instant boot_origin) {
  CHECK(boot_origin.ns >= 0 && boot_origin.ns < kFarAway);
  read_at_ = kNotRead;
  origin_ = boot_origin.ns - oscillator();
  if (boot_origin.ns != 0) inject("clock.origin", origin);
}

void SimClock::set_drift_ppm(std::int32_t ppm) {
  if (ppm < -kDriftPpmLimit || ppm > kDriftPpmLimit) {
    misuse(fmt::format("a clock drifts by at most {} ppm, and not by {}", kDriftPpmLimit, ppm));
  }
  read_at_ = kNotRead;
  base_oscillator_ = unfrozen_oscillator();
  base_at_ = events_.now();
  drift_ppm_ = ppm;
  if (ppm != 0) {
    inject("clock.drift", drift);
  } else {
    pending_ &= ~static_cast<unsigned>(drift);
  }
  on_change_(fmt::format("drifts by {} ppm", ppm));
}

void SimClock::set_wall_offset(std::int64_t ms) {
  wall_offset_ms_ = ms;
  if (ms != 0) inject("clock.offset", offset);
  if (ms == 0) return on_change_("wall time is right again");
  tell_change("wall time is off by", ms);
}

void SimClock::step_wall(std::int64_t ms) {
  wall_steps_ms_ += ms;
  if (ms != 0) inject("clock.step", step);
  tell_change("wall time steps by", ms);
}

void SimClock::freeze(Duration span) {
  if (span < Duration::zero()) misuse("freeze() got a negative time");
  read_at_ = kNotRead;
  frozen_oscillator_ = oscillator();
  thaw_at_ = std::max(thaw_at_, events_.now() + span);
  if (span > Duration::zero()) inject("clock.freeze", frozen);
  tell_change("stands still for", span.count() / kMillion);
}

void SimClock::tell_change(const char* words, std::int64_t ms) {
  const TimedEffect effect{.words = words, .amount = ms, .is_in_ms = true};
  if (on_timed_change_) return on_timed_change_(effect);
  on_change_(sentence_of(effect));
}

}  // namespace keelson::sim
