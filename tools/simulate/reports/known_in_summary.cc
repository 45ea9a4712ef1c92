// Tested by tests/tools/test_known_list.py.
#include "tools/simulate/reports/known_in_summary.h"

#include <fmt/format.h>

#include <algorithm>

#include "tools/simulate/reports/turns.h"
#include "tools/simulate/workers/known_failures.h"

namespace keelson::simulate {

namespace {

void withdraw_kind(Summary& summary, const std::string& fingerprint) {
  std::erase_if(summary.failures, [&](const Outcome& each) {
    return each.failure && each.failure->fingerprint == fingerprint;
  });
  summary.seeds_by_kind.erase(fingerprint);
  summary.repro_files.erase(fingerprint);
  if (summary.findings) summary.findings->failures.erase(fingerprint);
}

// A sum keeps only so many groups, and the seeds of the others cannot be judged.
std::uint64_t seeds_without_group(const scenarios::FailedTest& test) {
  std::uint64_t grouped = 0;
  for (const auto& [symptom, group] : test.groups) grouped += group.seeds;
  return test.seeds - std::min(test.seeds, grouped);
}

// REQUIRES: the test has a group.
scenarios::FailedTest shown_by_easiest_group(const scenarios::FailedTest& test) {
  const auto& [symptom, group] = *std::ranges::min_element(
      test.groups, {}, [](const auto& each) { return each.second.effort; });
  return {.name = test.name,
          .message = group.message,
          .fails_anyway = group.fails_anyway,
          .is_unfinished = test.is_unfinished,
          .seeds = test.seeds,
          .seed = group.seed,
          .symptom = symptom,
          .groups = test.groups,
          .facts = group.facts,
          .effort = group.effort};
}

// Returns true if the test is left with other seeds, and shows one of those now.
bool withdraw_group(Summary& summary, const DistinctFailure& failure) {
  if (failure.symptom.empty() || !summary.findings) {
    withdraw_kind(summary, failure.fingerprint);
    return false;
  }
  scenarios::FailedTest test = summary.findings->failures.at(failure.fingerprint);
  if (test.groups.size() == 1 && seeds_without_group(test) > 0) {
    summary.notes.insert(failure.fingerprint + " counts as new, because it fails in too many ways");
    return false;
  }
  withdraw_kind(summary, failure.fingerprint);
  test.groups.erase(failure.symptom);
  if (test.groups.empty()) return false;
  test.seeds -= failure.group.seeds;
  const bool was_shown = !test.groups.contains(test.symptom);
  summary.findings->failures[failure.fingerprint] = was_shown ? shown_by_easiest_group(test) : test;
  summary.seeds_by_kind[failure.fingerprint] = test.seeds;
  return was_shown;
}

// A diagnosis holds for the other seeds of its group only if these, too, need their long delays.
bool is_shown_to_be_timeout(Summary& summary, const DistinctFailure& failure) {
  const std::string key = failure.fingerprint + " " + failure.symptom;
  if (summary.excuses.timeouts.contains(key)) return true;
  if (!summary.findings || !summary.findings->failures.contains(failure.fingerprint)) return false;
  const scenarios::FailedTest& test = summary.findings->failures.at(failure.fingerprint);
  if (!test.is_timing_assumption || test.symptom != failure.symptom) return false;
  if (failure.group.need == scenarios::need::kLongDelay) summary.excuses.timeouts.insert(key);
  if (failure.group.seeds == 1 || summary.excuses.timeouts.contains(key)) return true;
  summary.notes.insert(fmt::format(
      "{} counts as new, because only some of its seeds were shown to be timing assumptions",
      failure.fingerprint));
  return false;
}

void find_too_frequent(Summary& summary) {
  const KnownFailures& list = known_failures();
  Excuses& excuses = summary.excuses;
  for (const auto& [entry, then] : list.rates) {
    const sim::Rate now =
        rate_of_failure(summary, list.fingerprint_of(entry), summary.known[entry]);
    excuses.too_frequent.erase(entry);
    if (is_far_more_frequent(now, then, is_divided(summary)) &&
        !excuses.as_frequent_before.contains(entry))
      excuses.too_frequent[entry] = now;
  }
}

}  // namespace

std::vector<DistinctFailure> distinct_failures(const Summary& summary) {
  std::vector<DistinctFailure> all;
  for (const FailureKind& kind : summary.kinds()) {
    if (!can_be_known(summary.scenario, kind.failure)) continue;
    const std::string& fingerprint = kind.failure.fingerprint;
    const std::size_t before = all.size();
    if (kind.is_test && summary.findings) {
      for (const auto& [symptom, group] : summary.findings->failures.at(fingerprint).groups)
        all.push_back({fingerprint, symptom, group});
    }
    if (all.size() == before)
      all.push_back(
          {fingerprint, "", {.seeds = kind.seeds, .seed = kind.seed, .facts = kind.failure.facts}});
  }
  return all;
}

std::set<std::string> withdraw_failures(
    Summary& summary, const std::function<bool(const DistinctFailure&)>& is_excused) {
  std::set<std::string> touched;
  std::set<std::string> renewed;
  for (const DistinctFailure& each : distinct_failures(summary)) {
    if (!is_excused(each)) continue;
    touched.insert(each.fingerprint);
    if (withdraw_group(summary, each)) renewed.insert(each.fingerprint);
  }
  if (touched.empty()) return {};
  std::set<std::string> left;
  const bool has_examples = !summary.failures.empty();
  std::uint64_t seeds_of_news = 0;
  for (const FailureKind& kind : summary.kinds()) {
    seeds_of_news += kind.seeds;
    left.insert(renewed.extract(kind.failure.fingerprint));
    if (has_examples && !touched.contains(kind.failure.fingerprint)) continue;
    summary.keep({.scenario = summary.scenario, .seed = kind.seed, .failure = kind.failure});
  }
  // This is an upper bound if several of the tests that are left have failed in one seed.
  const std::uint64_t failed = std::min(summary.failure_count, seeds_of_news);
  summary.excuses.seeds += std::exchange(summary.failure_count, failed) - failed;
  return left;
}

std::set<std::string> set_known_aside(Summary& summary) {
  const KnownFailures& list = known_failures();
  for (const std::string& entry : list.all_entries()) summary.known.try_emplace(entry, 0);
  std::set<std::string> renewed = withdraw_failures(summary, [&](const DistinctFailure& each) {
    auto entries = list.entries_for(each.fingerprint, each.group.facts, each.group.need);
    if (entries.empty() && list.accepts_timing_assumptions() &&
        is_shown_to_be_timeout(summary, each))
      entries = {kTimingAssumption};
    for (const std::string& entry : entries) summary.known[entry] += each.group.seeds;
    return !entries.empty();
  });
  find_too_frequent(summary);
  return renewed;
}

}  // namespace keelson::simulate
