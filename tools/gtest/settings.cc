#include "tools/gtest/settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>

#include "core/base/number.h"
#include "scenarios/stage/time_grammar.h"
#include "tools/simulate/workers/processors.h"

namespace keelson::gtest {

namespace {

constexpr std::size_t kJobsMax = 256;  // Each job takes a file descriptor.

std::string variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string trimmed_variable(const char* name) {
  constexpr const char* kBlanks = " \t\r\n";
  std::string text = variable(name);
  text.erase(text.find_last_not_of(kBlanks) + 1);
  text.erase(0, text.find_first_not_of(kBlanks));
  return text;
}

Result<std::int64_t> milliseconds_in(const char* name, const char* otherwise) {
  const std::string text = trimmed_variable(name);
  const auto time = scenarios::parse_time_or_seconds(text.empty() ? otherwise : text);
  if (time) return std::chrono::ceil<std::chrono::milliseconds>(*time).count();
  return Error{ErrorCode::invalid_argument, fmt::format("{}: {}", name, time.error().message)};
}

// Returns nothing if the variable is unset or blank.
Result<std::optional<std::uint64_t>> number_in(const char* name, std::uint64_t least) {
  const std::string text = trimmed_variable(name);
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
  TRY(const auto jobs, number_in("KEELSON_JOBS", 1));
  TRY(const auto shrink_ms, milliseconds_in("KEELSON_SHRINK_SECONDS", "1m"));
  TRY(const auto search_ms, milliseconds_in("KEELSON_SEARCH", "2m"));
  const std::string out = variable("KEELSON_OUT");
  return Settings{
      .first_seed = seed.value_or(1),
      .seeds = seeds.value_or(seed ? 1 : 100),
      .shrink_ms = shrink_ms,
      .search_ms = search_ms,
      .replay = variable("KEELSON_REPLAY"),
      .out = out.empty() ? "keelson-failures" : out,
      .trace = variable("KEELSON_TRACE"),
      .jobs = std::clamp<std::size_t>(jobs.value_or(simulate::default_workers()), 1, kJobsMax)};
}

}  // namespace keelson::gtest
