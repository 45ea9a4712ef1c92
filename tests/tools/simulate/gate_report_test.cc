#include "tools/simulate/gate/gate_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <boost/algorithm/string/replace.hpp>

#include "core/base/version.h"
#include "tools/simulate/gate/gate_text.h"

namespace keelson::simulate {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

Outcome outcome(std::uint64_t seed, bool fails) {
  Outcome made{.scenario = built_in("pause"), .seed = seed};
  made.digest = seed * 77;
  made.virtual_ns = 1'500'000'000;
  made.faults["net.cut"] = {.injected = 30, .effective = seed};
  made.reached["raft: a path"] = seed;
  if (fails) {
    made.failure = scenarios::Failure{
        .oracle = "lease", .message = "two hold it", .fingerprint = "lease/two", .at = {7}};
  }
  return made;
}

GateReport report_of(const std::vector<Outcome>& outcomes) {
  GateReport report;
  report.canary = "was seen";
  report.scenarios.emplace_back();
  report.scenarios.back().scenario = built_in("pause");
  for (const Outcome& each : outcomes) report.scenarios.back().add(each);
  return report;
}

Regression regression(std::uint64_t matched, bool fails) {
  Regression made{.file = "P01.repro", .scenario = "pause", .listed = 10, .matched = matched};
  if (fails) made.failure = outcome(1, true).failure;
  return made;
}

TEST(GateReportTest, ShardsTogetherAreTheWhole) {
  const GateReport whole =
      report_of({outcome(1, false), outcome(2, true), outcome(3, false), outcome(4, false)});
  GateReport merged;
  for (const GateReport& shard : {report_of({outcome(1, false), outcome(3, false)}),
                                  report_of({outcome(4, false), outcome(2, true)})}) {
    const auto read = gate_report_from_json(to_json(shard));
    ASSERT_TRUE(read.has_value());
    ASSERT_TRUE(merge_into(merged, *read).has_value());
  }
  EXPECT_EQ(to_json(merged), to_json(whole));
  EXPECT_EQ(to_text(merged), to_text(whole));
  EXPECT_EQ(exit_code(merged), ExitCode::broken);
}

TEST(GateReportTest, AFaultThatARunDidNotLiveToFeelIsNoLieOfTheSimulator) {
  const auto seeds = [](bool fail) {
    return std::vector<Outcome>(5, outcome(0, fail));
  };
  EXPECT_EQ(exit_code(report_of(seeds(false))), ExitCode::vacuous);
  EXPECT_EQ(exit_code(report_of(seeds(true))), ExitCode::broken);
}

TEST(GateReportTest, ItEndsWithWhatAPersonLooksFor) {
  GateReport report = report_of({outcome(1, false), outcome(2, true), outcome(3, true)});
  report.scenarios.back().wall_ns = 2'000'000'000;
  report.scenarios.back().reached["raft: another"] = 0;
  const std::string text = to_text(report);
  EXPECT_THAT(text.substr(text.rfind("\n\n")),
              "\n\nfaults: 0 planned; faults and conditions had 6 effects; "
              "kinds without any: none\n"
              "paths: 1 of 2 taken; not taken:\n  raft: another\n"
              "3 seeds, each run twice, in 2.0 s: 1.5 a second; BROKEN in 2 seeds\n"
              "BROKEN 'lease' in pause: two hold it\n"
              "  repeat: build/bin/keelson-sim run pause --seed 2\n");
  report = report_of({outcome(1, false), outcome(2, false), outcome(3, false)});
  EXPECT_THAT(to_text(report), HasSubstr("held; too few runs to estimate a failure rate\n"));
  report.scenarios.back().add(outcome(4, false));
  EXPECT_THAT(to_text(report), HasSubstr("fewer than 0.75 of such runs fail (3/4)\n"));
  report = report_of(std::vector<Outcome>(4, outcome(0, false)));
  EXPECT_THAT(to_text(report), HasSubstr("kinds without any: net.cut\n"));
  EXPECT_THAT(to_text(report), Not(HasSubstr("held")));
}

TEST(GateReportTest, TheShortTextFitsAScreenHoweverMuchIsWrong) {
  GateReport report = report_of({});
  for (std::uint64_t seed = 1; seed <= 50; ++seed) {
    Outcome failed = outcome(seed, true);
    failed.failure->fingerprint += std::to_string(seed);
    failed.failure->message += std::string(40, '\n');
    report.scenarios.back().add(failed);
    report.regressions.push_back(regression(9, true));
    report.artifacts.emplace_back("a.html");
  }
  const std::string text = to_text(report, false);
  EXPECT_LE(std::ranges::count(text, '\n'), 26);
  EXPECT_THAT(text, HasSubstr("repeat: build/bin/keelson-sim run pause --seed 1\n"));
  EXPECT_THAT(text, HasSubstr("... and 147 more"));
}

TEST(GateReportTest, AFaultWithoutEffectIsForTheWholeToJudge) {
  GateReport report = report_of({outcome(0, false)});
  report.shards = {{.base = "b", .index = 0, .count = 2}};
  EXPECT_EQ(exit_code(report), ExitCode::held);
  report.shards.front().count = 1;
  EXPECT_EQ(exit_code(report), ExitCode::vacuous);
}

// Conditions of a world that nobody asked for are none that a system must notice.
TEST(GateReportTest, OnlyFaultsThatAScenarioDrawsAreDemanded) {
  for (const char* const kind : {"clock.drift", "clock.offset", "clock.origin", "net.bandwidth",
                                 "net.delay_tail", "disk.slow"}) {
    GateReport report = report_of({outcome(1, false)});
    report.scenarios.back().faults[kind] = {.injected = 1000, .effective = 0};
    EXPECT_EQ(exit_code(report), ExitCode::held) << kind;
  }
  GateReport report = report_of({outcome(1, false)});
  report.scenarios.back().faults["machine.crash"] = {.injected = 1000, .effective = 0};
  EXPECT_EQ(exit_code(report), ExitCode::vacuous);
}

// Of what may be wrong at once the first of the README's order is told.
TEST(GateReportTest, ABrokenPromiseIsToldWhateverElseIsTrue) {
  for (int wrong = 0; wrong < 8; ++wrong) {
    const bool is_broken = wrong % 2 != 0, diverges = wrong / 2 % 2 != 0, is_vacuous = wrong >= 4;
    GateReport report = report_of({outcome(1, false)});
    if (is_broken) report.scenarios.back().add(outcome(2, true));
    if (diverges) report.scenarios.back().divergences = {"pause --seed 1 gave 1 and 2"};
    if (is_vacuous) report.canary.clear();
    if (is_vacuous) report.scenarios.back().faults["disk.stuck"] = {.injected = 99, .effective = 0};
    const ExitCode expected = is_broken    ? ExitCode::broken
                              : diverges   ? ExitCode::not_deterministic
                              : is_vacuous ? ExitCode::vacuous
                                           : ExitCode::held;
    EXPECT_EQ(exit_code(report), expected) << wrong;
    Summary summary = report.scenarios.back();
    summary.judge_vacuity(true);
    EXPECT_EQ(summary.exit_code(), expected) << wrong;
    report.scenarios.back() = report_of({outcome(1, false)}).scenarios.back();
    report.regressions = {regression(9, is_broken)};
    report.regressions.back().is_deterministic = !diverges;
    EXPECT_EQ(exit_code(report), expected) << wrong;
  }
}

GateReport gate_of(std::uint64_t seeds_each, std::uint64_t reached_by_last) {
  GateReport report;
  report.canary = "was seen";
  for (const char* const scenario : {"pause", "swizzle", "swarm"}) {
    Summary& summary = report.scenarios.emplace_back();
    summary.scenario = built_in(scenario);
    summary.seeds = seeds_each;
    summary.faults["net.cut"] = {.injected = 1, .effective = 1};
    summary.reached["s3: a delete was done"] = 0;
  }
  report.scenarios.back().reached["s3: a delete was done"] = reached_by_last;
  return report;
}

TEST(GateReportTest, APathIsDemandedOfEachScenarioThatHadSeedsEnough) {
  EXPECT_EQ(exit_code(gate_of(200, 7)), ExitCode::vacuous);
  EXPECT_THAT(to_text(gate_of(200, 7)), HasSubstr("pause: never reached: s3: a delete was done"));
}

TEST(GateReportTest, APathThatNoneOfManyScenariosTookIsMissedAlthoughEachHadFewSeeds) {
  EXPECT_EQ(exit_code(gate_of(70, 7)), ExitCode::held);
  EXPECT_EQ(exit_code(gate_of(60, 0)), ExitCode::held);
  EXPECT_EQ(exit_code(gate_of(70, 0)), ExitCode::vacuous);
  EXPECT_THAT(to_text(gate_of(70, 0)),
              HasSubstr("never reached in any scenario: s3: a delete was done"));
}

TEST(GateReportTest, ABlindGateIsVacuous) {
  GateReport report = report_of({outcome(1, false)});
  EXPECT_EQ(exit_code(report), ExitCode::held);
  report.canary.clear();
  EXPECT_EQ(exit_code(report), ExitCode::vacuous);
}

TEST(GateReportTest, AStoredFailureThatFailsAgainBreaksTheGate) {
  GateReport report = report_of({outcome(1, false)});
  report.regressions = {regression(9, false)};
  EXPECT_EQ(exit_code(report), ExitCode::held);
  EXPECT_THAT(to_text(report), HasSubstr("90 % of its 10 choices were asked for"));
  report.regressions = {regression(9, true)};
  EXPECT_EQ(exit_code(report), ExitCode::broken);
  EXPECT_THAT(to_junit(report), HasSubstr("BROKEN by 'lease'"));
}

TEST(GateReportTest, AStoredFailureWhoseChoicesNoLongerMatchIsNotPassedInSilence) {
  GateReport report = report_of({outcome(1, false)});
  report.regressions = {regression(4, false)};
  EXPECT_EQ(exit_code(report), ExitCode::vacuous);
  EXPECT_THAT(to_text(report), HasSubstr("STALE"));
  EXPECT_THAT(to_text(report), HasSubstr("asked for 4 of its 10 choices"));
  EXPECT_THAT(to_junit(report), HasSubstr("STALE"));
}

TEST(GateReportTest, AStoredFailureThatCannotBeReplayedIsNeverCalledFixed) {
  std::vector<Regression> table(4, regression(9, false));
  table[0].was_run = false;
  table[1].matched = table[2].matched = 4;
  table[2].is_out_of_time = table[3].is_out_of_time = true;
  table[3].missed_faults = {"crash n1"};
  for (const Regression& each : table) {
    GateReport report = report_of({outcome(1, false)});
    report.regressions = {each};
    EXPECT_NE(verdict(each), "held");
    EXPECT_THAT(to_text(report, false),
                HasSubstr("0 of 1 runs that once showed a bug now pass; 1 could not be replayed"));
  }
}

// Returns the exit code of `merge` for reports of these shards.
ExitCode merged_exit_code(const std::vector<Shard>& shards) {
  GateReport merged;
  for (const Shard& shard : shards) {
    GateReport report = report_of({outcome(1, false)});
    report.shards = {shard};
    for (const std::string& name : shard.scenarios)
      report.scenarios.front().scenario = built_in(name);
    // It goes through JSON twice, as if merged reports were merged.
    GateReport alone;
    EXPECT_TRUE(merge_into(alone, *gate_report_from_json(to_json(report))).has_value());
    if (!merge_into(merged, *gate_report_from_json(to_json(alone)))) return ExitCode::usage;
  }
  return exit_code(merged);
}

TEST(GateReportTest, MergedShardsMustBeAllOfTheirGateAndEachOnce) {
  const std::pair<std::vector<Shard>, ExitCode> table[] = {
      {{{"a", 1, 2}, {"a", 0, 2}}, ExitCode::held},
      {{{"", 1, 2}, {"", 0, 2}}, ExitCode::held},
      {{{"a", 0, 1}, {"b", 0, 1}}, ExitCode::held},
      {{{"a", 0, 1, {"x"}}, {"a", 0, 1, {"y"}}}, ExitCode::held},
      {{{"a", 0, 3}, {"a", 2, 3}}, ExitCode::vacuous},
      {{{"", 0, 2}}, ExitCode::vacuous},
      {{{"a", 0, 2}, {"b", 1, 2}}, ExitCode::vacuous},
      {{{"a", 0, 2, {"x"}}, {"a", 1, 2, {"y"}}}, ExitCode::vacuous},
      {{{"a", 0, 1, {"without seeds", "x"}}}, ExitCode::vacuous},
      {{{"a", 0, 2}, {"a", 1, 2}, {"a", 0, 2}}, ExitCode::usage},
      {{{"a", 0, 1}, {"a", 0, 1}}, ExitCode::usage},
      {{{"a", 0, 2}, {"a", 1, 3}}, ExitCode::usage}};
  for (const auto& row : table) {
    EXPECT_EQ(merged_exit_code(row.first), row.second) << "row " << &row - table;
  }
}

TEST(GateReportTest, AStoredFailureThatFailsInOneShardBreaksTheMergedGate) {
  for (const int failing : {0, 1, 2}) {
    GateReport merged;
    for (const int shard : {0, 1, 2}) {
      GateReport report = report_of({outcome(1, false)});
      report.regressions = {regression(9, shard == failing)};
      ASSERT_TRUE(merge_into(merged, report).has_value());
    }
    EXPECT_EQ(exit_code(merged), ExitCode::broken) << failing;
  }
}

TEST(GateReportTest, AReportOfALaterReleaseIsReadWholeOrNamesItsVersion) {
  const struct {
    const char* old;
    const char* replacement;
    bool is_read;
  } rows[] = {{R"("canary":)", R"("of_a_later_release":1,"canary":)", true},
              {R"("signs":[)", R"("signs":["of_a_later_release",)", false},
              {R"("format":1)", R"("format":2)", false},
              {R"("exit_code":1)", R"("exit_code":6)", false},
              {R"("failure_count":1)", R"("failure_count":2)", false},
              // The later release has given this excuse up.
              {R"("signs":[)", R"("signs":["exit","disk_error",)", false}};
  for (const auto& row : rows) {
    std::string text = to_json(report_of({outcome(1, false), outcome(2, true)}));
    ASSERT_THAT(text, HasSubstr(row.old));
    boost::replace_all(text, row.old, row.replacement);
    boost::replace_all(text, KEELSON_VERSION, "0.100.0");
    const Result<GateReport> read = gate_report_from_json(text);
    ASSERT_EQ(read.has_value(), row.is_read) << row.replacement;
    if (read) {
      EXPECT_EQ(exit_code(*read), ExitCode::broken);
    } else {
      EXPECT_THAT(read.error().message, HasSubstr("needs Keelson 0.100.0 or later"));
    }
  }
}

TEST(GateReportTest, WhatIsNoReportIsRefused) {
  EXPECT_FALSE(gate_report_from_json(R"({"scenarios":1,"regressions":[],"canary":""})"));
  EXPECT_FALSE(gate_report_from_json("").has_value());
  EXPECT_FALSE(gate_report_from_json("[1]").has_value());
  EXPECT_FALSE(gate_report_from_json("{\"scenario\": \"pause\"}").has_value());
}

}  // namespace
}  // namespace keelson::simulate
