// Tested by tests/tools/test_report_by_test.py and tests/tools/test_race_reports.py.
#include "scenarios/programs/command/needed_delays.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "scenarios/base/printed_text.h"
#include "scenarios/programs/command/delay_experiments.h"
#include "sim/shrinking/removal.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::ThreadAtLine;

// bench/tester/races checks the lines that it names.

// What experiments have shown about one delay, while the others stayed as they were.
struct Boundary {
  std::size_t delay = 0;    // Its position among them.
  Duration too_short = {};  // It is 0 if a short delay has the effect.
  Duration long_enough = {};
  std::optional<Passage> rival = {};  // The effect comes if this is before the delay's end.
  bool is_timing = false;
  // Among several delays, some only keep a thread out of the way. This one is part of the race.
  bool is_central = false;
};

PlaceDelays without_delay(PlaceDelays delays, std::size_t nth) {
  delays.erase(delays.begin() + static_cast<std::ptrdiff_t>(nth));
  return delays;
}

class BoundarySearch {
 public:
  BoundarySearch(DelayExperiments& experiments, PlaceDelays delays, std::size_t nth)
      : experiments_(experiments), delays_(std::move(delays)), own_(delays_[nth]) {
    found_ = {.delay = nth, .long_enough = own_.length};
  }

  Boundary find() {
    // The boundary lies where the test begins to pass, not between two ways to fail.
    experiments_.count_hang_as_failure(true);
    shorten();
    const bool needs_line = !with(found_.long_enough, {.window = window(true, 0)});
    if (needs_line) found_.rival = find_rival(false);
    if (needs_line && !found_.rival) found_.rival = find_rival(true);
    found_.is_timing = waits_for_timer() && (!needs_line || can_move());
    found_.is_central = found_.rival && (delays_.size() == 1 || shares_memory() || !can_move());
    experiments_.count_hang_as_failure(false);
    return found_;
  }

 private:
  std::optional<RaceRecord> with(Duration length, RaceTrial trial = {}) {
    delays_[found_.delay].length = length;
    return experiments_.with(delays_, std::move(trial));
  }

  RaceTrial::Window window(bool has_libraries, std::size_t free_passages) const {
    return {own_.id, found_.too_short, has_libraries, free_passages};
  }

  void shorten() {
    Duration &low = found_.too_short, &high = found_.long_enough;
    if (high > kShortDelay) (with(kShortDelay) ? high : low) = kShortDelay;
    while (low > 0ms && high - low > std::max<Duration>(high / 64, 200us)) {
      const Duration middle = (low + high) / 2;
      (with(middle) ? high : low) = middle;
    }
  }

  // A deadlock or a crash is a bug, however long the delay that leads to it.
  bool waits_for_timer() {
    const scenarios::Finding& test = experiments_.test();
    if (test.is_unfinished || test.fails_anyway || found_.too_short < kShortDelay * 3 / 2) {
      return false;
    }
    // The delay may only have to outlast another one.
    const Instant end = own_.passage.at + found_.long_enough;
    const auto ends_just_before = [&](const PlaceDelay& other) {
      const Duration gap = end - (other.passage.at + other.length);
      return other.id != own_.id && gap >= 0ms && gap < kShortDelay;
    };
    if (std::ranges::any_of(delays_, ends_just_before)) return false;
    const std::optional<RaceRecord> record = with(found_.long_enough);
    return record && was_idle(*record, found_.long_enough);
  }

  bool shares_memory() const {
    const std::optional<packaged::Touch>& own = own_.passage.spot.touch;
    const auto other = found_.rival ? found_.rival->spot.touch : std::nullopt;
    return own && other && own->kind != packaged::Touch::Kind::argument &&
           own->address == other->address;
  }

  // A race needs the delay between two certain steps, even if its other thread waits for a timer. A
  // thread that is only too late can lose its time anywhere. Among many timers, a moved delay can
  // give the run another course, so one try that passes proves little.
  bool can_move() {
    const PlaceDelays others = without_delay(delays_, found_.delay);
    const Duration enough = found_.long_enough + kShortDelay;
    const auto has_effect = [&](Duration earlier, Duration length) {
      PlaceDelay moved = own_;
      moved.passage.at = moved.passage.at - earlier;
      moved.length = length;
      return experiments_.with(others, {.moved = moved}).has_value();
    };
    if (has_effect(0ms, std::max(own_.length, enough))) return true;
    if (found_.too_short < kShortDelay) return false;
    // These delays begin earlier still, but end when the real one had to.
    return std::ranges::any_of(
        std::array<Duration, 4>{0ms, 200us, 1ms, 5ms},
        [&](Duration earlier) { return has_effect(earlier, enough + earlier); });
  }

