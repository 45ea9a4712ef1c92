// Tested by tests/tools/show/round_durations_test.cc.
#include "tools/show/round_durations.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <cstdint>

#include "scenarios/stage/time_grammar.h"

namespace keelson::show {

namespace {

using namespace std::chrono_literals;

struct TimeUnit {
  std::string_view name;
  std::chrono::nanoseconds size;
};
constexpr TimeUnit kUnits[] = {{"s", 1s}, {"ms", 1ms}, {"us", 1us}, {"ns", 1ns}};

std::string_view word_at(std::string_view text, std::size_t begin) {
  text.remove_prefix(std::min(begin, text.size()));
  return text.substr(0, text.find(' '));
}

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

std::string with_round_durations(std::string_view text) {
  std::string plain;
  for (std::size_t begin = 0; begin < text.size();) {
    if (begin > 0) plain += ' ';
    const std::string_view word = word_at(text, begin);
    begin += word.size() + 1;
    const std::string_view unit = word_at(text, begin);
    const bool is_negative = word.starts_with('-');
    const auto time = scenarios::parse_time(fmt::format("{} {}", word.substr(is_negative), unit));
    if (!time || !scenarios::is_time_unit(unit)) {
      plain += word;
      continue;
    }
    plain += round_duration(is_negative ? -*time : *time);
    begin += unit.size() + 1;
  }
  return plain;
}

}  // namespace keelson::show
