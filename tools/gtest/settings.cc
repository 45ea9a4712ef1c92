// Tested by tests/tools/gtest/test_settings.py.
#include "tools/gtest/settings.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <string_view>

#include "core/base/number.h"
#include "core/base/text.h"
#include "scenarios/base/time_grammar.h"
#include "tools/engine/this_program.h"

namespace keelson::gtest {

namespace {

constexpr std::string_view kPrefixOfVariables = "KEELSON_";
constexpr std::uint64_t kDefaultSeeds = 100;

class Variables {
 public:
  explicit Variables(const NamedTexts& all) : all_(all) {}

  std::string text(const std::string& name) const {
    return all_.contains(name) ? all_.at(name) : "";
  }
  bool has(const std::string& name) const { return !trimmed(name).empty(); }

  // Returns nothing if the variable is unset or blank.
  Result<std::optional<std::uint64_t>> number(const std::string& name, std::uint64_t least) const {
    const auto parsed = parse_number(trimmed(name));
    if (!has(name) || (parsed && *parsed >= least)) return parsed;
    return simulate::bad_input(fmt::format(
        "{} must be a whole number from {} to 2^64-1, but it is '{}'", name, least, trimmed(name)));
  }

  Result<std::int64_t> milliseconds(const std::string& name, sim::Duration otherwise) const {
    const auto time = has(name) ? scenarios::parse_time_or_seconds(trimmed(name)) : otherwise;
    if (time) return std::chrono::ceil<std::chrono::milliseconds>(*time).count();
    return simulate::bad_input(fmt::format("{}: {}", name, time.error().message));
  }

 private:
  std::string trimmed(const std::string& name) const {
    constexpr const char* kBlanks = " \t\r\n";
    std::string value = text(name);
    value.erase(value.find_last_not_of(kBlanks) + 1);
    value.erase(0, value.find_first_not_of(kBlanks));
    return value;
  }

