#include "scenarios/base/words.h"

#include <fmt/format.h>

namespace keelson::scenarios {

namespace {

std::string seconds(std::int64_t ns) {
  std::string text = fmt::format("{}.{:09}", ns / 1'000'000'000, ns % 1'000'000'000);
  const std::size_t shortest = text.size() - 6;
  while (text.size() > shortest && text.back() == '0') text.pop_back();
  return text + "s";
}

}  // namespace

std::string say(sim::TrueTime time) { return seconds(time.ns); }

std::string say(sim::Duration span) {
  const std::int64_t ns = span.count();
  if (ns < 0) return "-" + say(-span);
  if (ns >= 1'000'000'000) return seconds(ns);
  if (ns % 1'000'000 == 0) return fmt::format("{}ms", ns / 1'000'000);
  if (ns % 1'000 == 0) return fmt::format("{}us", ns / 1'000);
  return fmt::format("{}ns", ns);
}

std::string concat(std::initializer_list<std::string_view> parts) {
  std::size_t size = 0;
  for (const std::string_view part : parts) size += part.size();
  std::string text(size, '\0');
  char* next = text.data();
  for (const std::string_view part : parts) next += part.copy(next, part.size());
  return text;
}

std::string without_numbers(const std::string& text, std::size_t digits_least) {
  std::string rest;
  std::size_t digits = 0;
  for (const char each : text + " ") {
    const bool is_digit = each >= '0' && each <= '9';
    if (!is_digit && digits >= digits_least) rest.resize(rest.size() - digits);
    digits = is_digit ? digits + 1 : 0;
    rest += each;
  }
  return rest;
}

}  // namespace keelson::scenarios
