// No excuse hides another bug, and no excused failure is red, however the runs are added up.
#include <gtest/gtest.h>

#include <algorithm>
#include <boost/json.hpp>
#include <functional>

#include "sim/choices.h"
#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {
namespace {

using scenarios::Finding;
using scenarios::Question;
using scenarios::Rule;
using scenarios::Sign;

Finding of_server(const char* promise, const char* kind, scenarios::Signs signs,
                  const char* signal = "") {
  return {promise, kind, kind, {.program = "/bin/db", .signal = signal}, std::move(signs)};
}

Finding of_test(const char* name, const char* cause, scenarios::Signs signs = {},
                bool is_unfinished = false) {
  Finding finding("command", std::string(is_unfinished ? "unfinished test " : "test ") + name,
                  cause, {.test = name, .causes = {cause}}, std::move(signs));
  finding.note(Sign::tested_command);
  finding.is_unfinished = is_unfinished;
  return finding;
}

// A failure has its own signs, and gets those of its circumstances. A bug gets only the latter.
struct ExcusableCase {
  Rule rule;
  Finding failure;
  scenarios::Signs circumstances = {};
  std::function<void(Policy&)> allow = {};
};

std::vector<ExcusableCase> excusable_cases() {
  const Finding exit = of_server("program", "exit code 1", {Sign::exit});
  const Finding abort = of_server("program", "abort", {Sign::crash}, "SIGABRT");
  Finding hasty = of_test("hasty", "too late");
  hasty.need = scenarios::need::kLongDelay;
  hasty.diagnosis = {.text = "It assumes 5 ms.", .delay_ns = 5'000'000};
  const auto lists = [](const scenarios::KnownCause& entry) {
    return [entry](Policy& policy) { policy.list.push_back(entry); };
  };
  return {{Rule::trial, of_server("linearizable", "lost", {Sign::trial})},
          {Rule::exit_code, of_server("program", "child", {Sign::crash, Sign::inside_command})},
          {Rule::may_crash,
           of_server("program", "trap", {Sign::crash}, "SIGTRAP"),
           {},
           [](Policy& policy) {
             policy.allowed_crashes = {{"d*", "SIGTRAP"}};
           }},
          {Rule::disk_error, exit, {Sign::disk_error}},
          {Rule::stop,
           abort,
           {Sign::disk_error},
           [](Policy& policy) { policy.stops_at_disk_error = true; }},
          {Rule::damage, exit, {Sign::damaged_disk}},
          {Rule::action, exit, {Sign::after_action, Sign::during_action}},
          {Rule::restart, exit, {Sign::after_fault, Sign::restart_policy, Sign::lost_peer}},
          {Rule::reset, of_test("sum", "connection reset", {Sign::reset})},
          {Rule::list,
           of_test("sum", "`no errors` <- KeyError"),
           {},
           lists({"command/test sum", "`no errors` <- KeyError"})},
          {Rule::accept,
           of_test("shop.mean", "0"),
           {},
           [](Policy& policy) {
             policy.accepted = {{"command", "", "known", "mean"}};
           }},
          {Rule::slow_requests,
           of_test("sum", "timeout", {Sign::timed_out}),
           {Sign::slow_requests, Sign::passes_when_fast}},
          {Rule::timing, hasty, {}, lists({scenarios::kTimingAssumption})},
          {Rule::left_to_seeds,
           of_test("sum", "late", {Sign::beside_stored}),
           {},
           lists({scenarios::kTimingAssumption})},
          {Rule::before, of_test("sum", "an old race"), {}, [](Policy& policy) {
             policy.has_earlier_build = true;
           }}};
}

// A server and a suite each crash, hang, and give wrong results.
std::vector<Finding> unrelated_bugs() {
  return {of_server("program", "double free", {Sign::crash, Sign::memory_error}, "SIGABRT"),
          of_server("program", "nil pointer", {Sign::exit, Sign::uncaught, Sign::memory_error}),
          of_server("answer within", "silence", {}),
          of_server("linearizable", "lost", {}),
          of_server("workload", "a wrong sum", {Sign::gave_up, Sign::uncaught, Sign::admits_bug}),
          of_test("shop.mean", "a crash", {}, true),
          of_test("hasty", "a hang", {}, true),
          of_test("hasty", "too late"),
          of_test("sum", "`no errors` <- IndexError")};
}

// The earlier build has only the old race.
void answer_all(Finding& finding) {
  finding.answered = {Question::slowness, Question::need, Question::diagnosis,
                      Question::earlier_build};
  finding.before = {.is_found = finding.message == "an old race", .can_pass = true};
}

Finding amid(const ExcusableCase& excusable, Finding finding) {
  finding.signs.insert(excusable.circumstances.begin(), excusable.circumstances.end());
  return finding;
}

Rule rule_after_answers(Finding finding, const Policy& policy) {
  answer_all(finding);
  return decide(finding, policy).rule;
}

TEST(VerdictTest, EachRuleExcusesItsFailureAndNoBugBesideIt) {
  const std::vector<ExcusableCase> cases = excusable_cases();
  ASSERT_EQ(std::ssize(cases) + 2, std::ranges::count(scenarios::excuse_reference(), '\n'));
  for (const ExcusableCase& each : cases) {
    SCOPED_TRACE(name_of_rule(each.rule));
    Policy policy;
    if (each.allow) {
      EXPECT_EQ(rule_after_answers(amid(each, each.failure), policy), Rule::none);
      each.allow(policy);
    }
    EXPECT_EQ(rule_after_answers(amid(each, each.failure), policy), each.rule);
    EXPECT_EQ(rule_after_answers(each.failure, policy) == each.rule, each.circumstances.empty());
    for (const Finding& bug : unrelated_bugs())
      EXPECT_EQ(rule_after_answers(amid(each, bug), policy), Rule::none) << bug.message;
  }
}

TEST(VerdictTest, OnlyASignificantDifferenceBlamesAChange) {
  using enum scenarios::Age;
  const std::pair<scenarios::EarlierResult, scenarios::Age> table[] = {
      {{true, true, 100, {20, 100}, {30, 100}}, older},
      {{true, true, 100, {2, 100}, {30, 100}}, newer},
      {{true, true, 17, {5, 17}, {13, 17}}, older},
      {{true, true, 900, {300, 900}, {500, 900}}, older},
      {{true, true, 40, {1, 40}, {6, 40}}, unknown},
      {{true, true, 4, {0, 4}, {0, 4}}, older},  // Only its own seed has failed there.
      {{true, false, 20, {20, 20}, {20, 20}}, unknown},
      {{false, true, 27, {0, 27}, {1, 27}}, unknown},
      {{false, true, 900, {0, 900}, {6, 900}}, unknown},
      {{false, true, 900, {0, 900}, {7, 900}}, newer},
      {{false, true, 4, {0, 4}, {4, 4}}, unknown},
      {{false, true, 5, {0, 5}, {5, 5}}, newer}};
  for (const auto& [result, age] : table)
    EXPECT_EQ(age_of(result), age) << result.now.failed << " of " << result.runs;
}

TEST(VerdictTest, AFailureIsUndecidedUntilTheEarlierBuildHasAnswered) {
  Summary summary;
  summary.add({.scenario = built_in("pause"), .found = {of_test("sum", "a race")}});
  summary.review({.has_earlier_build = true});
  EXPECT_EQ(summary.exit_code(), ExitCode::vacuous);
  Summary merged = *summary_from_json(to_json(summary));
  merged.review({});
  EXPECT_EQ(merged.exit_code(), ExitCode::vacuous);
  merged.review({.allows_undecided = true});
  EXPECT_EQ(merged.exit_code(), ExitCode::held);
  merged.add({.scenario = built_in("pause"), .found = {of_test("mean", "a bug")}});
  EXPECT_EQ(merged.exit_code(), ExitCode::broken);
}

// Draws a gate: its rules, its shards, and the seeds that fail.
class DrawnGate {
 public:
  explicit DrawnGate(std::uint64_t seed) : choices_(seed), excusable_(cases_[draw(cases_.size())]) {
    for (const ExcusableCase& each : cases_) {
      if (each.allow && (&each == &excusable_ || draw(2) == 0)) each.allow(policy_);
    }
    runs_.resize(1 + draw(6));
    for (auto& run : runs_) run.resize(draw(2), amid(excusable_, excusable_.failure));
  }

