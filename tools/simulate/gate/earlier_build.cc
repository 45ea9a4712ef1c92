// Tested by tests/tools/test_before.py.
#include "tools/simulate/gate/earlier_build.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/faults/fault_families.h"
#include "scenarios/base/fingerprint.h"
#include "scenarios/base/search.h"
#include "sim/shrinking/shrink.h"
#include "tools/simulate/failures/failure_search.h"
#include "tools/simulate/gate/other_checkout.h"
#include "tools/simulate/reports/turns.h"
#include "tools/simulate/reruns/diagnoses.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/workers/worker.h"

namespace keelson::simulate {

namespace {

constexpr std::int64_t kSearchMsBefore = 120'000;
// The rest of the time is for explaining what is new.
constexpr std::int64_t kPercentToSearchBefore = 25;
constexpr std::uint64_t kFailuresToCompareRates = 4;
constexpr std::uint64_t kMostRunsOfRate = 100;
constexpr std::uint64_t kMostRunsToPass = 20;

// The paths and offsets in a fingerprint differ between two builds.
bool is_same_kind(const scenarios::Failure& earlier, const scenarios::Failure& now) {
  return scenarios::is_listed_as(earlier.fingerprint, now.fingerprint);
}

// An edit above an assertion changes its line. The same seed then fails at the same moment, in the
// same file, and with the same words of the test.
bool is_moved_assertion(const scenarios::Failure& earlier, const scenarios::Failure& now) {
  const auto facts_of = [](const scenarios::Failure& failure) {
    const std::string place = failure.fingerprint.substr(failure.fingerprint.rfind('/') + 1);
    return std::tuple(failure.oracle, failure.at, place.substr(0, place.find(':')),
                      failure.message.substr(failure.message.find('\n') + 1));
  };
  return now.oracle == scenarios::promise::kAssertion && facts_of(earlier) == facts_of(now);
}

// A fault without a family only shapes the others, or needs no storm.
std::set<const scenarios::FaultFamily*> families_among(const scenarios::NeededFaults& needs) {
  std::set<const scenarios::FaultFamily*> families;
  for (const auto& each : needs.faults) families.insert(scenarios::family_of_fault(each.name));
  families.erase(nullptr);
  return families;
}

// A search that was cut short has left faults that may be needless.
bool may_be_same_need(const scenarios::NeededFaults& one, const scenarios::NeededFaults& other) {
  const auto may_be_none = [](const scenarios::NeededFaults& needs) {
    return needs.proof != scenarios::NeededFaults::Proof::needed || families_among(needs).empty();
  };
  const auto families = families_among(one);
  return (may_be_none(one) && may_be_none(other)) ||
         std::ranges::find_first_of(families, families_among(other)) != families.end();
}

}  // namespace

EarlierBuild::EarlierBuild(const GateOptions& options, ScenarioSpec scenario, WorkerPool& pool)
    : options_(options),
      scenario_(scenario.is_described() ? scenario_in_checkout(scenario, options.before)
                                        : Result<ScenarioSpec>(scenario)),
      present_(std::move(scenario)),
      present_pool_(pool),
      own_pool_(pool.size(), options.policy, options.before),
      pool_(present_.is_described() ? pool : own_pool_) {}

std::string EarlierBuild::folder() const {
  const scenarios::Search* const search =
      scenario_ ? search_of(*find_scenario(*scenario_)) : nullptr;
  return search != nullptr ? search->folder() : "";
}

void EarlierBuild::start() {
  if (!scenario_ || std::exchange(has_started_, true)) return;
  const Outcome outcome =
      run_one(pool_, {.scenario = *scenario_, .times = options_.times, .wants_build = true});
  note_failures(outcome);
  Result<void> checked;
  if (outcome.build.empty()) {
    checked = Error{ErrorCode::not_found,
                    outcome.is_cut_off        ? "no time was left to run it; raise --time"
                    : present_.is_described() ? "its baseline did not end"
                                              : fmt::format("{} cannot run the scenario '{}'",
                                                            options_.before, present_.name())};
  } else if (present_.is_described()) {
    checked = check_is_other_code(present_, *scenario_, options_.before, outcome.files_of_baseline);
  }
  if (!checked) scenario_ = checked.error();
}

Job EarlierBuild::job_of(std::uint64_t seed) const {
  return {.scenario = *scenario_, .seed = seed, .times = options_.times, .wants_needs = true};
}

bool EarlierBuild::is_old(const Finding& finding) const {
  return is_among(found_, finding, options_.policy);
}

std::vector<scenarios::Finding> EarlierBuild::findings_in(const Outcome& outcome) const {
  std::vector<Finding> findings = findings_of(outcome);
  for (Finding& each : findings) {
    if (moved_.contains(each.fingerprint)) each.fingerprint = moved_.at(each.fingerprint);
  }
  return findings;
}

// An exit that a fault explains there must not excuse one that nothing explains here.
void EarlierBuild::note_failures(const Outcome& outcome) {
  for (Finding& each : findings_in(outcome)) {
    each.key = each.identity();
    const bool is_bug = !each.is_excused() || accepts_bug(each.decision.rule);
    if (is_bug && std::ranges::count(found_, each.key, &Finding::key) == 0)
      found_.push_back(std::move(each));
  }
}

// A change elsewhere mostly leaves a seed as it was.
void EarlierBuild::repeat_seeds(const std::vector<Finding>& findings) {
  std::vector<Job> jobs;
  std::set<std::vector<scenarios::KnownCause>> causes;
  for (const Finding& each : findings) {
    if (is_old(each) || !causes.insert(entries_for(each)).second) continue;
    searched_runs_[each.fingerprint] += is_time_up() ? 0 : 1;
    if (std::ranges::count(jobs, each.seed, &Job::seed) == 0) jobs.push_back(job_of(each.seed));
  }
  for (const Outcome& each : run_all(pool_, jobs, "")) {
    const auto is_in_place = [&](const Finding& one) { return is_same_kind(*each.failure, one); };
    for (const Finding& present : findings) {
      if (!each.failure) break;
      const bool has_moved = present_.is_test() && each.seed == present.seed &&
                             is_moved_assertion(*each.failure, present) &&
                             std::ranges::none_of(findings, is_in_place);
      if (has_moved) moved_.try_emplace(each.failure->fingerprint, present.fingerprint);
      if (has_moved || is_in_place(present))
        failing_jobs_.try_emplace(present.fingerprint, job_of(each.seed));
    }
    note_failures(each);
  }
}

// A checkout that was not built, or lacks a file, fails in every run. A test that has not failed in
// the baseline there has passed in it.
bool EarlierBuild::can_pass(const Finding& finding) {
  const auto may_always_fail = [&](const Finding& old) {
    return is_same_kind(old, finding) &&
           (old.fails_anyway || !old.has(scenarios::Sign::tested_command));
  };
  if (std::ranges::none_of(found_, may_always_fail)) return true;
  if (can_pass_.contains(finding.fingerprint)) return can_pass_.at(finding.fingerprint);
  const auto stops_it = [&](const Finding& old) {
    return old.origin == scenarios::Origin::seed &&
           (is_same_kind(old, finding) ||
            (!old.is_excused() && (old.is_unfinished || old.facts.test.empty())));
  };
  bool& has_passed = can_pass_[finding.fingerprint];
  OrderedRuns runs(pool_);
  runs.set_budget(kSearchMsBefore);
  runs.run(
      [&](std::size_t nth) {
        return job_of(scenarios::seed_in_part_of(finding.seed, finding.seed + 1 + nth));
      },
      [&](std::size_t nth, const Outcome& outcome) {
        has_passed = std::ranges::none_of(findings_in(outcome), stops_it);
        return !has_passed && nth + 1 < kMostRunsToPass;
      });
  return has_passed;
}

// Returns the number of its runs.
std::uint64_t EarlierBuild::search(const Finding& finding) {
  Outcome failed = run_one(present_pool_, {.scenario = present_,
                                           .seed = finding.seed,
                                           .times = options_.times,
                                           .wants_choices = true,
                                           .wants_faults = true});
  if (failed.is_cut_off) return 0;
  failed.scenario = *scenario_;
  sim::Repro repro = repro_of(failed, sim::by_stream(failed.choices), options_.out_directory + "/");
  // Without a rate, the search would leave the plain seeds of a built-in scenario to a gate.
  if (!present_.is_described()) repro.rates[kPlainRuns] = {1, kMostRunsOfRate};
  OrderedRuns runs(pool_);
  runs.set_budget(options_.search_ms.value_or(kSearchMsBefore));
  runs.set_activity("searching before the change");
  Job again = job_of(repro.seed);
  again.fixed = repro.choices;
  again.wants_faults = true;
  const Outcome replayed = runs.run_alone(again);
  const auto is_it = [&](const Outcome& outcome) {
    note_failures(outcome);
    return is_old(finding);
  };
  if (replayed.is_cut_off) return 0;
  const SearchResult result =
      is_it(replayed) ? SearchResult{.failing = again}
                      : search_for_failure(runs, repro, replayed, repro.seed + 1, is_it);
  if (is_old(finding) && result.failing)
    failing_jobs_.try_emplace(finding.fingerprint, *result.failing);
  return 1 + result.runs;
}

// A test's own need does not cover the faults of a storm. Those take many runs to find, which are
// spared if the same seed fails there at the same moment.
bool EarlierBuild::needs_same_faults(const Finding& finding) {
  const auto old = std::ranges::find_if(found_, [&](const Finding& each) {
    return is_same_kind(each, finding) && each.origin == scenarios::Origin::seed;
  });
  if (old == found_.end() || finding.origin != scenarios::Origin::seed || !finding.need.empty() ||
      !failing_jobs_.contains(finding.fingerprint) ||
      (old->seed == finding.seed && old->at == finding.at))
    return true;
  OrderedRuns runs(pool_);
  runs.set_budget(options_.search_ms.value_or(kSearchMsBefore));
  const auto needs_of = [&](const Job& job, const Finding& failed) {
    const bool is_open = failed.facts.needs.proof == scenarios::NeededFaults::Proof::struck;
    return is_open ? find_needs_of_run(runs, job, failed) : failed.facts.needs;
  };
  old->facts.needs = needs_of(failing_jobs_.at(finding.fingerprint), *old);
  return may_be_same_need(
      old->facts.needs,
      needs_of({.scenario = present_, .seed = finding.seed, .times = options_.times}, finding));
}

// It stops once so many runs have failed that the rate cannot be far below `now`. A later call for
// the same thing goes on from there.
sim::Rate EarlierBuild::measure(const std::string& what, std::uint64_t like, sim::Rate now,
                                const scenarios::Ledger::Filter& is_it) {
  sim::Rate& then = rates_[what];
  const std::uint64_t first = like + 1 + then.runs;
  const TimeLimit limit(time_left_ms() / 2);
  OrderedRuns runs(pool_);
  runs.set_budget(kSearchMsBefore);
  const auto job = [&](std::size_t nth) {
    return job_of(scenarios::seed_in_part_of(like, first + nth));
  };
  const auto goes_on = [&] {
    return then.runs < kMostRunsOfRate &&
           scenarios::is_far_more_frequent(now, {then.failed, kMostRunsOfRate}, false);
  };
  if (!goes_on()) return then;
  runs.run(job, [&](std::size_t, const Outcome& outcome) {
    std::vector<Finding> found = findings_in(outcome);
    (void)review_run(found, options_.policy);  // An earlier release ignores the job's policy.
    const bool has_it = std::ranges::any_of(found, [&](const Finding& each) {
      return each.origin == scenarios::Origin::seed && is_it(each);
    });
    then = {then.failed + (has_it ? 1 : 0), then.runs + 1};
    return goes_on();
  });
  return then;
}

void EarlierBuild::compare_listed_rates(scenarios::Ledger& ledger) {
  for (const auto& entry : std::map(ledger.book().too_frequent)) {
    const auto is_its = [&](const Finding& each) {
      return each.decision.entries.contains(entry.first);
    };
    ledger.compare_earlier_rate(
        entry.first, measure(entry.first, ledger.all(is_its).at(0).seed, entry.second, is_its));
  }
}

// A rate counts all seeds with the same causes, whatever they need.
void EarlierBuild::compare_rates(const Summary& summary, const Finding& finding,
                                 const std::vector<Finding>& all,
                                 scenarios::EarlierResult& result) {
  const auto is_alike = [&](const Finding& each) {
    return each.origin == scenarios::Origin::seed && each.facts.causes == finding.facts.causes &&
           is_same_kind(each, finding);
  };
  std::uint64_t seeds = 0;
  for (const Finding& each : all) seeds += is_alike(each) && is_old(each) ? each.seeds : 0;
  if (seeds < kFailuresToCompareRates) return;
  result.now = rate_of_failure(summary, finding.fingerprint, seeds);
  result.then = measure(fmt::format("{} {}", finding.fingerprint, finding.facts.causes),
                        finding.seed, result.now, is_alike);
  result.is_divided = is_divided(summary);
}

// A finding that was old is compared again, because later seeds may have raised its rate.
void EarlierBuild::examine(Summary& summary) {
  const std::vector<Finding> findings = summary.ledger.all([](const Finding& each) {
    return each.is_excused() ? each.decision.rule == scenarios::Rule::before : can_be_excused(each);
  });
  if (!findings.empty() || summary.has_too_frequent()) start();
  if (!scenario_) {
    summary.notes.insert("--before excuses nothing: " + scenario_.error().message);
    return;
  }
  repeat_seeds(findings);
  std::map<std::vector<scenarios::KnownCause>, Finding> sought;
  for (const Finding& each : findings) {
    if (!each.is_excused() && !is_old(each) && can_pass(each))
      sought.emplace(entries_for(each), each);
  }
  const std::int64_t share_ms =
      time_left_ms() * kPercentToSearchBefore / 100 / std::max<std::int64_t>(std::ssize(sought), 1);
  for (const auto& [causes, each] : sought) {
    const TimeLimit limit(share_ms);
    if (!is_old(each)) searched_runs_[each.fingerprint] += search(each);
  }
  for (const Finding& each : findings) {
    scenarios::EarlierResult result = each.before;
    if (!each.is_excused()) {
      result = {.can_pass = can_pass(each), .runs = searched_runs_[each.fingerprint]};
      const TimeLimit limit(time_left_ms() * kPercentToSearchBefore / 100);
      result.is_found = is_old(each) && needs_same_faults(each);
    }
    if (result.is_found && result.can_pass) compare_rates(summary, each, findings, result);
    summary.ledger.learn(each.key, [&](Finding& asked) {
      asked.before = result;
      asked.answered.insert(scenarios::Question::earlier_build);
    });
  }
  compare_listed_rates(summary.ledger);
}

}  // namespace keelson::simulate
