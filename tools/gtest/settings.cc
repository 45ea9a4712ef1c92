#include "tools/gtest/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "core/base/number.h"

namespace keelson::gtest {

namespace {

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

// Returns nothing if the variable is unset or blank.
Result<std::optional<std::uint64_t>> number_in(const char* name, std::uint64_t least) {
  constexpr const char* kBlanks = " \t\r\n";
  std::string text = variable(name);
  text.erase(text.find_last_not_of(kBlanks) + 1);
  text.erase(0, text.find_first_not_of(kBlanks));
  const auto number = parse_number(text);
  if (text.empty() || (number && *number >= least)) return number;
  return Error{ErrorCode::invalid_argument,
               fmt::format("{} must be a whole number from {} to 2^64-1, but it is '{}'", name,
                           least, text)};
}

}  // namespace

Result<Settings> read_settings() {
  TRY(const auto seed, number_in("KEELSON_SEED", 0));
  TRY(const auto seeds, number_in("KEELSON_SEEDS", 1));
  TRY(const auto seconds, number_in("KEELSON_SHRINK_SECONDS", 0));
  const std::string out = variable("KEELSON_OUT");
  return Settings{
      .first_seed = seed.value_or(1),
      .seeds = seeds.value_or(seed ? 1 : 100),
      .shrink_time = std::chrono::seconds(std::min<std::uint64_t>(seconds.value_or(60), INT32_MAX)),
      .replay = variable("KEELSON_REPLAY"),
      .out = out.empty() ? "keelson-failures" : out};
}

}  // namespace keelson::gtest
