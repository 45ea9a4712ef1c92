// Tested by tests/tools/test_report_by_test.py.
#include "scenarios/run/command/needed_delays.h"

#include <fmt/format.h>

#include <algorithm>

#include "scenarios/run/command/needed_places.h"
#include "sim/shrinking/removal.h"
#include "sim/stream_table.h"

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
    const auto cut = [&](sim::Parts gone) {
      const auto rest = gone.begin == 0 ? delays.subspan(gone.end) : delays.first(gone.begin);
      if (!fails_with(rest)) return false;
      delays = rest;
      return true;
    };
    sim::remove_parts([&] { return delays.size(); }, sim::one_by_one(cut),
                      sim::RemoveFrom::both_ends);
    return delays;
  }

  DelayExperiments& experiments_;
  const ExperimentResult& failed_;
};

bool needs_order_of_threads(DelayExperiments& experiments, sim::ChoicesByStream choices) {
  std::erase_if(choices, [](const auto& each) {
    return sim::row_of_stream(each.first).has(sim::StreamRow::preempts) ||
           sim::row_of_stream(each.first).kind == sim::StreamKind::schedule;
  });
  return !experiments.run({.choices = choices});
}

struct OtherSeed {
  scenarios::Diagnosis diagnosis;
  std::map<std::string, scenarios::Finding> failures;
};

// Only delays at places lead to lines, and a seed may have had its effect without those.
OtherSeed explain_by_other_seed(DelayExperiments& experiments) {
  const std::uint64_t runs_to_leave = experiments.spare_runs() / 2;
  const std::uint64_t last = experiments.test().fails_anyway ? 24 : UINT64_MAX;
  for (std::uint64_t seed = 1; seed <= last && experiments.spare_runs() > runs_to_leave; ++seed) {
    const std::optional<ExperimentResult> run = experiments.run({.seed = seed});
    if (!run) continue;
    scenarios::Diagnosis found = explain_by_places(experiments, *run);
    if (found.text.empty()) continue;
    found.text += fmt::format("\n      This was shown with seed {}.", run->seed);
    return {found, run->record.failures};
  }
  return {};
}

}  // namespace

bool fails_alike(const RunRecord& failed, const RunRecord& other, const std::string& fingerprint) {
  if (!other.failures.contains(fingerprint)) return false;
  const auto& causes = failed.failures.at(fingerprint).facts.causes;
  if (causes.empty()) return true;
  return std::ranges::find_first_of(causes, other.failures.at(fingerprint).facts.causes) !=
         causes.end();
}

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

std::set<std::string> failures_by_long_delays(const ExperimentResult& failed,
                                              const RunExperiment& run) {
  const RaceRecord& threads = failed.record.threads;
  if (threads.place_delays.empty() && threads.delays.empty()) return {};
  std::set<std::string> found;
  for (const auto& [fingerprint, test] : failed.record.failures) {
    if (!test.is_unfinished && !test.fails_anyway) found.insert(fingerprint);
  }
  const auto keep_those_that = [&](bool fail, Experiment experiment) {
    if (found.empty()) return;
    experiment.most_calls = most_calls_after(failed.record);
    const RunRecord record = run(experiment).record;
    std::erase_if(found, [&](const std::string& each) {
      return !record.has_ended || fails_alike(failed.record, record, each) != fail;
    });
  };
  if (!threads.place_delays.empty()) {
    const PlaceDelays shorter = shortened_delays(threads.place_delays);
    keep_those_that(false, with_place_delays(failed.choices, shorter));
    return found;
  }
  // A plain delay lies right after its system call, which alone ends a race between instructions.
  // So the failure must survive that move. But the move may also give a timeout another course.
  // After a long delay, such races are therefore left to the seeds that have slow places.
  std::vector<ThreadDelay> delays = threads.delays;
  if (!threads.has_places || longest_of_one_thread(delays) < kLongDelay)
    keep_those_that(true, {.choices = Preemptions::with_plain_delays(failed.choices, delays)});
  const std::int64_t divisor = 1 + longest_of_one_thread(delays) / kShortDelay;
  for (ThreadDelay& each : delays) each.length /= divisor;
  keep_those_that(false, {.choices = Preemptions::with_plain_delays(failed.choices, delays)});
  return found;
}

bool fails_with_short_delays(const ExperimentResult& failed, const std::string& fingerprint,
                             const RunExperiment& run) {
  return !failures_by_long_delays(failed, run).contains(fingerprint);
}

scenarios::Diagnosis diagnose_threads(const ExperimentResult& failed,
                                      const std::string& fingerprint, const RunExperiment& run) {
  if (!failed.record.failures.contains(fingerprint)) return {};
  DelayExperiments experiments(failed, fingerprint, run);
  const bool has_places = failed.record.threads.has_places;
  if (experiments.test().fails_anyway) {
    return has_places ? explain_by_other_seed(experiments).diagnosis : scenarios::Diagnosis();
  }
  scenarios::Diagnosis own = explain_by_places(experiments, failed);
  if (!own.text.empty()) return own;
  own = PlainDelays(experiments, failed).explain();
  if (!has_places || !failed.record.requests.suspects.empty()) return own;
  if (!needs_order_of_threads(experiments, failed.choices)) return own;
  const auto [other, failures] = explain_by_other_seed(experiments);
  if (other.text.empty()) return own;
  if (other.delay_ns == 0) return other;
  // The timeout of another seed excuses this one only if the two are alike.
  const bool is_alike = failures.at(fingerprint).symptom == experiments.test().symptom &&
                        (own.delay_ns > 0 || !fails_with_short_delays(failed, fingerprint, run));
  return is_alike ? other : own;
}

}  // namespace keelson::programs