  void plant_bug() {
    const std::vector<Finding> bugs = unrelated_bugs();
    Finding bug = amid(excusable_, bugs[draw(bugs.size())]);
    if (draw(4) == 0) bug.origin = scenarios::Origin::baseline;
    std::vector<Finding>& run = runs_[draw(runs_.size())];
    run.insert(draw(2) == 0 ? run.begin() : run.end(), bug);
  }

  // Either the shards or only `merge` may have the policy.
  GateReport merged() {
    const bool is_late = draw(3) == 0;
    const std::uint64_t shards = 1 + draw(3);
    GateReport whole;
    for (std::uint64_t index = 0; index < shards; ++index) {
      GateReport report;
      report.scenarios = {shard(index, shards, is_late ? Policy() : policy_)};
      if (draw(8) == 0) report = *gate_report_from_json(to_json(report));
      EXPECT_TRUE(merge_into(whole, report).has_value());
    }
    whole.scenarios.at(0).review(is_late || draw(2) == 0 ? policy_ : Policy());
    return whole;
  }

  std::uint64_t failures() const {
    std::uint64_t count = 0;
    for (const auto& run : runs_) count += run.size();
    return count;
  }

 private:
  std::uint64_t draw(std::uint64_t bound) { return choices_.stream("gate").choose(bound); }

