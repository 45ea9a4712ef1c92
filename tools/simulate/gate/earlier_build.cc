// Tested by tests/tools/test_before.py.
#include "tools/simulate/gate/earlier_build.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/stage/promise_table.h"
#include "scenarios/stage/search.h"
#include "sim/shrinking/shrink.h"
#include "tools/simulate/failures/failure_search.h"
#include "tools/simulate/gate/other_checkout.h"
#include "tools/simulate/reports/turns.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/workers/known_failures.h"
#include "tools/simulate/workers/worker.h"

namespace keelson::simulate {

namespace {

constexpr std::int64_t kSearchMsBefore = 120'000;
// The rest of the time is for explaining what is new.
constexpr std::int64_t kPercentToSearchBefore = 25;
constexpr std::uint64_t kFailuresToCompareRates = 10;
constexpr std::uint64_t kMostRunsOfRate = 100;

std::vector<scenarios::KnownCause> causes_in(const Outcome& outcome) {
  Summary one;
  one.scenario = outcome.scenario;
  one.add(outcome);
  std::vector<scenarios::KnownCause> causes;
  for (const DistinctFailure& each : distinct_failures(one)) {
    std::ranges::copy(
        scenarios::entries_for(each.fingerprint, each.group.facts.causes, each.group.need),
        std::back_inserter(causes));
  }
  return causes;
}

// Returns the entry for the first of its causes that the list lacks.
std::string unlisted_entry(const DistinctFailure& failure) {
  const scenarios::SeedGroup& group = failure.group;
  for (const auto& entry :
       scenarios::entries_for(failure.fingerprint, group.facts.causes, group.need)) {
    if (known_failures()
            .entries_for(entry.fingerprint, {.causes = {entry.cause}}, entry.need)
            .empty())
      return entry.text();
  }
  return failure.fingerprint;
}

// Joins the groups that only a diagnosis would tell apart.
std::vector<DistinctFailure> failures_by_cause(const Summary& summary) {
  std::vector<DistinctFailure> joined;
  std::vector<DistinctFailure> all = distinct_failures(summary);
  std::ranges::stable_sort(all, {}, [](const auto& each) { return each.group.effort; });
  for (const DistinctFailure& each : all) {
    const auto same = std::ranges::find_if(joined, [&](const DistinctFailure& other) {
      return other.fingerprint == each.fingerprint && other.group.need == each.group.need &&
             other.group.facts.causes == each.group.facts.causes;
    });
    if (same == joined.end()) {
      joined.push_back(each);
    } else {
      same->group.seeds += each.group.seeds;
    }
  }
  return joined;
}

}  // namespace

EarlierBuild::EarlierBuild(const GateOptions& options, ScenarioSpec scenario, WorkerPool& pool)
    : options_(options),
      scenario_(scenario.is_described() ? scenario_in_checkout(scenario, options.before)
                                        : Result<ScenarioSpec>(scenario)),
      present_(std::move(scenario)),
      present_pool_(pool),
      own_pool_(pool.size(), options.before),
      pool_(present_.is_described() ? pool : own_pool_),
      found_(known_failures().causes) {}

std::string EarlierBuild::folder() const {
  const scenarios::Search* const search =
      scenario_ ? search_of(*find_scenario(*scenario_)) : nullptr;
  return search != nullptr ? search->folder() : "";
}

std::optional<Job> EarlierBuild::job_of_baseline() const {
  if (!scenario_ || !present_.is_described()) return std::nullopt;
  return Job{.scenario = *scenario_, .times = options_.times, .wants_build = true};
}

void EarlierBuild::take_baseline(const Outcome& outcome) {
  const Result<void> checked =
      outcome.build.empty()
          ? Result<void>(Error{ErrorCode::timed_out, "its baseline did not end"})
          : check_is_other_code(present_, *scenario_, options_.before, outcome.files_of_baseline);
  if (!checked) scenario_ = checked.error();
}

void EarlierBuild::check_has_scenario() {
  if (!scenario_ || present_.is_described()) return;
  const Outcome outcome = run_one(pool_, {.scenario = present_, .wants_build = true});
  if (outcome.is_cut_off || !outcome.build.empty()) return;
  scenario_ = Error{ErrorCode::not_found, fmt::format("{} cannot run the scenario '{}'",
                                                      options_.before, present_.name())};
}

Job EarlierBuild::job_of(std::uint64_t seed) const {
  return {.scenario = *scenario_, .seed = seed, .times = options_.times, .wants_needs = true};
}

bool EarlierBuild::is_old(const DistinctFailure& failure) const {
  const scenarios::SeedGroup& group = failure.group;
  return !excuses_for(found_, failure.fingerprint, group.facts.causes, group.need).empty();
}

// A worker can die for many reasons, so its death excuses no other.
void EarlierBuild::note_failures(const Outcome& outcome) {
  if (outcome.failure && outcome.failure->oracle == scenarios::promise::kProcess) return;
  for (const scenarios::KnownCause& cause : causes_in(outcome)) {
    if (std::ranges::count(found_, cause) == 0) found_.push_back(cause);
  }
}

// A change elsewhere mostly leaves a seed as it was.
void EarlierBuild::repeat_seeds(const std::vector<DistinctFailure>& failures) {
  std::vector<Job> jobs;
  for (const DistinctFailure& each : failures) {
    if (!is_old(each) && std::ranges::count(jobs, each.group.seed, &Job::seed) == 0)
      jobs.push_back(job_of(each.group.seed));
  }
  for (const Outcome& each : run_all(pool_, jobs, "")) note_failures(each);
}

// Returns the number of its runs.
std::uint64_t EarlierBuild::search(const DistinctFailure& failure) {
  Outcome failed = run_one(present_pool_, {.scenario = present_,
                                           .seed = failure.group.seed,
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
    return is_old(failure);
  };
  if (replayed.is_cut_off) return 0;
  if (is_it(replayed)) return 1;
  return 1 + search_for_failure(runs, repro, replayed, repro.seed + 1, is_it).runs;
}

// It stops once so many runs have failed that the rate cannot be far below `now`.
sim::Rate EarlierBuild::measure(std::uint64_t like, sim::Rate now,
                                const std::function<bool(const Outcome&)>& has_failure) {
  sim::Rate then;
  const TimeLimit limit(time_left_ms() / 2);
  OrderedRuns runs(pool_);
  runs.set_budget(options_.search_ms.value_or(kSearchMsBefore));
  const auto job = [&](std::size_t nth) {
    return job_of(scenarios::seed_in_part_of(like, like + 1 + nth));
  };
  const auto goes_on = [&] {
    return then.runs < kMostRunsOfRate &&
           is_far_more_frequent(now, {then.failed, kMostRunsOfRate}, false);
  };
  if (!goes_on()) return then;
  runs.run(job, [&](std::size_t, const Outcome& outcome) {
    then = {then.failed + (has_failure(outcome) ? 1 : 0), then.runs + 1};
    return goes_on();
  });
  return then;
}

// The list's rate has already shown a rise, so only as high a rate before excuses it.
void EarlierBuild::compare_listed_rates(Summary& summary) {
  Excuses& excuses = summary.excuses;
  for (const auto& each : std::map(excuses.too_frequent)) {
    const sim::Rate now = each.second;
    const sim::Rate then = measure(excuses.seed_of_entry[each.first], now, [&](const Outcome& run) {
      return run.known.contains(each.first);
    });
    if (then.failed < 3 || 5 * then.percent() < 2 * now.percent()) continue;
    excuses.too_frequent.erase(each.first);
    excuses.as_frequent_before.insert(each.first);
  }
}

// Returns an empty text unless the change has made an old failure far more frequent.
std::string EarlierBuild::compare_rates(const Summary& summary, const DistinctFailure& failure) {
  const scenarios::SeedGroup& group = failure.group;
  if (group.seeds < kFailuresToCompareRates) return "";
  const sim::Rate now = rate_of_failure(summary, failure.fingerprint, group.seeds);
  const sim::Rate then = measure(group.seed, now, [&](const Outcome& run) {
    return !excuses_for(causes_in(run), failure.fingerprint, group.facts.causes, std::nullopt)
                .empty();
  });
  if (!is_far_more_frequent(now, then, is_divided(summary))) return "";
  return fmt::format(
      "far more frequent than before this change ({} of {} seeds, and then {} of {})", then.failed,
      then.runs, now.failed, now.runs);
}

void EarlierBuild::excuse(Summary& summary) {
  const std::vector<DistinctFailure> failures = failures_by_cause(summary);
  if (!failures.empty() || !summary.excuses.too_frequent.empty()) check_has_scenario();
  if (!scenario_) {
    summary.notes.insert("--before excuses nothing: " + scenario_.error().message);
    return;
  }
  repeat_seeds(failures);
  const std::uint64_t repeated = is_time_up() ? 0 : 1;
  const auto open =
      std::ranges::count_if(failures, [&](const auto& each) { return !is_old(each); });
  const std::int64_t share_ms =
      time_left_ms() * kPercentToSearchBefore / 100 / std::max<std::int64_t>(open, 1);
  std::map<std::string, std::uint64_t> runs;  // A run of a test could show any of its causes.
  for (const DistinctFailure& each : failures) {
    const TimeLimit limit(share_ms);
    if (!is_old(each)) runs[each.fingerprint] += repeated + search(each);
  }
  std::map<std::string, std::string>& answers = summary.excuses.not_before;
  answers.clear();
  for (const DistinctFailure& each : failures) {
    const std::string entry = unlisted_entry(each);
    const std::string answer =
        is_old(each) ? compare_rates(summary, each)
                     : "not found before this change in " + counted(runs[each.fingerprint], "run");
    if (!answer.empty()) answers[entry] = answer;
  }
  withdraw_failures(summary, [&](const DistinctFailure& each) {
    if (answers.contains(unlisted_entry(each))) return false;
    summary.excuses.also_before[unlisted_entry(each)] += each.group.seeds;
    return true;
  });
  compare_listed_rates(summary);
}

}  // namespace keelson::simulate
