// Tested by tests/tools/test_known_list.py.
#include "tools/simulate/reports/known_in_summary.h"

#include <fmt/format.h>

#include <algorithm>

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

// Returns for how many seeds the test's diagnosis holds.
std::uint64_t explained_seeds(const scenarios::FailedTest& test) {
  const auto group = test.groups.find(test.symptom);
  return group == test.groups.end() ? 1 : group->second.seeds;
}

// Returns the test without its explained seeds, or nothing if the others are in no group.
std::optional<scenarios::FailedTest> with_next_group(scenarios::FailedTest test) {
  const std::uint64_t left = test.seeds - explained_seeds(test);
  test.groups.erase(test.symptom);
  if (test.groups.empty()) return std::nullopt;
  const auto& [symptom, group] = *test.groups.begin();
  return scenarios::FailedTest{.name = test.name,
                               .message = group.message,
                               .seeds = left,
                               .seed = group.seed,
                               .symptom = symptom,
                               .groups = test.groups,
                               .facts = {.test = test.name}};
}

// Returns the fingerprints of the tests that have lost some of their seeds, but not all.
std::set<std::string> set_timing_assumptions_aside(Summary& summary) {
  std::set<std::string> changed;
  if (!summary.findings) return changed;
  const auto tests = summary.findings->failures;
  for (const auto& [fingerprint, test] : tests) {
    if (!test.is_timing_assumption) continue;
    const std::optional<scenarios::FailedTest> rest = with_next_group(test);
    if (!rest && explained_seeds(test) < test.seeds) {
      summary.notes.insert(fmt::format(
          "{} counts as new, because only some of its seeds were shown to be timing assumptions",
          fingerprint));
      continue;
    }
    summary.known[kTimingAssumption] += explained_seeds(test);
    withdraw_kind(summary, fingerprint);
    if (!rest) continue;
    summary.findings->failures[fingerprint] = *rest;
    summary.seeds_by_kind[fingerprint] = rest->seeds;
    changed.insert(fingerprint);
  }
  return changed;
}

}  // namespace

std::set<std::string> set_known_aside(Summary& summary) {
  const KnownFailures& list = known_failures();
  for (const std::string& entry : list.entries) summary.known.try_emplace(entry, 0);
  const auto known_before = summary.known;
  for (const FailureKind& kind : summary.kinds()) {
    const std::optional<std::string> entry = list.entry_for(kind.failure.fingerprint);
    if (!entry || !can_be_known(summary.scenario, kind.failure)) continue;
    summary.known[*entry] += kind.seeds;
    withdraw_kind(summary, kind.failure.fingerprint);
  }
  std::set<std::string> changed;
  if (list.accepts_timing_assumptions()) changed = set_timing_assumptions_aside(summary);
  if (summary.known == known_before) return changed;
  const bool has_examples = !summary.failures.empty();
  std::uint64_t seeds_of_news = 0;
  for (const FailureKind& kind : summary.kinds()) {
    seeds_of_news += kind.seeds;
    if (has_examples && !changed.contains(kind.failure.fingerprint)) continue;
    summary.keep({.scenario = summary.scenario, .seed = kind.seed, .failure = kind.failure});
  }
  // This is an upper bound if several of the tests that are left have failed in one seed.
  summary.failure_count = std::min(summary.failure_count, seeds_of_news);
  return changed;
}

}  // namespace keelson::simulate
