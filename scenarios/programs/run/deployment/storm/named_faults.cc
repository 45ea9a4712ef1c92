// Tested by tests/scenarios/programs/test_fair_faults.py.
#include "scenarios/programs/run/deployment/storm/named_faults.h"

#include <fmt/format.h>

#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// The steps fill the first four fifths of the span, so that the last fault has time to act.
constexpr std::int64_t kSteps = 16;
constexpr std::int64_t kStepsPerSpan = 20;

}  // namespace

void NamedFaults::schedule(Duration span) {
  const Duration length = span / kStepsPerSpan;
  const std::int64_t first = kSteps * rounds_++;
  for (const Fault& fault : faults_) {
    for (std::int64_t step = 0; step < kSteps; ++step) {
      world_.at(world_.now() + length * step,
                [this, &fault, before = fault.count(), number = first + step, length] {
                  try_step(fault, before, number, length);
                });
    }
  }
}

void NamedFaults::try_step(const Fault& fault, std::uint64_t count_before, std::int64_t step,
                           Duration length) {
  const auto is_calm = [this] { return nemesis_.is_over() || nemesis_.is_held(); };
  if (is_calm() || fault.count() > count_before) return;
  // Each step has its own stream, so leaving one fault out changes no other.
  sim::ChoiceStream& stream = world_.choices().stream(
      stream_name(sim::StreamKind::named_fault, fmt::format("{}/{}", fault.name, step)));
  // With these chances, all steps are equally likely to be the one.
  if (!stream.chance(static_cast<std::uint32_t>(1'000'000 / (kSteps - step % kSteps)))) return;
  const Duration offset = length / 1000 * static_cast<std::int64_t>(stream.choose(1000));
  world_.at(world_.now() + offset, [is_calm, &fault, &stream] {
    if (!is_calm()) fault.strike(stream);
  });
}

}  // namespace keelson::programs