  const NamedTexts& all_;
};

Result<void> check_settings_in_code(const TestSettings& in_code) {
  const std::pair<bool, const char*> rules[] = {
      {in_code.seeds.value_or(1) > 0, ".seeds must be at least 1"},
      {in_code.time.value_or(sim::Duration(1)) > sim::Duration(), ".time must be more than 0"},
      {in_code.jobs.value_or(1) > 0, ".jobs must be at least 1"},
      {in_code.shrink_time.value_or(sim::Duration()) >= sim::Duration(),
       ".shrink_time must be 0 or more"},
      {in_code.explore.faults >= 0 && in_code.explore.faults <= 2, ".explore takes 1 or 2 faults"},
      {in_code.explore.pause_most >= std::chrono::milliseconds(1) &&
           in_code.explore.pause_most <= std::chrono::minutes(20),
       ".explore needs a pause_most from 1 ms to 20 minutes"}};
  for (const auto& [holds, rule] : rules) {
    if (!holds) return simulate::bad_input(fmt::format("the test's {}", rule));
  }
  return {};
}

// The node and the CI recipes have variables with the same prefix, so only a near miss is named.
void warn_of_misspelt_variables(const NamedTexts& variables, std::vector<std::string>& warnings) {
  const std::vector<std::string> known = {"SEED",   "SEEDS",          "JOBS",  "REPLAY",
                                          "SEARCH", "SHRINK_SECONDS", "TRACE", "OUT"};
  for (const auto& [name, value] : variables) {
    if (!name.starts_with(kPrefixOfVariables)) continue;
    const std::string word = name.substr(kPrefixOfVariables.size());
    const std::string meant = word == "SHRINK" ? "SHRINK_SECONDS" : nearest(word, known);
    if (meant.empty() || meant == word) continue;
    warnings.push_back(
        fmt::format("{} has no effect; is {}{} meant?", name, kPrefixOfVariables, meant));
  }
}

std::vector<std::string> warnings_about(const TestSettings& in_code, const NamedTexts& all) {
  const Variables variables(all);
  std::vector<std::string> warnings;
  const auto warn_of_loser = [&](const char* winner, bool is_set, const char* loser) {
    if (variables.has(winner) && is_set)
      warnings.push_back(fmt::format("{} replaces {}", winner, loser));
  };
  for (const char* const name : {"KEELSON_SEED", "KEELSON_SEEDS"})
    warn_of_loser("KEELSON_REPLAY", variables.has(name), name);
  const char* const count = variables.has("KEELSON_SEEDS") ? "KEELSON_SEEDS" : "KEELSON_SEED";
  warn_of_loser(count, in_code.seeds.has_value(), "the test's .seeds");
  warn_of_loser(count, in_code.time.has_value(), "the test's .time");
  warn_of_loser("KEELSON_SEED", in_code.first_seed.has_value(), "the test's .first_seed");
  warn_of_loser("KEELSON_JOBS", in_code.jobs.has_value(), "the test's .jobs");
  warn_of_loser("KEELSON_SHRINK_SECONDS", in_code.shrink_time.has_value(),
                "the test's .shrink_time");
  if (variables.has("RC_PARAMS"))
    warnings.emplace_back("RC_PARAMS has no effect on a simulated test; use KEELSON_SEEDS");
  warn_of_misspelt_variables(all, warnings);
  return warnings;
}

}  // namespace

NamedTexts testing_variables() {
  NamedTexts variables;
  for (char** each = environ; each != nullptr && *each != nullptr; ++each) {
    const std::string_view entry = *each;
    const std::string_view name = entry.substr(0, entry.find('='));
    if (name != entry && (name.starts_with(kPrefixOfVariables) || name == "RC_PARAMS"))
      variables.emplace(name, entry.substr(name.size() + 1));
  }
  return variables;
}

Result<Settings> read_settings(const TestSettings& in_code, const NamedTexts& all) {
  using namespace std::chrono_literals;
  TRY(check_settings_in_code(in_code));
  const Variables variables(all);
  TRY(const auto seed, variables.number("KEELSON_SEED", 0));
  TRY(const auto seeds, variables.number("KEELSON_SEEDS", 1));
  TRY(const auto jobs, variables.number("KEELSON_JOBS", 1));
  TRY(const auto shrink_ms,
      variables.milliseconds("KEELSON_SHRINK_SECONDS", in_code.shrink_time.value_or(1min)));
  TRY(const auto search_ms, variables.milliseconds("KEELSON_SEARCH", 2min));
  const std::string out = variables.text("KEELSON_OUT");
  Settings settings{.first_seed = seed.value_or(in_code.first_seed.value_or(1)),
                    .is_seed_named = seed.has_value(),
                    .seeds = seeds.value_or(1),
                    .shrink_ms = shrink_ms,
                    .search_ms = search_ms,
                    .replay = variables.text("KEELSON_REPLAY"),
                    .out = out.empty() ? "keelson-failures" : out,
                    .trace = variables.text("KEELSON_TRACE"),
                    .warnings = warnings_about(in_code, all)};
  if (!seed && !seeds) {
    settings.time = in_code.time;
    settings.seeds = in_code.time ? UINT64_MAX : kDefaultSeeds;
    if (in_code.explore.faults > 0) settings.seeds = 1;
    if (in_code.seeds) settings.seeds = *in_code.seeds;
  }
  if (in_code.jobs) settings.jobs = *in_code.jobs;
  if (jobs) settings.jobs = *jobs;
  if (settings.jobs > kJobsMax) {
    settings.jobs = kJobsMax;
    settings.warnings.push_back(fmt::format("at most {} seeds run at once", kJobsMax));
  }
  return settings;
}

std::vector<std::string> warnings_under_tester(const TestSettings& in_code, const NamedTexts& all) {
  const Variables variables(all);
  std::vector<std::string> warnings;
  if (in_code.seeds || in_code.time || in_code.first_seed || in_code.shrink_time)
    warnings.emplace_back("the flags replace the seeds and times in the test's code");
  if (in_code.explore.faults > 0)
    warnings.emplace_back("the test gets random seeds here; run its program for .explore");
  for (const char* const name :
       {"KEELSON_SEED", "KEELSON_SEEDS", "KEELSON_REPLAY", "KEELSON_SHRINK_SECONDS",
        "KEELSON_SEARCH", "KEELSON_TRACE", "KEELSON_OUT"}) {
    if (variables.has(name)) warnings.push_back(fmt::format("the flags replace {}", name));
  }
  return warnings;
}

}  // namespace keelson::gtest
