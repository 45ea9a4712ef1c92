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

// Replaces the preemptions near system calls by waits right after them.
class PlainDelays {
 public:
  PlainDelays(DelayExperiments& experiments, const ExperimentResult& failed)
      : experiments_(experiments), failed_(failed) {}

  scenarios::Diagnosis explain() const {
    std::vector<ThreadDelay> all = failed_.record.threads.delays;
    std::ranges::stable_sort(all, {}, &ThreadDelay::stream);
    if (all.empty() || !fails_with(all) || fails_with({})) return {};
    const std::span<const ThreadDelay> needed = narrow_down(all);
    const Duration whole = longest_of_one_thread(needed);
    const auto with_part = [&](Duration part) {
      std::vector<ThreadDelay> scaled(needed.begin(), needed.end());
      for (ThreadDelay& each : scaled) each.length = each.length * (part * 1000 / whole) / 1000;
      return fails_with(scaled);
    };
    const std::optional<Duration> delay =
        shortest_long_delay(whole, [&](Duration part) { return with_part(part).has_value(); });
    const auto run = delay && !experiments_.test().is_unfinished ? with_part(*delay) : std::nullopt;
    if (run && was_idle(run->record.threads, *delay)) {
      return {fmt::format("This test assumes that no thread is delayed by {} ms.", *delay / 1ms),
              delay->count()};
    }
    if (needed.front().stream != needed.back().stream) return {};
    return {fmt::format("It fails if a thread of {} is delayed, and passes without that delay.",
                        needed.front().program)};
  }

 private:
  std::optional<ExperimentResult> fails_with(std::span<const ThreadDelay> delays) const {
    return experiments_.run({.choices = Preemptions::with_plain_delays(failed_.choices, delays)});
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

  DelayExperiments& experiments_;
  const ExperimentResult& failed_;
};

bool needs_order_of_threads(DelayExperiments& experiments, sim::ChoicesByStream choices) {
  std::erase_if(choices, [](const auto& each) {
    return each.first.starts_with("preempt") || each.first.starts_with("schedule/");
  });
  return !experiments.run({.choices = choices});
}

// Only delays at places lead to lines, and a seed may have had its effect without those.
scenarios::Diagnosis explain_by_other_seed(DelayExperiments& experiments) {
  const std::uint64_t runs_to_leave = experiments.spare_runs() / 2;
  const std::uint64_t last = experiments.test().fails_anyway ? 24 : UINT64_MAX;
  for (std::uint64_t seed = 1; seed <= last && experiments.spare_runs() > runs_to_leave; ++seed) {
    const std::optional<ExperimentResult> run = experiments.run({.seed = seed});
    if (!run) continue;
    scenarios::Diagnosis found = explain_by_places(experiments, *run);
    if (found.text.empty()) continue;
    found.text += fmt::format("\n      This was shown with seed {}.", seed);
    return found;
  }
  return {};
}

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

bool fails_with_short_delays(const ExperimentResult& failed, const std::string& fingerprint,
                             const RunExperiment& run) {
  const RaceRecord& threads = failed.record.threads;
  if (threads.place_delays.empty()) return longest_of_one_thread(threads.delays) < kLongDelay;
  DelayExperiments experiments(failed, fingerprint, run);
  experiments.use_choices(failed.choices);
  return experiments.with(shortened_delays(threads.place_delays)).has_value();
}

scenarios::Diagnosis diagnose_threads(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run) {
  if (!failed.record.findings.failures.contains(fingerprint)) return {};
  DelayExperiments experiments(failed, fingerprint, run);
  const bool has_places = failed.record.threads.has_places;
  if (experiments.test().fails_anyway) {
    return has_places ? explain_by_other_seed(experiments) : scenarios::Diagnosis();
  }
  scenarios::Diagnosis own = explain_by_places(experiments, failed);
  if (!own.text.empty()) return own;
  own = PlainDelays(experiments, failed).explain();
  if (!has_places || !failed.record.requests.suspects.empty()) return own;
  if (!needs_order_of_threads(experiments, failed.choices)) return own;
  // The timeout of another seed does not excuse this one.
  const scenarios::Diagnosis other = explain_by_other_seed(experiments);
  return other.text.empty() || (other.delay_ns > 0 && own.delay_ns == 0) ? own : other;
}

}  // namespace keelson::programs
