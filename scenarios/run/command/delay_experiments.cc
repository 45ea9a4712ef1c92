// Tested by tests/tools/test_race_reports.py.
#include "scenarios/run/command/delay_experiments.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

namespace keelson::programs {

namespace {

// There are so many spare runs, with so many system calls in all.
constexpr std::uint64_t kSpareRuns = 120;
constexpr std::uint64_t kSpareCalls = 1'000'000;

class DelayShrinker {
 public:
  DelayShrinker(DelayExperiments& experiments, PlaceDelays delays)
      : experiments_(experiments), delays_(std::move(delays)) {}

  PlaceDelays shrink() {
    // Short delays come first, so that a timeout of the same test cannot hide its race.
    if (!try_shorter()) try_only_long();
    drop_groups([](const PlaceDelay& each) { return PlaceDelay::Id(each.id.first, 0); });
    try_one(kShortDelay);
    const std::size_t before = delays_.size();
    drop_groups([](const PlaceDelay& each) { return each.id; });
    if (delays_.size() < before) try_one(kShortDelay);
    if (delays_.size() > 1 && !try_shorter()) try_one(sum());
    return delays_;
  }

 private:
  bool try_with(const PlaceDelays& delays) {
    if (delays.empty() || experiments_.spare_runs() == 0) return false;
    const std::optional<RaceRecord> record = experiments_.with(delays);
    if (record) delays_ = record->place_delays;
    return record.has_value();
  }

  Duration sum() const {
    Duration all = {};
    for (const PlaceDelay& each : delays_) all += each.length;
    return all;
  }

  // Returns true if the delays are short now.
  bool try_shorter() {
    constexpr Duration kShortest = std::chrono::microseconds(10);
    const std::int64_t divisor = 1 + sum() / kShortDelay;
    PlaceDelays shorter = delays_;
    for (PlaceDelay& each : shorter) each.length = std::max(each.length / divisor, kShortest);
    return divisor == 1 || try_with(shorter);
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

  using GroupOf = PlaceDelay::Id (*)(const PlaceDelay&);

  // The last group comes first, since dropping it cannot change which visits the others strike.
  std::map<PlaceDelay::Id, std::size_t> numbered(GroupOf group_of) const {
    std::map<PlaceDelay::Id, std::size_t> groups;
    for (const PlaceDelay& each : delays_) groups.try_emplace(group_of(each), groups.size());
    for (auto& [id, number] : groups) number = groups.size() - 1 - number;
    return groups;
  }

  void drop_groups(GroupOf group_of) {
    const std::uint64_t runs_to_leave = experiments_.spare_runs() / 2;
    constexpr int kMaxTriesInVain = 14;
    int tries_in_vain = 0;
    auto groups = numbered(group_of);
    for (std::size_t cut = groups.size(); cut > 1;) {
      cut = (std::min(cut, groups.size()) + 1) / 2;
      for (std::size_t first = 0; first < groups.size();) {
        if (experiments_.spare_runs() <= runs_to_leave || tries_in_vain == kMaxTriesInVain) return;
        PlaceDelays fewer = delays_;
        std::erase_if(fewer,
                      [&](const auto& each) { return groups.at(group_of(each)) - first < cut; });
        tries_in_vain = try_with(fewer) ? 0 : tries_in_vain + 1;
        if (tries_in_vain > 0) first += cut;
        groups = numbered(group_of);
      }
    }
  }

  DelayExperiments& experiments_;
  PlaceDelays delays_;
};

}  // namespace

// A call takes a microsecond.
bool was_idle(const RaceRecord& record, Duration length) {
  return std::chrono::microseconds(2 * record.calls_during_delays) < length;
}

DelayExperiments::DelayExperiments(const ExperimentResult& failed, const std::string& fingerprint,
                                   const RunExperiment& run)
    : fingerprint_(fingerprint),
      test_(failed.record.findings.failures.at(fingerprint)),
      run_(run),
      spare_runs_(std::min(kSpareRuns, kSpareCalls / (failed.record.threads.calls + 1))) {}

std::optional<ExperimentResult> DelayExperiments::run(const Experiment& experiment) {
  if (spare_runs_ > 0) --spare_runs_;
  ExperimentResult result = run_(experiment);
  const auto& failures = result.record.findings.failures;
  if (failures.contains(fingerprint_) == test_.fails_anyway) return std::nullopt;
  // A test has not passed if it fails in another way, or if the command never came to it.
  const auto is_old = [](const auto& each) { return each.second.fails_anyway; };
  if (test_.fails_anyway && !(result.record.has_ended && std::ranges::all_of(failures, is_old))) {
    return std::nullopt;
  }
  return result;
}

std::optional<RaceRecord> DelayExperiments::with(const PlaceDelays& delays, RaceTrial trial) {
  sim::ChoicesByStream choices = choices_;
  for (auto& [name, drawn] : choices) {
    if (name.starts_with(kPlaceStreams)) drawn.resize(1);  // This one only makes the place slow.
  }
  for (const PlaceDelay& each : delays) trial.lengths[each.id] = each.length;
  for (const auto& [id, length] : trial.lengths) {
    choices[std::string(kPlaceStreams) + id.first].push_back({id.second, 1});
  }
  // A breakpoint without delays only costs time. An agent would ask differently without its place.
  std::erase_if(choices, [](const auto& each) {
    return each.first.starts_with(kPlaceStreams) && each.second.size() == 1 &&
           each.first.find("+0x") != std::string::npos;
  });
  std::optional<ExperimentResult> result = run({.choices = choices, .race_trial = trial});
  return result ? std::optional(std::move(result->record.threads)) : std::nullopt;
}

PlaceDelays fewest_delays(DelayExperiments& experiments, PlaceDelays delays) {
  return DelayShrinker(experiments, std::move(delays)).shrink();
}

}  // namespace keelson::programs