  std::optional<Passage> find_rival(bool has_libraries) {
    const auto all = with(found_.long_enough, {.window = window(has_libraries, SIZE_MAX)});
    if (!all || all->passages.empty()) return std::nullopt;
    const std::vector<Passage>& passages = all->passages;
    const auto length_up_to = [&](std::size_t nth) -> Duration {
      return nth < passages.size() ? passages[nth].at - own_.passage.at + 1us : Duration::max();
    };
    const auto has_effect = [&](std::size_t free_passages, Duration length, int patience = 1) {
      RaceTrial::Window patient = window(has_libraries, free_passages);
      patient.patience = patience;
      return with(length, {.window = patient}).has_value();
    };
    std::size_t low = 0;
    for (std::size_t high = passages.size(); high - low > 1;) {
      const std::size_t middle = (low + high) / 2;
      (has_effect(middle, length_up_to(middle)) ? high : low) = middle;
    }
    // The proof is two runs that differ only in whether this one passage waits. A third shows that
    // the order has decided, and not the time that this wait takes.
    const Duration length = std::min<Duration>(length_up_to(low + 1), length_up_to(low) + 200us);
    const bool is_proven = !passages[low].is_in_hot_loop && has_effect(low + 1, length) &&
                           !has_effect(low, length) && experiments_.last_run_had_opposite() &&
                           has_effect(low + 1, length, 3);
    return is_proven ? std::optional(passages[low]) : std::nullopt;
  }

  DelayExperiments& experiments_;
  PlaceDelays delays_;
  const PlaceDelay own_;
  Boundary found_;
};

// Long delays are tried first. Among short ones, the earlier often only bring the threads together.
std::optional<Boundary> find_boundary(DelayExperiments& experiments, const PlaceDelays& delays) {
  constexpr std::size_t kMaxTriedDelays = 4;
  std::vector<std::size_t> order;
  for (std::size_t nth = delays.size(); nth > 0; --nth) order.push_back(nth - 1);
  std::ranges::stable_sort(order, {}, [&](std::size_t nth) {
    return std::pair(delays[nth].id.first.ends_with(kEndOfExitPlace),
                     -std::max(delays[nth].length, kShortDelay));
  });
  std::set<std::string> places;
  std::erase_if(order, [&](std::size_t nth) {
    return !places.insert(delays[nth].id.first).second && delays.size() > kMaxTriedDelays;
  });
  order.resize(std::min(order.size(), kMaxTriedDelays));
  std::optional<Boundary> first;
  for (const std::size_t nth : order) {
    if (first && experiments.spare_runs() == 0) break;
    if (delays.size() > 1 && experiments.with(without_delay(delays, nth))) continue;
    Boundary found = BoundarySearch(experiments, delays, nth).find();
    if (found.is_central || found.is_timing) return found;
    if (!first || (found.rival && !first->rival)) first = found;
  }
  return first;
}

class BoundaryReport {
 public:
  // `traced` is the record of a run with RaceTrial::traces.
  BoundaryReport(const Boundary& boundary, const RaceRecord& traced, bool fails_anyway)
      : boundary_(boundary),
        traced_(traced),
        effect_(fails_anyway ? "passes" : "fails"),
        opposite_(fails_anyway ? "fails" : "passes"),
        own_(line_of(traced.place_delays.at(boundary.delay).passage)),
        length_(std::chrono::round<std::chrono::milliseconds>(
            (boundary.too_short + boundary.long_enough) / 2)) {}

  scenarios::Diagnosis write() {
    const std::string cause = boundary_.is_timing ? say_timing()
                              : boundary_.rival   ? say_race()
                                                  : say_guess();
    return {.text = cause + say_other_delays(),
            .delay_ns = boundary_.is_timing ? length_.count() : 0,
            .delayed_lines = delayed_lines()};
  }

 private:
  std::vector<scenarios::LineInFile> delayed_lines() const {
    std::vector<scenarios::LineInFile> lines;
    for (const PlaceDelay& each : traced_.place_delays) {
      const packaged::SourceLine line = each.passage.spot.source_line();
      lines.push_back({scenarios::printable_text(line.file), line.number});
    }
    std::swap(lines.front(), lines.at(boundary_.delay));
    return lines;
  }

  ThreadAtLine line_of(const Passage& passage) {
    return passage.spot.describe(passage.thread, texts_);
  }

