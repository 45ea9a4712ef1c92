// Tested by tests/tools/test_race_reports.py.
#include "scenarios/programs/command/delay_experiments.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "sim/shrinking/removal.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// There are so many spare runs, with so many system calls in all.
constexpr std::uint64_t kSpareRuns = 120;
constexpr std::uint64_t kSpareCalls = 1'000'000;
// A test that hangs among timers would go on until its timeout, at the cost of thousands of runs.
constexpr std::uint64_t kCallsOfAnyExperiment = 50'000;

bool is_of_place(const std::string& stream) {
  return sim::row_of_stream(stream).kind == sim::StreamKind::delay_at_place;
}

Duration total_length(const PlaceDelays& delays) {
  Duration all = {};
  for (const PlaceDelay& each : delays) all += each.length;
  return all;
}

class DelayPasses {
 public:
  DelayPasses(DelayExperiments& experiments, PlaceDelays delays)
      : experiments_(experiments), delays_(std::move(delays)) {}

  PlaceDelays shrink() {
    // Short delays come first, so that a timeout of the same test cannot hide its race.
    if (!try_shorter()) {
      try_only_long();
      try_one_for_task();
    }
    drop_groups([](const PlaceDelay& each) { return PlaceDelay::Id(each.id.first, 0); });
    try_one(kShortDelay);
    const std::size_t before = delays_.size();
    drop_groups([](const PlaceDelay& each) { return each.id; });
    if (delays_.size() < before) try_one(kShortDelay);
    if (delays_.size() > 1 && !try_shorter()) try_one(total_length(delays_));
    return delays_;
  }

 private:
  bool try_with(const PlaceDelays& delays) {
    if (delays.empty() || experiments_.spare_runs() == 0) return false;
    const std::optional<RaceRecord> record = experiments_.with(delays);
    if (record) delays_ = record->place_delays;
    return record.has_value();
  }

  // Returns true if the delays are short now.
  bool try_shorter() {
    return total_length(delays_) < kShortDelay || try_with(shortened_delays(delays_));
  }

  void try_only_long() {
    PlaceDelays fewer = delays_;
    if (std::erase_if(fewer, [](const auto& each) { return each.length < kShortDelay; }) > 0) {
      (void)try_with(fewer);
    }
  }

  // Many delays can keep threads in step or add up, so that none of them can go. One may do.
  void try_one(Duration length) {
    constexpr std::size_t kTries = 8;
    PlaceDelays all = delays_;
    std::ranges::stable_sort(all, std::greater(), &PlaceDelay::length);
    std::set<std::string> places;
    for (PlaceDelay each : all) {
      if (delays_.size() <= 1 || places.size() == kTries) return;
      each.length = length;
      if (places.insert(each.id.first).second || all.size() <= kTries) (void)try_with({each});
    }
  }

  // Dropping groups of delays takes many runs if they add up to a timeout. So a slow task gets all
  // of its lost time at once, at one of the places where it has lost most.
  void try_one_for_task() {
    constexpr std::size_t kManyDelays = 12, kTries = 10;
    std::map<std::uint64_t, Duration> lost;
    std::map<std::pair<std::uint64_t, std::string>, PlaceDelay> sums;
    for (const PlaceDelay& each : delays_) {
      lost[each.passage.task] += each.length;
      const auto [sum, is_new] = sums.try_emplace({each.passage.task, each.id.first}, each);
      if (!is_new) sum->second.length += each.length;
    }
    PlaceDelays tries;
    for (const auto& [key, sum] : sums) tries.push_back(sum);
    std::ranges::stable_sort(tries, std::greater(), &PlaceDelay::length);
    for (std::size_t i = 0; i < std::min(kTries, tries.size()) && delays_.size() > kManyDelays;
         ++i) {
      tries[i].length = lost.at(tries[i].passage.task);
      (void)try_with({tries[i]});
    }
  }

  using GroupOf = PlaceDelay::Id (*)(const PlaceDelay&);

  // The last group comes first, since dropping it cannot change which visits the others strike.
  std::map<PlaceDelay::Id, std::size_t> numbered(GroupOf group_of) const {
    std::map<PlaceDelay::Id, std::size_t> groups;
    for (const PlaceDelay& each : delays_) groups.try_emplace(group_of(each), groups.size());
    for (auto& [id, number] : groups) number = groups.size() - 1 - number;
    return groups;
  }

