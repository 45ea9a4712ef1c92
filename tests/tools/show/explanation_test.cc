#include "tools/show/explanation.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/show/story.h"

namespace keelson::show {
namespace {

class ExplanationTest : public testing::Test {
 protected:
  ExplanationTest() {
    timeline.machines = {{"world", false}, {"n1", true}, {"n2", true}};
    timeline.texts.add("");
    timeline.is_told_in_full = true;
    timeline.end = 9'000'000'000;
  }

  void at(std::int64_t ms, std::uint32_t machine, EventKind kind, std::string_view text,
          std::string_view program = "") {
    timeline.events.push_back(
        {ms * 1'000'000, machine, kind, timeline.texts.add(text), timeline.texts.add(program)});
  }

  void fault(std::int64_t ms, std::uint32_t machine, const char* title) {
    at(ms, 0, EventKind::note, title);
    timeline.events.back().fault = timeline.faults.size();
    timeline.faults.push_back({title, {machine}});
  }

  void lose_power(sim::PowerLossEvent loss) {
    at(1000, 1, EventKind::disk_fault, "any words");
    timeline.events.back().power_loss = timeline.power_losses.size();
    timeline.power_losses.push_back(std::move(loss));
  }

  Timeline timeline;
};

TEST_F(ExplanationTest, EachEffectStandsBelowTheFaultThatStruckItsMachine) {
  at(1, 1, EventKind::output, "starting", "db");
  at(2, 1, EventKind::output, "ready", "db");
  fault(1000, 1, "crash n1 for 2s");
  lose_power({"power loss: 1 writes lost", {{"/data/log", "lost writes"}}});
  at(1500, 2, EventKind::output, "n1 is gone");
  fault(2000, 2, "write_error n2 in any file for 1s");
  at(2100, 2, EventKind::disk_fault, "a write of /a fails with EIO");
  at(2200, 2, EventKind::disk_fault, "a write of /a fails with EIO");
  at(3000, 1, EventKind::start, "starts, incarnation 2");
  at(4000, 0, EventKind::note, "nemesis: everything is healed");
  timeline.events.back().heals = true;
  at(4000, 2, EventKind::end, "killed");
  at(4000, 2, EventKind::start, "starts, incarnation 2");
  const std::vector<ExplainedFault> faults = explain_faults(timeline);
  ASSERT_EQ(faults.size(), 2);
  EXPECT_EQ(to_text({faults[0]}),
            "  1 fault:\n"
            "  [  1.000000s] crash n1 for 2s\n"
            "      n1: power loss: 1 writes lost\n"
            "      n1: /data/log lost writes\n"
            "      n1: starts, incarnation 2\n"
            "      n1/db printed last before: ready\n"
            "      n2 printed last after: n1 is gone\n");
  EXPECT_THAT(faults[1].effects,
              testing::ElementsAre("n2: a write of /a fails with EIO (2 times)"));
}

TEST_F(ExplanationTest, ACutNamesItsLinksAndCountsWhatWaited) {
  fault(1000, 1, "isolate n1 for 1s");
  timeline.links = {{1, 2, 1'000'000'000, 2'000'000'000}, {2, 1, 1'000'000'000, 2'000'000'000}};
  timeline.messages = {{.kind = MessageKind::bytes, .from = 2, .to = 1, .sent = 1'500'000'000},
                       {.kind = MessageKind::bytes, .from = 2, .to = 1, .sent = 2'500'000'000}};
  EXPECT_THAT(explain_faults(timeline).at(0).effects,
              testing::ElementsAre("cuts n1 > n2, n2 > n1", "n2 > n1: holds back 1 message"));
}

TEST_F(ExplanationTest, OfManyFilesTheOneInTheFailureComesFirst) {
  sim::PowerLossEvent loss{"power loss"};
  for (char name = 'A'; name <= 'Z'; ++name) {
    loss.files.emplace_back(std::string("/data/") + name, "is back");
  }
  fault(1000, 1, "crash n1 for 2s");
  lose_power(loss);
  timeline.violation = {.oracle = "program", .message = "cannot open X"};
  const std::vector<std::string> effects = explain_faults(timeline).at(0).effects;
  EXPECT_EQ(effects.front(), "n1: /data/X is back");
  EXPECT_THAT(effects.back(), testing::StartsWith("n1: /data/A is back; likewise /data/B, "));
  EXPECT_THAT(effects.back(), testing::EndsWith("/data/W, /data/Y, /data/Z"));
}

TEST_F(ExplanationTest, AWholePathCountsMoreThanANameAndAPartOfANameCountsNothing) {
  fault(1000, 1, "crash n1 for 2s");
  lose_power({"power loss", {{"/a/log", "is back"}, {"/a/wal", "is back"}, {"/b/wal", "is back"}}});
  timeline.violation = {.oracle = "program", .message = "catalog: cannot open /b/wal"};
  EXPECT_THAT(explain_faults(timeline).at(0).effects,
              testing::ElementsAre("n1: /b/wal is back", "n1: /a/wal is back", "n1: power loss",
                                   "n1: /a/log is back"));
}

TEST_F(ExplanationTest, EachChoiceThatIsLeftIsAFaultOrAnotherNeed) {
  at(0, 1, EventKind::clock, "wall time is off by 2 s");
  fault(1000, 1, "crash n1 for 2s");
  sim::ChoicesByStream choices;
  for (const char* const stream : {"plan/swarm", "plan/slot/4", "plan/clocks", "own"}) {
    choices[stream] = {{0, 1}};
  }
  EXPECT_THAT(
      lines_beside_faults({needs_of(timeline, choices)}),
      testing::ElementsAre("it also needs a wrong clock (n1 at 0.000 s: wall time is off by 2 s)",
                           "it also needs certain choices of the scenario (own)"));
}

TEST_F(ExplanationTest, AWholeStormIsCutToItsLastFaults) {
  for (int i = 1; i <= 30; ++i) fault(i, 1, "pause n1 for 1ms");
  const std::string text = to_text(explain_faults(timeline));
  EXPECT_THAT(text, testing::StartsWith("  the last 5 of 30 faults"));
  EXPECT_EQ(std::ranges::count(text, '\n'), 6);
}

TEST_F(ExplanationTest, TheStoryFoldsRetries) {
  for (int i = 0; i < 40; ++i) {
    at(std::int64_t{100} * i, 2, EventKind::output, "attempt " + std::to_string(i));
    at(100 * i + 1, 2, EventKind::output, "refused");
  }
  EXPECT_EQ(to_story(timeline, 40),
            "  [  0.000000s] n2: attempt 0 (40 times, until 3.900s)\n"
            "  [  0.001000s] n2: refused (40 times, until 3.901s)\n");
}

}  // namespace
}  // namespace keelson::show