  // The table of failures indents a diagnosis.
  static std::string source_of(const ThreadAtLine& line) {
    return line.text.empty() ? "" : fmt::format("\n        {}: {}", line.place, line.text);
  }
  std::string sources_with(const ThreadAtLine& other) const {
    return source_of(own_) + (other.place == own_.place ? "" : source_of(other));
  }

  std::string say_delay() const {
    return fmt::format("thread {} is delayed at {}{}", own_.thread, own_.place,
                       length_ > kShortDelay ? fmt::format(" for {} ms", length_ / 1ms) : "");
  }

  std::string say_timing() {
    const std::string text =
        fmt::format("This test assumes that {} takes under {} ms.", own_.place, length_ / 1ms);
    if (!boundary_.rival) return text + " It only needs a longer delay there." + source_of(own_);
    const ThreadAtLine rival = line_of(*boundary_.rival);
    return fmt::format("{} It only needs a delay there until {} runs.{}", text, rival.place,
                       sources_with(rival));
  }

  std::string say_race() {
    const ThreadAtLine rival = line_of(*boundary_.rival);
    return fmt::format("A race: it {} if {} until {} has run {}. In the other order it {}.{}",
                       effect_, say_delay(),
                       rival.thread == own_.thread ? "it" : fmt::format("thread {}", rival.thread),
                       rival.place, opposite_, sources_with(rival));
  }

  std::string say_guess() const {
    const std::string text = fmt::format("It {} if {}.", effect_, say_delay());
    for (const scenarios::Race& race : traced_.races) {
      if (race.stood.place != own_.place || !race.ran || !race.shares_memory) continue;
      return fmt::format("{} A guess at the other line is {}, which uses the same memory.{}", text,
                         race.ran->place, sources_with(*race.ran));
    }
    return text + " No line of another thread was shown to decide that." + source_of(own_);
  }

  std::string say_other_delays() {
    std::set<std::string> places;
    for (std::size_t nth = 0; nth < traced_.place_delays.size(); ++nth) {
      if (nth != boundary_.delay) places.insert(line_of(traced_.place_delays[nth].passage).place);
    }
    if (places.empty()) return "";
    return fmt::format("\n      These runs also had delays at {}.", fmt::join(places, ", "));
  }

  SourceTexts texts_;
  const Boundary& boundary_;
  const RaceRecord& traced_;
  const char* const effect_;
  const char* const opposite_;
  const ThreadAtLine own_;
  const Duration length_;
};

// Explains a failure by its delays at places. It shortens the deciding delay until the test passes.
// What happens at that boundary is the other side: a line of another thread, or a timer.
// The text is empty if the run needs no such delay, or too many. REQUIRES: the run has the effect.
scenarios::Diagnosis explain_by_places(DelayExperiments& experiments, const ExperimentResult& run) {
  experiments.use_choices(run.choices);
  const PlaceDelays& all = run.record.threads.place_delays;
  if (all.empty() || experiments.spare_runs() == 0 || experiments.with({})) return {};
  const PlaceDelays fewest = fewest_delays(experiments, all);
  std::set<std::string> places;
  for (const PlaceDelay& each : fewest) places.insert(each.id.first);
  if (places.size() > 2 * kMaxExplainedPlaces) return {};
  const std::optional<RaceRecord> traced = experiments.with(fewest, {.traces = true});
  if (!traced || traced->place_delays.empty()) return {};
  const std::optional<Boundary> boundary = find_boundary(experiments, traced->place_delays);
  if (!boundary) return {};
  return BoundaryReport(*boundary, *traced, experiments.test().fails_anyway).write();
}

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

// Returns nothing if the test also fails when all waits end by their signal.
std::optional<scenarios::Diagnosis> explain_by_wake_up(DelayExperiments& experiments,
                                                       const ExperimentResult& failed) {
  const std::vector<std::string>& all = failed.record.threads.wake_ups;
  sim::ChoicesByStream choices = failed.choices;
  std::erase_if(choices, [](const auto& each) {
    return sim::row_of_stream(each.first).kind == sim::StreamKind::spurious_wake_up;
  });
  if (all.empty() || experiments.run({.choices = choices})) return std::nullopt;
  const std::set<std::string> places(all.begin(), all.end());
  return scenarios::Diagnosis{
      fmt::format("It fails if a thread wakes without a signal, in {}. Such a wait must check its "
                  "condition in a loop.",
                  fmt::join(places, " or "))};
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
  if (const auto woken = explain_by_wake_up(experiments, failed)) return *woken;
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
