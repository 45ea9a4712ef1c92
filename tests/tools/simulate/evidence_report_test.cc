#include "tools/engine/reports/evidence_report.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>

#include "scenarios/base/test_events.h"
#include "tools/engine/reports/summary_text.h"
#include "tools/engine/reports/test_report.h"
#include "tools/engine/workers/world_evidence.h"
#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/gate/gate_text.h"

namespace keelson::simulate {
namespace {

using scenarios::Evidence;
using ::testing::HasSubstr;
using ::testing::Not;

Summary summary_with(const std::function<void(Evidence&)>& change) {
  Outcome outcome{.scenario = built_in("my.toml")};
  outcome.evidence = {.is_counted = true,
                      .operations = 12,
                      .faults = {{"crash", 1}, {"pause", 2}},
                      .promises = {{"history", 1}, {"program", 1}}};
  change(outcome.evidence);
  Summary summary;
  summary.scenario = outcome.scenario;
  for (int seed = 0; seed < 10; ++seed) summary.add(*outcome_from_json(to_json_line(outcome)));
  return summary;
}

// The gate has a second scenario, whose evidence must not make up for that of the first.
GateReport gate_with(const Summary& summary) {
  GateReport report;
  report.canary = "was seen";
  report.scenarios = {summary, summary_with([](Evidence&) {})};
  report.scenarios.back().scenario = built_in("other.toml");
  return *gate_report_from_json(to_json(report));
}

struct EvidenceCase {
  std::function<void(Evidence&)> change;
  const char* words;
};

TEST(EvidenceReportTest, OnlyTheSeedsThatCountTheirCallsDecideWhetherThoseAreFew) {
  struct Case {
    std::uint64_t calls;
    bool do_failures_count;
    bool is_few;
  };
  for (const Case& each :
       {Case{20, false, false}, Case{5, false, true}, Case{20, true, false}, Case{5, true, true}}) {
    Summary summary;
    for (std::uint64_t seed = 0; seed < 30; ++seed) {
      Outcome outcome{.scenario = built_in("my.toml"), .seed = seed};
      if (seed >= 6) outcome.failure = scenarios::Failure{};
      if (!outcome.failure || each.do_failures_count) {
        outcome.counts[std::string(scenarios::kCountOfCalls) + "user|done||put"] = each.calls;
        outcome.counts[kRunsWithCalls] = 1;
      }
      summary.add(outcome);
    }
    EXPECT_EQ(doubtful_wishes(summary).size(), each.is_few ? 1U : 0U);
  }
}

TEST(EvidenceReportTest, AVerdictNamesItsEvidence) {
  EXPECT_THAT(
      conclusion_as_text(summary_with([](Evidence&) {}), false),
      ::testing::EndsWith("\nHeld: no promise was broken in 10 seeds, with 120 operations, "
                          "30 faults (20 pause, 10 crash) and the promises 'history' and "
                          "'program'. The storm left out network faults, kills, disk "
                          "errors, wrong clocks, clock jumps and damage to stored data.\n"));
}

TEST(EvidenceReportTest, WithoutEvidenceNothingHasHeld) {
  const EvidenceCase table[] = {
      {[](Evidence& each) { each.operations = 0; }, "add a [[client]]"},
      {[](Evidence& each) { each.faults = {}; }, "the storm allows none"},
      {[](Evidence& each) {
         each.faults = {{"partition", 0}};
       },
       "'partition' never had an effect"},
      {[](Evidence& each) { each.promises = {}; }, "no promise was checked"},
      {[](Evidence& each) { each = {}; }, "add faults to the scenario"}};
  for (const auto& [change, words] : table) {
    const Summary summary = summary_with(change);
    EXPECT_THAT(conclusion_as_text(summary, false), HasSubstr(words));
    EXPECT_THAT(conclusion_as_text(summary, false), HasSubstr("\nVacuous: "));
    EXPECT_EQ(exit_code(gate_with(summary)), ExitCode::vacuous) << words;
    EXPECT_THAT(to_text(gate_with(summary)), Not(HasSubstr("held")));
    EXPECT_THAT(to_junit(gate_with(summary)), HasSubstr(words));
  }
}

TEST(EvidenceReportTest, WeakEvidenceIsAWarning) {
  const EvidenceCase table[] = {
      {[](Evidence& each) { std::swap(each.operations, each.health_checks); },
       "warning: only health checks used the system"},
      {[](Evidence& each) { each.faults["ring"] = 0; }, "warning: 'ring' never had an effect"},
      {[](Evidence& each) { each.accepted["entry"] = 0; }, "no failure matched the accepted entry"},
      {[](Evidence& each) { each.accepted["entry"] = 1; }, "accepted in 10 seeds: entry"},
      {[](Evidence& each) { each.warnings["n1 exited"] = 1; }, "n1 exited (10 of 10 seeds)"}};
  for (const auto& [change, words] : table) {
    const Summary summary = summary_with(change);
    EXPECT_THAT(conclusion_as_text(summary, false), HasSubstr(words));
    EXPECT_EQ(exit_code(gate_with(summary)), ExitCode::held) << words;
    EXPECT_THAT(to_text(gate_with(summary)), HasSubstr(words));
    EXPECT_THAT(to_junit(gate_with(summary)), HasSubstr(words));
  }
}

}  // namespace
}  // namespace keelson::simulate
