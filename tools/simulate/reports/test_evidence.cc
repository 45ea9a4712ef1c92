// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/simulate/reports/test_evidence.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "scenarios/stage/test_events.h"
#include "tools/simulate/reports/wording.h"
#include "tools/simulate/workers/world_evidence.h"

namespace keelson::simulate {

namespace {

using TestCounts = scenarios::Evidence::Counts;

// With fewer of these, a wish may have stayed unmet by chance.
constexpr std::uint64_t kSeedsOfWish = 5;
constexpr std::uint64_t kRefusalsOfWish = 5;
constexpr std::uint64_t kCallsOfWish = 20;

struct UnmetWishes {
  void add(bool is_sure, std::string sentence) {
    (is_sure ? sure : doubtful).push_back(std::move(sentence));
  }

  std::vector<std::string> sure;
  std::vector<std::string> doubtful;
};

// The names in the result lack the prefix.
TestCounts counts_under(const TestCounts& counts, std::string_view prefix) {
  TestCounts found;
  for (const auto& [name, count] : counts) {
    if (name.starts_with(prefix)) found[name.substr(prefix.size())] = count;
  }
  return found;
}

struct CountedCalls {
  std::string workload;
  std::string ending;
  std::string refusal;
  std::string operation;
  std::uint64_t count = 0;
};

std::vector<CountedCalls> calls_in(const TestCounts& counts) {
  std::vector<CountedCalls> all;
  for (const auto& [name, count] : counts_under(counts, scenarios::kCountOfCalls)) {
    CountedCalls& calls = all.emplace_back(CountedCalls{{}, {}, {}, name, count});
    for (std::string* const field : {&calls.workload, &calls.ending, &calls.refusal}) {
      *field = calls.operation.substr(0, calls.operation.find('|'));
      calls.operation.erase(0, field->size() + 1);
    }
  }
  return all;
}

// Each operation is checked by itself, or a probe that succeeds would hide a put that never does.
void add_futile_calls(const TestCounts& counts, std::uint64_t seeds, UnmetWishes& unmet) {
  struct Sum {
    std::uint64_t calls = 0;
    std::uint64_t refused = 0;
    std::set<std::string> refusals;
    bool has_succeeded = false;
  };
  const TestCounts expected = counts_under(counts, scenarios::kCountOfExpectedRefusal);
  std::map<std::pair<std::string, std::string>, Sum> sums;
  std::set<std::string> successful_workloads;
  for (const CountedCalls& calls : calls_in(counts)) {
    Sum& sum = sums[{calls.workload, calls.operation}];
    sum.calls += calls.count;
    if (calls.ending == scenarios::kCallDone ||
        expected.contains(calls.refusal.empty() ? calls.ending : calls.refusal)) {
      sum.has_succeeded = true;
      successful_workloads.insert(calls.workload);
    } else if (!calls.refusal.empty()) {
      sum.refused += calls.count;
      sum.refusals.insert(calls.refusal);
    }
  }
  for (const auto& [whose, sum] : sums) {
    const bool is_sure = sum.refused >= kRefusalsOfWish || sum.calls >= kCallsOfWish ||
                         (seeds >= kSeedsOfWish && !successful_workloads.contains(whose.first));
    if (sum.has_succeeded) continue;
    const std::string refusals = sum.refused == 0 ? ""
                                                  : fmt::format(", and {} got {}", sum.refused,
                                                                fmt::join(sum.refusals, " or "));
    // A set-up or a final check may well demand a refusal.
    unmet.add(
        is_sure && whose.first != scenarios::kFirstScripts &&
            whose.first != scenarios::kFinalScripts,
        fmt::format("{} of {} never succeeded in {}{}; if that is intended, call expect_refusal()",
                    whose.second, whose.first, counted(sum.calls, "call"), refusals));
  }
}

UnmetWishes wishes_in(const TestCounts& counts, std::uint64_t seeds) {
  UnmetWishes unmet;
  add_futile_calls(counts, seeds, unmet);
  const auto add_zeros = [&](std::string_view prefix, std::uint64_t seeds_of_each,
                             const char* sentence) {
    const TestCounts wishes = counts_under(counts, prefix);
    for (const auto& [name, count] : wishes) {
      if (count == 0)
        unmet.add(seeds >= seeds_of_each * wishes.size(),
                  fmt::format(fmt::runtime(sentence), name));
    }
  };
  add_zeros(scenarios::kCountOfScriptedFault, kSeedsOfWish,
            "a line of the script with '{}' never struck, or had no effect");
  add_zeros(
      scenarios::kCountOfWantedFault, kSeedsOfWish,
      "the fault '{}' never struck; run more seeds, or choose voters and parts that can feel it");
  add_zeros(scenarios::kCountOfExpectedRefusal, kSeedsOfWish,
            "no call got the expected refusal '{}'");
  add_zeros(scenarios::kCountOfActiveRuns, kSeedsOfWish, "{} never made a call");
  add_zeros(kFinishedRuns, 0, "every run of the test was skipped or discarded");
  return unmet;
}

}  // namespace

std::string say_test_evidence(const TestCounts& counts) {
  TestCounts endings;
  std::map<std::string, TestCounts> refusals;  // By ending.
  std::uint64_t total = 0;
  for (const CountedCalls& calls : calls_in(counts)) {
    endings[calls.ending] += calls.count;
    if (!calls.refusal.empty()) refusals[calls.ending][calls.refusal] += calls.count;
    total += calls.count;
  }
  std::string faults =
      counted(counts.contains(kBegunFaults) ? counts.at(kBegunFaults) : 0, "fault");
  if (total == 0) return faults;
  std::vector<std::string> list;
  for (const auto& [ending, count] : endings) {
    std::string& text = list.emplace_back(fmt::format("{} {}", count, ending));
    std::vector<std::string> named;
    for (const auto& [refusal, times] : refusals[ending])
      named.push_back(fmt::format("{} {}", times, refusal));
    if (!named.empty()) text += fmt::format(" [{}]", fmt::join(named, ", "));
  }
  return fmt::format("{} ({}) and {}", counted(total, "call"), fmt::join(list, ", "), faults);
}

std::vector<std::string> unmet_wishes(const TestCounts& counts, std::uint64_t seeds) {
  return wishes_in(counts, seeds).sure;
}

std::vector<std::string> doubtful_wishes(const TestCounts& counts, std::uint64_t seeds) {
  return wishes_in(counts, seeds).doubtful;
}

std::string parts_as_text(const TestCounts& counts) {
  std::string text;
  for (const auto& [part, runs] : counts_under(counts, scenarios::kCountOfPart))
    text +=
        fmt::format("{}{} ({})", text.empty() ? "  parts (and their runs): " : ", ", part, runs);
  return text.empty() ? text : text + "\n";
}

}  // namespace keelson::simulate
