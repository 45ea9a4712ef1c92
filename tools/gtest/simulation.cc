// Tested by tests/tools/gtest/test_macros.py.
#include "tools/gtest/simulation.h"

#include <fmt/format.h>

#include "tools/gtest/failure_report.h"
#include "tools/gtest/forked_run.h"
#include "tools/gtest/progress.h"
#include "tools/gtest/settings.h"
#include "tools/gtest/shrinker.h"
#include "tools/gtest/stored_case.h"

namespace keelson::gtest {

namespace {

TestVerdict replay(const SimulatedTest& test, const Settings& settings) {
  const auto stored = load_case(settings.replay);
  if (!stored) return {Ending::failed, "KEELSON_REPLAY: " + stored.error().message};
  if (stored->test != test.name) {
    return {Ending::skipped, "KEELSON_REPLAY names a failure of " + stored->test};
  }
  const CaseResult result = run_forked(test, stored->input);
  if (result.ending == Ending::failed) {
    return {Ending::failed, report_failure(test, {stored->input, result}, settings)};
  }
  return {result.ending == Ending::passed ? Ending::passed : Ending::skipped, result.message};
}

TestVerdict search(const SimulatedTest& test, const Settings& settings) {
  constexpr std::uint64_t kDiscardsInARowMax = 1000;
  Progress progress;
  std::uint64_t passed = 0;
  std::uint64_t discarded = 0;
  for (Case input{.seed = settings.first_seed}; passed < settings.seeds; ++input.seed) {
    const CaseResult result = run_forked(test, input);
    switch (result.ending) {
      case Ending::passed:
        ++passed;
        discarded = 0;
        break;
      case Ending::discarded:
        if (++discarded < kDiscardsInARowMax) break;
        return {Ending::failed, fmt::format("{} seeds in a row were discarded, the last by {}",
                                            discarded, result.message)};
      case Ending::skipped:
        return {Ending::skipped, result.message};
      case Ending::failed:
        return {Ending::failed,
                report_failure(test, shrink_case(test, {input, result}, settings.shrink_time),
                               settings)};
    }
    progress.show(fmt::format("{} of {} seeds have passed", passed, settings.seeds));
  }
  return {};
}

}  // namespace

TestVerdict run_seeds(const SimulatedTest& test) {
  const auto settings = read_settings();
  if (!settings) return {Ending::failed, settings.error().message};
  return settings->replay.empty() ? search(test, *settings) : replay(test, *settings);
}

}  // namespace keelson::gtest
