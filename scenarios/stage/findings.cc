// Tested by tests/tools/test_report_by_test.py.
#include "scenarios/stage/findings.h"

#include <algorithm>
#include <tuple>

namespace keelson::scenarios {

namespace {

std::map<std::string, SeedGroup> groups_of_both(const FailedTest& one, const FailedTest& other) {
  constexpr std::size_t kMaxGroups = 100;
  std::map<std::string, SeedGroup> groups = one.groups;
  for (const auto& [symptom, more] : other.groups) {
    const auto [known, is_new] = groups.try_emplace(symptom, more);
    if (is_new) continue;
    const std::uint64_t seeds = known->second.seeds + more.seeds;
    if (std::tie(more.effort, more.seed) < std::tie(known->second.effort, known->second.seed))
      known->second = more;
    known->second.seeds = seeds;
  }
  while (groups.size() > kMaxGroups) {
    const SeedGroup last = groups.extract(std::prev(groups.end())).mapped();
    const auto alike = std::find_if(groups.rbegin(), groups.rend(), [&](const auto& each) {
      return each.second.facts.causes == last.facts.causes && each.second.need == last.need;
    });
    if (alike != groups.rend()) alike->second.seeds += last.seeds;
  }
  return groups;
}

}  // namespace

std::uint64_t Coverage::struck_chances() const {
  std::set<std::uint64_t> numbers;
  for (const std::uint64_t each : struck) numbers.insert(each / outcomes);
  return numbers.size();
}

void Findings::add(const Findings& other) {
  baseline = other.baseline;
  seeds_failing_anyway += other.seeds_failing_anyway;
  for (const auto& [kind, more] : other.coverage) {
    Coverage& sum = coverage.try_emplace(kind, more).first->second;
    // A shard on another host may have another baseline, whose numbers mean other chances.
    if (sum.chances == more.chances) sum.struck.insert(more.struck.begin(), more.struck.end());
  }
  for (const auto& [name, more] : other.slow_tests) {
    SlowTest& sum = slow_tests.try_emplace(name, SlowTest{0, more.delay_ns}).first->second;
    sum = {sum.seeds + more.seeds, std::min(sum.delay_ns, more.delay_ns)};
  }
  for (const auto& [test, more] : other.turns) {
    turns[test].seeds += more.seeds;
    turns[test].cut_short += more.cut_short;
  }
  changed_tests = std::max(changed_tests, other.changed_tests);
  for (const auto& [fingerprint, causes] : other.accepted_causes) {
    accepted_causes[fingerprint].insert(causes.begin(), causes.end());
  }
  // One shard may have found a race in a test, and another only an assumption about time.
  const auto rank = [](const FailedTest& test) {
    return std::tuple(test.diagnosis.text.empty(), test.is_timing_assumption, test.fails_anyway,
                      test.effort, !test.is_first, test.seed);
  };
  for (const auto& [fingerprint, test] : other.failures) {
    const auto [known, is_new] = failures.try_emplace(fingerprint, test);
    if (is_new) continue;
    const std::uint64_t seeds = known->second.seeds + test.seeds;
    auto groups = groups_of_both(known->second, test);
    if (rank(test) < rank(known->second)) known->second = test;
    known->second.groups = std::move(groups);
    known->second.seeds = seeds;
  }
}

}  // namespace keelson::scenarios