  Summary shard(std::uint64_t index, std::uint64_t shards, const Policy& policy) const {
    Summary summary;
    summary.scenario = built_in("pause");
    for (std::uint64_t seed = index; seed < runs_.size(); seed += shards) {
      Outcome outcome{.scenario = summary.scenario, .seed = seed, .found = runs_[seed]};
      outcome.failure = review_run(outcome.found, policy);
      summary.add(outcome);
    }
    summary.review(policy);
    for (const Finding& each : summary.ledger.all(std::not_fn(&Finding::is_excused)))
      summary.ledger.learn(each.key, [&](Finding& asked) { answer_all(asked); });
    return summary;
  }

  sim::Choices choices_;
  const std::vector<ExcusableCase> cases_ = excusable_cases();
  const ExcusableCase& excusable_;
  Policy policy_;
  std::vector<std::vector<Finding>> runs_;
};

TEST(VerdictTest, AShardThatHasFoundAFailureBeforeTheChangeSettlesAnUndecidedOne) {
  const auto ledger_with = [](const scenarios::EarlierResult& result) {
    Finding failure = unrelated_bugs().front();
    scenarios::Ledger ledger;
    ledger.add({failure});
    Policy policy;
    policy.has_earlier_build = true;
    ledger.review(policy);
    ledger.learn(failure.identity(), [&](Finding& asked) {
      asked.before = result;
      asked.answered.insert(scenarios::Question::earlier_build);
    });
    return ledger;
  };
  const auto undecided_with = [&](std::uint64_t failed) {
    return ledger_with(
        {.can_pass = true, .runs = 99, .then = {0, 99}, .now = {failed, 99}, .is_undecided = true});
  };
  for (const auto& [failed, red] : {std::pair(2U, 0U), std::pair(6U, 3U)}) {
    const scenarios::Ledger shards[] = {undecided_with(1), undecided_with(failed),
                                        ledger_with({.is_found = true, .can_pass = true})};
    std::vector<std::size_t> order = {0, 1, 2};
    do {
      scenarios::Ledger merged;
      for (const std::size_t each : order) merged.add(shards[each]);
      EXPECT_EQ(merged.totals().red, red);
    } while (std::ranges::next_permutation(order).found);
  }
}

TEST(VerdictTest, AGateIsRedExactlyIfItHasABug) {
  for (std::uint64_t seed = 1; seed <= 2500; ++seed) {
    DrawnGate gate(seed);
    ASSERT_NE(exit_code(gate.merged()), ExitCode::broken) << seed;
    gate.plant_bug();
    const GateReport report = gate.merged();
    ASSERT_EQ(exit_code(report), ExitCode::broken) << seed;
    const scenarios::Ledger& ledger = report.scenarios.at(0).ledger;
    ASSERT_EQ(ledger.totals().red, 1U) << seed;
    ASSERT_EQ(ledger.book().seen, gate.failures()) << seed;
  }
}

TEST(VerdictTest, AReportThatHasLostAFailureIsRefused) {
  Summary summary;
  summary.add({.scenario = built_in("pause"), .failure = of_server("lease", "two", {})});
  boost::json::value report = boost::json::parse(to_json(summary));
  EXPECT_TRUE(summary_from_json(boost::json::serialize(report)).has_value());
  report.at("ledger").at("findings") = boost::json::object();
  report.at("ledger").at("runs") = boost::json::array();
  EXPECT_FALSE(summary_from_json(boost::json::serialize(report)).has_value());
}

}  // namespace
}  // namespace keelson::simulate
