// A diagnosis concludes only what its runs have shown.
#include "scenarios/programs/command/delay_experiments.h"

#include <gtest/gtest.h>

#include "scenarios/programs/command/needed_delays.h"

namespace keelson::programs {
namespace {

using namespace std::chrono_literals;

class DelayExperimentsTest : public testing::Test {
 protected:
  static scenarios::Finding failure_of(const char* test, bool is_unfinished = false) {
    scenarios::Finding finding;
    finding.facts.test = test;
    finding.is_unfinished = is_unfinished;
    return finding;
  }

  static ExperimentResult ended_with(std::map<std::string, scenarios::Finding> failures) {
    ExperimentResult result;
    result.has_failed = !failures.empty();
    result.record.has_ended = true;
    result.record.failures = std::move(failures);
    return result;
  }

  // Returns whether an experiment may take that many system calls.
  bool allows(std::uint64_t calls) const {
    std::uint64_t limit = 0;
    const RunExperiment run = [&](const Experiment& experiment) {
      limit = experiment.most_calls;
      return failed_;
    };
    (void)DelayExperiments(failed_, fingerprint_, run).run({});
    return calls <= limit;
  }

  const std::string fingerprint_ = "wrong sum";
  ExperimentResult failed_ = ended_with({{fingerprint_, failure_of("sum")}});
};

TEST_F(DelayExperimentsTest, ARunWithoutTheFailureNeedNotHavePassed) {
  struct Case {
    const char* name;
    ExperimentResult result;
    bool has_passed;
  };
  const std::vector<Case> cases = {
      {"no test fails", ended_with({}), true},
      {"another test fails", ended_with({{"wrong mean", failure_of("mean")}}), true},
      {"it fails in another way", ended_with({{"no sum", failure_of("sum")}}), false},
      {"it hangs", ended_with({{"hang", failure_of("sum", true)}}), false},
      {"the run is given up", ExperimentResult(), false}};
  for (const Case& each : cases) {
    const RunExperiment run = [&](const Experiment&) { return each.result; };
    DelayExperiments experiments(failed_, fingerprint_, run);
    EXPECT_FALSE(experiments.run({}).has_value()) << each.name;
    EXPECT_EQ(experiments.last_run_had_opposite(), each.has_passed) << each.name;
  }
}

TEST_F(DelayExperimentsTest, AnExperimentMayOutlastTheBaselineButNotByFar) {
  failed_.record.system_calls = 100;
  failed_.record.calls_of_baseline = 1'000'000;
  EXPECT_TRUE(allows(2'000'000));
  EXPECT_FALSE(allows(10'000'000));
}

TEST_F(DelayExperimentsTest, ABaselineThatFailsSetsNoLimit) {
  failed_.record.failures.at(fingerprint_).fails_anyway = true;
  EXPECT_TRUE(allows(UINT64_MAX));
}

TEST_F(DelayExperimentsTest, ALongDelayIsShortenedToTellARaceFromATimeout) {
  const PlaceDelay::Id id = {"sum.c:7", 1};
  failed_.record.threads.place_delays = {{.id = id, .length = 300ms, .passage = {}}};
  const auto fails_from = [&](Duration needed) -> RunExperiment {
    return [&, needed](const Experiment& experiment) {
      return experiment.race_trial.lengths.at(id) >= needed ? failed_ : ended_with({});
    };
  };
  EXPECT_TRUE(fails_with_short_delays(failed_, fingerprint_, fails_from(100us)));
  EXPECT_FALSE(fails_with_short_delays(failed_, fingerprint_, fails_from(50ms)));
}

TEST_F(DelayExperimentsTest, DelaysNearSystemCallsAddUpOnlyWithinAThread) {
  const RunExperiment passes = [](const Experiment&) { return ended_with({}); };
  failed_.record.threads.has_places = true;
  std::vector<ThreadDelay>& delays = failed_.record.threads.delays;
  delays = {{.stream = "reader", .length = 5ms}, {.stream = "writer", .length = 5ms}};
  EXPECT_TRUE(fails_with_short_delays(failed_, fingerprint_, passes));
  delays.push_back({.stream = "writer", .length = 5ms});
  EXPECT_FALSE(fails_with_short_delays(failed_, fingerprint_, passes));
  failed_.record.threads.has_places = false;  // No other seed would find a race.
  EXPECT_TRUE(fails_with_short_delays(failed_, fingerprint_, passes));
}

}  // namespace
}  // namespace keelson::programs
