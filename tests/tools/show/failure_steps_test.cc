#include "tools/show/failure_steps.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

namespace keelson::show {
namespace {

class FailureStepsTest : public testing::Test {
 protected:
  static constexpr std::int64_t kSecond = 1'000'000'000;

  FailureStepsTest() {
    timeline.machines = {{"world", false}, {"n1", true}, {"n10", true}, {"c", true}};
    timeline.texts.add("");
    timeline.violation = {
        .oracle = "o", .message = "n10 exited\nn1 said", .at = 20 * kSecond, .machine = "n10"};
  }

  void operation(std::int64_t second, const char* label) {
    timeline.operations.push_back({.client = 3,
                                   .node = 1,
                                   .called = second * kSecond - 1,
                                   .returned = second * kSecond,
                                   .label = timeline.texts.add(label)});
  }

  void fault(std::int64_t second, const char* what, std::uint32_t machine, std::int64_t ms,
             std::vector<std::string> effects = {}) {
    faults.push_back({second * kSecond,
                      second * kSecond,
                      what,
                      std::move(effects),
                      {},
                      {machine},
                      ms * 1'000'000});
  }

  FailureSteps steps() const { return steps_to_failure(timeline, faults); }

  std::vector<std::string> titles() const {
    std::vector<std::string> all;
    for (const FailureStep& step : steps().steps) all.push_back(step.title);
    return all;
  }

  Timeline timeline;
  std::vector<ExplainedFault> faults;
};

TEST_F(FailureStepsTest, AFaultStandsBetweenTheOperationsWithTheFileThatItHurt) {
  operation(2, "write");
  operation(3, "");
  fault(4, "crash n1 for 1 s", 1, 1000, {"n1: crashed", "n1: /log lost writes"});
  faults.back().effects_on_files = {"n1: /log lost writes"};
  operation(6, "read");
  fault(7, "kill n1 for 1 s", 1, 1000);
  EXPECT_EQ(to_text(steps()),
            "  the contradiction:\n"
            "  [  2.000000s] write\n"
            "  [  4.000000s] crash n1 for 1 s\n"
            "  [  6.000000s] read\n");
  EXPECT_THAT(steps().steps[1].details, testing::ElementsAre("n1: /log lost writes"));
  EXPECT_EQ(steps().steps[2].operation, 2U);
  EXPECT_EQ(steps().faults_left_out, 0U);
}

TEST_F(FailureStepsTest, PreemptionsExplainARunWithoutFaults) {
  const char* const text = "preemption: thread 7 waits for 6400 us";
  for (const std::int64_t second : {1, 2, 3, 4, 21}) {
    timeline.events.push_back({.at = second * kSecond,
                               .machine = 1,
                               .kind = EventKind::log,
                               .text = timeline.texts.add(text),
                               .is_preemption = true});
  }
  EXPECT_EQ(titles().size(), 4U);
  EXPECT_EQ(titles().front(), "preemption: thread 7 waits for 6400 us");
  EXPECT_EQ(steps().faults_left_out, 1U);
  fault(5, "kill n1 for 1 s", 1, 1000);
  EXPECT_THAT(titles(), testing::ElementsAre("kill n1 for 1 s", "the promise 'o' is broken"));
}

TEST_F(FailureStepsTest, OfManyFaultsOnlyThoseAtWorkBetweenTheOperationsRemain) {
  fault(1, "crash n1 for 110 ms", 1, 110);
  fault(2, "pause n1 for 4.5 s", 1, 4500);
  fault(3, "kill n1 for 1 s", 1, 1000);
  operation(5, "write");
  fault(6, "clog n10 c by 5 ms for 10 ms", 2, 10);
  operation(7, "read");
  EXPECT_THAT(titles(), testing::ElementsAre("pause n1 for 4.5 s", "write",
                                             "clog n10 c by 5 ms for 10 ms", "read"));
  EXPECT_EQ(steps().faults_left_out, 2U);
}

TEST_F(FailureStepsTest, WithoutOperationsTheFaultsOfTheFailedMachineLeadToTheFailure) {
  fault(1, "crash n10 for 1 s", 2, 1000, {"n10: /log lost its name"});
  faults.back().effects_on_files = faults.back().effects;
  fault(2, "pause n10 for 1 s", 2, 1000);
  fault(3, "pause n10 for 2 s", 2, 2000);
  fault(4, "kill n1 for 1 s", 1, 1000);
  fault(20, "kill n10 for 1 s", 2, 1000);
  EXPECT_THAT(titles(), testing::ElementsAre("crash n10 for 1 s", "pause n10 for 2 s",
                                             "kill n10 for 1 s", "the promise 'o' is broken"));
  EXPECT_EQ(steps().steps.back().machine, 2U);
  EXPECT_EQ(to_text(steps()), "");
}

TEST_F(FailureStepsTest, ARunThatHeldHasNoSteps) {
  timeline.violation.reset();
  fault(1, "crash n1 for 1 s", 1, 1000);
  EXPECT_TRUE(steps().steps.empty());
}

}  // namespace
}  // namespace keelson::show
