// Tested by tests/tools/simulate/gate_report_test.cc and tests/tools/test_verdicts.py.
#include "tools/simulate/gate/shards.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include "tools/engine/reports/wording.h"

namespace keelson::simulate {

namespace {

constexpr std::size_t kShardsNamed = 8;

std::vector<std::string> scenarios_of(const Shard& shard) {
  return shard.scenarios.empty() ? std::vector<std::string>{""} : shard.scenarios;
}

bool share_a_scenario(const Shard& one, const Shard& other) {
  const std::vector<std::string> ours = scenarios_of(one);
  const std::vector<std::string> theirs = scenarios_of(other);
  return std::ranges::find_first_of(ours, theirs) != ours.end();
}

}  // namespace

bool are_of_different_builds(const Shard& one, const Shard& other) {
  return one.scenarios == other.scenarios && !one.build.empty() && !other.build.empty() &&
         one.build != other.build;
}

Result<void> check_is_new(const Shard& shard, const std::vector<Shard>& others) {
  for (const Shard& other : others) {
    if (other.base != shard.base || !share_a_scenario(shard, other)) continue;
    if (other.count == shard.count && other.index != shard.index) continue;
    const std::string what = other.count == shard.count
                                 ? "was given twice"
                                 : fmt::format("does not belong to the same gate as shard {}/{}",
                                               other.index, other.count);
    return Error{
        ErrorCode::invalid_argument,
        fmt::format("shard {}/{} of the base '{}' {}", shard.index, shard.count, shard.base, what)};
  }
  return {};
}

std::vector<std::string> missing_shards(const std::vector<Shard>& shards) {
  // The key has the base, the scenario and the number of shards.
  std::map<std::tuple<std::string, std::string, std::uint64_t>, std::set<std::uint64_t>> gates;
  for (const Shard& shard : shards) {
    for (const std::string& scenario : scenarios_of(shard)) {
      gates[{shard.base, scenario, shard.count}].insert(shard.index);
    }
  }
  std::vector<std::string> sentences;
  for (const auto& [gate, present] : gates) {
    const auto& [base, scenario, count] = gate;
    std::vector<std::string> missing;
    for (std::uint64_t index = 0; index < count && missing.size() < kShardsNamed; ++index) {
      if (!present.contains(index)) missing.push_back(fmt::format("{}/{}", index, count));
    }
    if (missing.empty()) continue;
    const std::uint64_t more = count - present.size() - missing.size();
    if (more > 0) missing.push_back(fmt::format("{} more", more));
    sentences.push_back(fmt::format("{}{}the report of shard {} of the base '{}' is missing",
                                    scenario, scenario.empty() ? "" : ": ", listed(missing), base));
  }
  std::vector<std::string> unfinished;
  for (const Shard& shard : shards) {
    if (shard.is_unfinished) unfinished.push_back(fmt::format("{}/{}", shard.index, shard.count));
  }
  if (!unfinished.empty()) {
    sentences.push_back(fmt::format(
        "shard {} was stopped before its end; start it again, and it goes on", listed(unfinished)));
  }
  return sentences;
}

}  // namespace keelson::simulate
