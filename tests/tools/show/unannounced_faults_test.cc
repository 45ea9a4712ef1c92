#include "tools/show/unannounced_faults.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/show/failure_steps.h"

namespace keelson::show {
namespace {

using testing::ElementsAre;

class UnannouncedFaultsTest : public testing::Test {
 protected:
  static constexpr std::int64_t kMs = 1'000'000;

  UnannouncedFaultsTest() {
    timeline.machines = {{"world", false}, {"n1", true}, {"n2", true}, {"n3", true}};
    timeline.texts.add("");
    timeline.end = 900 * kMs;
    timeline.violation = {.oracle = "o", .message = "wrong", .at = timeline.end};
  }

  void event(std::int64_t ms, std::uint32_t machine, EventKind kind, std::string_view text) {
    timeline.events.push_back({ms * kMs, machine, kind, timeline.texts.add(text)});
  }

  void late_message(std::int64_t ms, std::int64_t late_ms) {
    timeline.messages.push_back({.kind = MessageKind::bytes,
                                 .from = 1,
                                 .to = 2,
                                 .sent = ms * kMs,
                                 .received = (ms + late_ms + 1) * kMs,
                                 .late_by = late_ms * kMs});
  }

  void storm_strikes_n1(std::int64_t ms, std::int64_t length_ms) {
    announced.push_back({ms * kMs, ms * kMs, "flap n1", {}, {}, {1}, length_ms * kMs});
  }

  std::vector<std::string> found() const {
    std::vector<std::string> all;
    for (const ExplainedFault& fault : unannounced_faults(timeline, announced)) {
      all.push_back(fault.what);
    }
    return all;
  }

  std::vector<std::string> steps() const {
    std::vector<std::string> all;
    for (const FailureStep& step : steps_to_failure(timeline, announced).steps) {
      if (step.kind == FailureStep::Kind::fault) all.push_back(step.title);
    }
    return all;
  }

  Timeline timeline;
  std::vector<ExplainedFault> announced;
};

TEST_F(UnannouncedFaultsTest, WhatAScenarioDoesByHandIsAFault) {
  timeline.links = {{1, 2, 10 * kMs}, {2, 1, 10 * kMs}, {2, 3, 20 * kMs, 30 * kMs, 5 * kMs}};
  event(40, 1, EventKind::pause, "pauses");
  event(45, 1, EventKind::resume, "resumes");
  event(50, 2, EventKind::end, "crashed");
  event(60, 3, EventKind::end, "returned");
  event(900, 1, EventKind::end, "killed");
  EXPECT_THAT(found(),
              ElementsAre("cut n1 > n2, n2 > n1", "clog n2 > n3 by 5 ms", "pause n1", "crash n2"));
  EXPECT_EQ(unannounced_faults(timeline, announced).at(2).until, 45 * kMs);
}

TEST_F(UnannouncedFaultsTest, WhatAFaultOfTheStormDoesIsNoSecondFault) {
  storm_strikes_n1(10, 100);
  timeline.links = {{1, 2, 10 * kMs, 20 * kMs}, {2, 1, 50 * kMs, 60 * kMs}, {2, 3, 70 * kMs}};
  event(80, 1, EventKind::end, "killed");
  EXPECT_THAT(found(), ElementsAre("cut n2 > n3"));
}

TEST_F(UnannouncedFaultsTest, AShortDelayCountsOnlyInAShrunkRun) {
  late_message(10, 2);
  late_message(20, 50);
  late_message(20, 50);
  EXPECT_THAT(found(), ElementsAre("a message from n1 to n2 is 50 ms late"));
  timeline.is_shrunk = true;
  EXPECT_THAT(found(), ElementsAre("a message from n1 to n2 is 2 ms late",
                                   "a message from n1 to n2 is 50 ms late"));
}

TEST_F(UnannouncedFaultsTest, BesideAStormADelayIsAStepOnlyInAShrunkRun) {
  storm_strikes_n1(10, 100);
  late_message(20, 50);
  EXPECT_THAT(steps(), ElementsAre("flap n1"));
  timeline.is_shrunk = true;
  EXPECT_THAT(steps(), ElementsAre("flap n1", "a message from n1 to n2 is 50 ms late"));
}

TEST_F(UnannouncedFaultsTest, AmongTheStepsACutGoesBeforeDelays) {
  timeline.links = {{1, 2, 10 * kMs}};
  for (const std::int64_t ms : {20, 30, 40}) late_message(ms, ms);
  EXPECT_THAT(steps(), ElementsAre("cut n1 > n2", "a message from n1 to n2 is 30 ms late",
                                   "a message from n1 to n2 is 40 ms late"));
}

}  // namespace
}  // namespace keelson::show
