// Tested by tests/tools/test_report_by_test.py.
#include "scenarios/run/command/needed_delays.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/run/command/needed_places.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// Any computer delays a thread this long now and then. A failure that needs less is a race.
constexpr Duration kLongDelay = 8ms;

Duration longest_of_one_thread(std::span<const ThreadDelay> delays) {
  std::map<std::string, Duration> sums;
  Duration longest = {};
  for (const ThreadDelay& each : delays)
    longest = std::max(longest, sums[each.stream] += each.length);
  return longest;
}

struct PlainDelays {
  bool fails(const Experiment& experiment) const {
    return run_(experiment).record.findings.failures.contains(fingerprint_);
  }

  bool fails_with(std::span<const ThreadDelay> delays) const {
    return fails({.choices = Preemptions::with_plain_delays(failed_.choices, delays)});
  }

  std::optional<Duration> find_for_threads() const {
    std::vector<ThreadDelay> all = failed_.record.threads.delays;
    std::ranges::stable_sort(all, {}, &ThreadDelay::stream);
    if (longest_of_one_thread(all) <= kLongDelay || !fails_with(all)) return std::nullopt;
    const std::span<const ThreadDelay> needed = narrow_down(all);
    const Duration whole = longest_of_one_thread(needed);
    return shortest_long_delay(whole, [&](Duration part) {
      std::vector<ThreadDelay> scaled(needed.begin(), needed.end());
      for (ThreadDelay& each : scaled) each.length = each.length * (part * 1000 / whole) / 1000;
      return fails_with(scaled);
    });
  }

  // Cuts off the delays of other tests at both ends.
  std::span<const ThreadDelay> narrow_down(std::span<const ThreadDelay> delays) const {
    for (std::size_t cut = delays.size() / 2; cut > 0; cut = cut == 1 ? 0 : (cut + 1) / 2) {
      if (cut < delays.size() && fails_with(delays.subspan(cut))) delays = delays.subspan(cut);
      if (cut < delays.size() && fails_with(delays.first(delays.size() - cut))) {
        delays = delays.first(delays.size() - cut);
      }
    }
    return delays;
  }

  const ExperimentResult& failed_;
  const std::string& fingerprint_;
  const RunExperiment& run_;
};

}  // namespace

std::optional<Duration> shortest_long_delay(Duration failing,
                                            const std::function<bool(Duration)>& fails) {
  Duration passing = kLongDelay;
  if (failing <= passing || fails(passing)) return std::nullopt;
  while (failing > passing * 9 / 8) {
    const Duration middle = std::min((failing + passing) / 2, passing * 8);
    (fails(middle) ? failing : passing) = middle;
  }
  return std::chrono::ceil<std::chrono::milliseconds>(failing);
}

scenarios::Diagnosis diagnose_threads(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run) {
  const auto test = failed.record.findings.failures.find(fingerprint);
  if (test == failed.record.findings.failures.end() || test->second.fails_anyway) return {};
  if (!test->second.is_unfinished) {
    if (const auto delay = PlainDelays{failed, fingerprint, run}.find_for_threads()) {
      return {fmt::format("It only needs a thread to be delayed by about {} ms.", *delay / 1ms),
              delay->count()};
    }
  }
  return {say_needed_places(failed, fingerprint, run)};
}

}  // namespace keelson::programs