  void drop_groups(GroupOf group_of) {
    constexpr int kMaxTriesInVain = 14;
    const std::uint64_t runs_to_leave = experiments_.spare_runs() / 2;
    int tries_in_vain = 0;
    const auto drop = [&](sim::Parts gone) {
      if (experiments_.spare_runs() <= runs_to_leave || tries_in_vain == kMaxTriesInVain)
        return false;
      const auto groups = numbered(group_of);
      PlaceDelays fewer = delays_;
      std::erase_if(fewer,
                    [&](const auto& each) { return gone.contains(groups.at(group_of(each))); });
      if (fewer.empty()) return false;
      tries_in_vain = try_with(fewer) ? 0 : tries_in_vain + 1;
      return tries_in_vain == 0;
    };
    sim::remove_parts([&] { return numbered(group_of).size(); }, sim::one_by_one(drop));
  }

  DelayExperiments& experiments_;
  PlaceDelays delays_;
};

}  // namespace

PlaceDelays shortened_delays(PlaceDelays delays) {
  constexpr Duration kShortest = std::chrono::microseconds(10);
  const std::int64_t divisor = 1 + total_length(delays) / kShortDelay;
  for (PlaceDelay& each : delays) each.length = std::max(each.length / divisor, kShortest);
  return delays;
}

// A call takes a microsecond.
bool was_idle(const RaceRecord& record, Duration length) {
  return std::chrono::microseconds(2 * record.calls_during_delays) < length;
}

std::uint64_t most_calls_after(const RunRecord& failed) {
  return kCallsOfAnyExperiment + 4 * std::max(failed.system_calls, failed.calls_of_baseline);
}

DelayExperiments::DelayExperiments(const ExperimentResult& failed, const std::string& fingerprint,
                                   const RunExperiment& run)
    : fingerprint_(fingerprint),
      test_(failed.record.failures.at(fingerprint)),
      run_(run),
      spare_runs_(std::min(kSpareRuns, kSpareCalls / (failed.record.threads.calls + 1))),
      most_calls_(most_calls_after(failed.record)) {}

std::optional<ExperimentResult> DelayExperiments::run(Experiment experiment) {
  if (spare_runs_ > 0) --spare_runs_;
  // A baseline that fails early does not tell how long a run is that passes.
  if (!test_.fails_anyway) experiment.most_calls = most_calls_;
  ExperimentResult result = run_(experiment);
  const auto& failures = result.record.failures;
  bool has_failed = failures.contains(fingerprint_);
  // A test has not passed if it fails in another way, or if the command never came to it.
  bool has_passed = !has_failed && result.record.has_ended;
  for (const auto& [fingerprint, other] : failures) {
    const bool is_same_test = other.facts.test == test_.facts.test;
    if (!other.fails_anyway && (is_same_test || test_.fails_anyway)) has_passed = false;
    has_failed |= counts_hang_ && is_same_test && other.is_unfinished && !other.facts.test.empty();
  }
  had_opposite_ = test_.fails_anyway ? has_failed : has_passed;
  if (!(test_.fails_anyway ? has_passed : has_failed)) return std::nullopt;
  return result;
}

Experiment with_place_delays(sim::ChoicesByStream choices, const PlaceDelays& delays,
                             RaceTrial trial) {
  for (auto& [name, drawn] : choices) {
    if (is_of_place(name)) drawn.resize(1);  // This one only makes the place slow.
  }
  for (const PlaceDelay& each : delays) trial.lengths[each.id] = each.length;
  for (const auto& [id, length] : trial.lengths) {
    choices[stream_name(sim::StreamKind::delay_at_place, id.first)].push_back({id.second, 1});
  }
  // A breakpoint without delays only costs time. An agent would ask differently without its place.
  std::erase_if(choices, [](const auto& each) {
    return is_of_place(each.first) && each.second.size() == 1 && each.first.contains("+0x");
  });
  return {.choices = std::move(choices), .race_trial = std::move(trial)};
}

std::optional<RaceRecord> DelayExperiments::with(const PlaceDelays& delays, RaceTrial trial) {
  auto result = run(with_place_delays(choices_, delays, std::move(trial)));
  return result ? std::optional(std::move(result->record.threads)) : std::nullopt;
}

PlaceDelays fewest_delays(DelayExperiments& experiments, PlaceDelays delays) {
  return DelayPasses(experiments, std::move(delays)).shrink();
}

}  // namespace keelson::programs
