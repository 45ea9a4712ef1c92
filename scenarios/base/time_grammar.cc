// Tested by tests/tools/simulate/moment_test.cc.
#include "scenarios/base/time_grammar.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

constexpr std::string_view kSignsOfNumber = "0123456789.";
constexpr sim::Duration kLongestTime = 24h * 50'000;  // Twice as much does not overflow yet.

std::optional<sim::Duration> size_of_unit(std::string_view word) {
  constexpr std::pair<std::string_view, sim::Duration> kUnits[] = {
      {"ns", 1ns}, {"us", 1us}, {"\u00b5s", 1us}, {"\u03bcs", 1us}, {"ms", 1ms},
      {"s", 1s},   {"m", 1min}, {"min", 1min},    {"h", 1h},        {"d", 24h}};
  for (const auto& [name, size] : kUnits) {
    if (name == word) return size;
  }
  return std::nullopt;
}

// Returns the first `size` characters, and removes them and the blanks after them.
std::string_view take_token(std::string_view& text, std::size_t size) {
  const std::string_view token = text.substr(0, size);
  text.remove_prefix(std::min(text.find_first_not_of(" \t", token.size()), text.size()));
  return token;
}

// A result above kLongestTime is not exact.
sim::Duration multiply_unit(std::string_view number, sim::Duration unit) {
  const std::size_t point = std::min(number.find('.'), number.size());
  sim::Duration time = {};
  for (const char digit : number.substr(0, point)) {
    if (time > kLongestTime / 10) return kLongestTime + unit;
    time = time * 10 + unit * (digit - '0');
  }
  for (const char digit : number.substr(std::min(point + 1, number.size()))) {
    unit /= 10;
    time += unit * (digit - '0');
  }
  return time;
}

}  // namespace

Result<sim::Duration> parse_time(std::string_view text) {
  std::string_view rest = text;
  take_token(rest, 0);
  sim::Duration time = {};
  do {
    const std::string_view number = take_token(rest, rest.find_first_not_of(kSignsOfNumber));
    const auto unit = size_of_unit(take_token(rest, rest.find_first_of("0123456789 \t")));
    if (!unit || number.empty() || number == "." || std::ranges::count(number, '.') > 1) {
      return Error{ErrorCode::invalid_argument,
                   fmt::format("'{}' is not a time such as 20ms, 1.5s or 2h", text)};
    }
    time += multiply_unit(number, *unit);
    if (time > kLongestTime) {
      return Error{ErrorCode::invalid_argument, fmt::format("'{}' is too long a time", text)};
    }
  } while (!rest.empty());
  return time;
}

Result<sim::Duration> parse_time_or_seconds(std::string_view text) {
  const bool is_number = !text.empty() && text.find_first_not_of(kSignsOfNumber) == text.npos;
  return parse_time(std::string(text) + (is_number ? "s" : ""));
}

bool is_time_unit(std::string_view word) {
  return size_of_unit(word).has_value();
}

}  // namespace keelson::scenarios
