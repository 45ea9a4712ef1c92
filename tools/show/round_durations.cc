// Tested by tests/tools/show/round_durations_test.cc.
#include "tools/show/round_durations.h"

#include <fmt/format.h>

#include <cmath>
#include <cstdint>

namespace keelson::show {

namespace {

using namespace std::chrono_literals;

struct TimeUnit {
  std::string_view name;
  std::chrono::nanoseconds size;
};
constexpr TimeUnit kUnits[] = {{"s", 1s}, {"ms", 1ms}, {"us", 1us}, {"ns", 1ns}};

}  // namespace

std::string round_duration(std::chrono::nanoseconds span) {
  for (const auto& [unit, size] : kUnits) {
    if (std::chrono::abs(span) < size) continue;
    const double number = static_cast<double>(span.count()) / static_cast<double>(size.count());
    return std::abs(number) < 100 ? fmt::format("{:.3g} {}", number, unit)
                                  : fmt::format("{:.0f} {}", number, unit);
  }
  return "0 s";
}

std::string with_round_duration(const sim::TimedEffect& effect) {
  const std::chrono::nanoseconds unit = effect.is_in_ms ? 1ms : 1ns;
  // A wall clock can be off by more than nanoseconds can count.
  if (std::abs(effect.amount) > std::chrono::nanoseconds::max() / unit) return sentence_of(effect);
  return effect.words + " " + round_duration(effect.amount * unit);
}

}  // namespace keelson::show
