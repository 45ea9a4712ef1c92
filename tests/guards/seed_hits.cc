// The linker puts this between the gate and its runs. If KEELSON_GUARD_HITS names a file, each seed
// appends a line to it: the scenario, the seed, its microseconds on the processor, and how often
// each guard has decided something.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>

#include "core/base/check.h"
#include "scenarios/base/run.h"
#include "sim/tripwire/tripwire.h"
#include "tests/guards/switch.h"

namespace keelson::guards {

using RunScenario = decltype(scenarios::run_scenario);
RunScenario run_plainly asm("__real_" KEELSON_RUN_SYMBOL);
RunScenario run_and_count asm("__wrap_" KEELSON_RUN_SYMBOL);

static std::clock_t processor_us() {
  const sim::TripwireLifted lifted;
  return std::clock();
}

scenarios::RunResult run_and_count(const scenarios::Scenario& scenario, sim::Choices& choices,
                                   const scenarios::RunOptions& options) {
  std::ranges::fill(hits, 0);
  const std::clock_t began_us = processor_us();
  scenarios::RunResult result = run_plainly(scenario, choices, options);
  const sim::TripwireLifted lifted;
  const char* const path = std::getenv("KEELSON_GUARD_HITS");
  const auto seed = choices.seed();
  if (path == nullptr || !seed) return result;
  const std::string line = fmt::format("{} {} {} {}\n", scenario.name, *seed,
                                       processor_us() - began_us, fmt::join(hits, " "));
  // One write keeps the lines of several workers apart.
  const int file = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
  CHECK(write(file, line.data(), line.size()) == std::ssize(line));
  close(file);
  return result;
}

}  // namespace keelson::guards
