#include "scenarios/base/faults/script_variants.h"

#include <gmock/gmock.h>

#include "scenarios/base/faults/fault_script.h"

namespace keelson::programs {
namespace {

using namespace std::chrono_literals;

const sim::Script kThreeFaults = {{"at 1s: crash follower for 200ms",
                                   "500ms later: pause same for 1s",
                                   "100ms later: clog leader same_as_1 by 300ms for 150ms"}};

TEST(ScriptVariantsTest, ADroppedLineLeavesItsTimeAndItsMachineToTheOthers) {
  const std::vector<sim::Script> shorter = shorter_scripts(kThreeFaults);
  ASSERT_EQ(shorter.size(), 3U);
  EXPECT_THAT(shorter[0].lines,
              testing::ElementsAre("at 1.5s: pause follower for 1s",
                                   "100ms later: clog leader same by 300ms for 150ms"));
  EXPECT_EQ(shorter[1].lines.back(), "600ms later: clog leader same by 300ms for 150ms");
}

TEST(ScriptVariantsTest, EveryVariantStaysWithinTheStorm) {
  const scenarios::StormBounds bounds{.length_ns = 10'000'000'000,
                                      .shortest_fault_ns = 100'000'000,
                                      .longest_fault_ns = 2'000'000'000,
                                      .machines = 3,
                                      .faults = {"crash", "pause", "clog"}};
  std::vector<sim::Script> variants = stronger_scripts(kThreeFaults, bounds);
  ASSERT_GT(variants.size(), 10U);
  for (std::size_t i = 0; i < 200; ++i)
    variants.push_back(with_other_times(variants[i], bounds, i));
  for (const sim::Script& variant : variants) {
    sim::Duration begins = {};
    for (const std::string& line : variant.lines) {
      const Result<ScriptStep> step = parse_step(line);
      ASSERT_TRUE(step) << line;
      EXPECT_THAT(bounds.faults, testing::Contains(step->fault));
      EXPECT_TRUE(step->length >= 100ms && step->length <= 2s && step->amount <= 500ms) << line;
      begins += step->time;
    }
    EXPECT_LT(begins, 10s);
  }
}

TEST(ScriptVariantsTest, TimesAreReadAsReportsPrintThem) {
  const std::pair<const char*, const char*> table[] = {
      {"at 1.213 s: pause n1 for 250 ms", "at 1213ms: pause n1 for 0.25s"},
      {"at [  1.213600s]: pause n1 for 35000ns", "at 1213600us: pause n1 for 35 \u00b5s"},
      {"2 min later: clock_jump n1 by -12d 5h for 1 s",
       "120s later: clock_jump n1 by -293h for 1s"}};
  for (const auto& [printed, plain] : table) {
    ASSERT_TRUE(parse_step(printed) && parse_step(plain)) << printed;
    EXPECT_EQ(*parse_step(printed), *parse_step(plain)) << printed;
  }
}

}  // namespace
}  // namespace keelson::programs
