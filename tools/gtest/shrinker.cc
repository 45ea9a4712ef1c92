#include "tools/gtest/shrinker.h"

#include <fmt/format.h>

#include "scenarios/faults/fault_choices.h"
#include "sim/shrinking/shrink.h"
#include "tools/gtest/forked_run.h"
#include "tools/gtest/progress.h"

namespace keelson::gtest {

namespace {

class Shrinker : public sim::Trials {
 public:
  Shrinker(const SimulatedTest& test, FailedCase failed, std::chrono::seconds budget)
      : test_(test), best_(std::move(failed)), budget_(budget) {
    // A changed case may never end, so it is cut off well after the first one's failure.
    const CaseResult& first = best_.result;
    best_.input.limits.events = 4 * first.events + 100'000;
    best_.input.times.run_ms = 2'000 + 20 * first.processor_ms;
    if (first.fingerprint.starts_with("stuck/")) best_.input.times.event_ms = 200;
  }

  FailedCase shrink() {
    shrink_values();
    do {
      sim::shrink(best_.result.choices, *this, scenarios::part_of_fault);
    } while (shrink_values());
    return best_;
  }

  std::optional<Found> first_failing(const Candidates& candidate) override {
    for (std::size_t number = 0; !is_over(); ++number) {
      Case input = best_.input;
      input.choices = candidate(number);
      if (!input.choices) break;
      if (adopt(input, run(input))) return Found{number, best_.result.choices};
    }
    return std::nullopt;
  }

  bool is_over() const override { return progress_.elapsed() >= budget_; }

 private:
  // Returns whether any value has become simpler.
  bool shrink_values() {
    bool has_shrunk = false;
    for (std::size_t value = 0; value < best_.result.paths.size(); ++value) {
      while (take_step(value)) has_shrunk = true;
    }
    return has_shrunk;
  }

  // Replaces a value by the first of its simpler forms that still fails.
  bool take_step(std::size_t value) {
    Case input = best_.input;
    input.paths = best_.result.paths;
    ShrinkPath& path = input.paths[value];
    for (path.push_back(0); !is_over(); ++path.back()) {
      const CaseResult result = run(input);
      if (result.is_lost) continue;
      const bool exists = value < result.paths.size() && result.paths[value] == path;
      if (!exists) break;
      if (adopt(input, result)) return true;
    }
    return false;
  }

  CaseResult run(const Case& input) {
    progress_.show(
        fmt::format("seed {} has failed; {} runs have tried to shrink it", input.seed, runs_++));
    return run_forked(test_, input, {.is_quiet = true});
  }

  bool adopt(const Case& input, const CaseResult& result) {
    if (result.ending != Ending::failed || result.fingerprint != best_.result.fingerprint) {
      return false;
    }
    best_ = {input, result};
    return true;
  }

  const SimulatedTest& test_;
  FailedCase best_;
  const std::chrono::seconds budget_;
  Progress progress_;
  std::uint64_t runs_ = 0;
};

}  // namespace

FailedCase shrink_case(const SimulatedTest& test, FailedCase failed, std::chrono::seconds budget) {
  if (failed.result.is_lost) return failed;
  return Shrinker(test, std::move(failed), budget).shrink();
}

}  // namespace keelson::gtest
