#include "tools/engine/reruns/trials.h"

#include <gtest/gtest.h>

namespace keelson::simulate {
namespace {

Outcome failing(const std::string& oracle, const std::string& fingerprint) {
  Outcome outcome{.scenario = built_in("canary")};
  outcome.failure = scenarios::Failure{
      .oracle = oracle, .message = "as it happened", .fingerprint = fingerprint, .at = {1}};
  return outcome;
}

TEST(TrialsTest, OnlyTheFailureThatIsShrunkCounts) {
  WorkerPool none(0);
  OrderedRuns runs(none);
  const WorkerTrials trials(runs, failing("vote", "vote/given twice"), {});
  Outcome same = failing("vote", "vote/given twice");
  same.failure->message = "by another node, in another term";
  EXPECT_TRUE(trials.fails_as_demanded(same));
  EXPECT_FALSE(trials.fails_as_demanded(failing("vote", "vote/forgotten")));
  EXPECT_FALSE(trials.fails_as_demanded(failing("liveness", "vote/given twice")));
  EXPECT_FALSE(trials.fails_as_demanded(Outcome{.scenario = built_in("canary")}));
}

}  // namespace
}  // namespace keelson::simulate
