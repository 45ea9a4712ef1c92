// Tested by tests/tools/test_report_by_test.py.
#include "scenarios/base/findings.h"

#include <algorithm>

namespace keelson::scenarios {

std::uint64_t Coverage::struck_chances() const {
  std::set<std::uint64_t> numbers;
  for (const std::uint64_t each : struck) numbers.insert(each / outcomes);
  return numbers.size();
}

void Findings::add(const Findings& other) {
  baseline = other.baseline;
  for (const auto& [kind, more] : other.coverage) {
    Coverage& sum = coverage.try_emplace(kind, more).first->second;
    // A shard on another host may have another baseline, whose numbers mean other chances.
    if (sum.chances == more.chances) sum.struck.insert(more.struck.begin(), more.struck.end());
  }
  for (const auto& [test, more] : other.turns) {
    turns[test].seeds += more.seeds;
    turns[test].cut_short += more.cut_short;
  }
  endless_seeds.insert(other.endless_seeds.begin(), other.endless_seeds.end());
  changed_tests = std::max(changed_tests, other.changed_tests);
  overtakes += other.overtakes;
}

}  // namespace keelson::scenarios
