// Tested by tests/tools/test_lasting_failures.py and keelson_sim_test.py.
// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/engine/failures/shrinking.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/bytes.h"
#include "scenarios/base/faults/fault_choices.h"
#include "scenarios/base/faults/needed_faults.h"
#include "scenarios/base/faults/script_variants.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/test_events.h"
#include "sim/stream_table.h"
#include "tools/common/files.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/reruns/new_runs.h"
#include "tools/engine/reruns/passing_run.h"
#include "tools/engine/reruns/trials.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/masking.h"
#include "tools/engine/workers/worker.h"

namespace keelson::simulate {

namespace {

// The shrinker's first passes remove any such pieces as they remove faults: all, and then halves.
using Piece = std::optional<sim::PartOfFault>;

void halve_pieces(WorkerTrials& trials, const sim::FindFault& piece_of) {
  const auto family_of = [&](const sim::DrawnChoice& choice) {
    return piece_of(choice) ? "all" : "";
  };
  (void)sim::shrink(trials.smallest().choices, trials, piece_of, family_of, sim::Passes::first);
}

void remove_pieces(WorkerTrials& trials, const sim::FindFault& piece_of) {
  (void)trials.thoroughly([&] { halve_pieces(trials, piece_of); });
}

Piece storm_part_of(const sim::DrawnChoice& choice) {
  if (!choice.stream.starts_with(scenarios::kPartStreams)) return std::nullopt;
  return sim::PartOfFault{choice.stream};
}

Piece kind_of_noise(const sim::DrawnChoice& choice) {
  if (scenarios::part_of_fault(choice) || storm_part_of(choice)) return std::nullopt;
  return sim::PartOfFault{std::string(sim::row_of_stream(choice.stream).name)};
}

// Returns the numbers of drawn parts and of faults.
std::pair<std::size_t, std::size_t> weight_of(const Outcome& run) {
  return {sim::faults_among(run.choices, storm_part_of).size(), count_faults(run.choices)};
}

// Removes them all in one try.
void remove_all(WorkerTrials& trials, const sim::FindFault& piece_of) {
  std::vector<sim::DrawnChoice> rest = trials.smallest().choices;
  if (std::erase_if(rest, piece_of) == 0) return;
  (void)trials.first_failing([&](std::size_t number) {
    return number == 0 ? std::optional(sim::by_stream(rest)) : std::nullopt;
  });
}

// Returns a redraw of these kinds of streams. The empty name of a scenario's own begins every name,
// so those are drawn anew, too.
sim::Choices::Redraw redraw_of(const std::vector<sim::StreamKind>& kinds, std::uint64_t seed) {
  sim::Choices::Redraw redraw{.from = {}, .seed = seed};
  for (const sim::StreamRow& row : sim::stream_table()) {
    if (!row.name.empty() && std::ranges::count(kinds, row.kind) == 0)
      redraw.kept.emplace_back(row.name);
  }
  return redraw;
}

// A part or a crowd of faults may do what one other fault would do as well, such as lose an answer.
// No removal finds that, so this tries a plain cluster with new faults.
bool take_other_faults(WorkerTrials& trials) {
  using enum sim::StreamKind;
  constexpr std::uint64_t kTries = 24;
  std::vector<sim::Choices::Redraw> redraws;
  for (std::uint64_t seed = 0; seed < kTries; ++seed) {
    std::vector kinds = {aimed_rate, aimed_fault};
    if (seed % 3 == 2) kinds.insert(kinds.end(), {swarm, slot});
    redraws.push_back(redraw_of(kinds, trials.smallest().seed + seed));
  }
  return trials.take_redrawn({}, redraws);
}

// An operation may have been needed only for the timing of a fault, and the other way round.
void remove_faults_and_operations(WorkerTrials& trials) {
  do {
    remove_pieces(trials, scenarios::part_of_fault);
  } while (trials.drop_elements());
}

void thin_out_test_of_cluster(WorkerTrials& trials) {
  remove_pieces(trials, storm_part_of);
  remove_pieces(trials, kind_of_noise);
  remove_faults_and_operations(trials);
  // A part may have been needed only for the timing of what is gone now.
  remove_pieces(trials, storm_part_of);
}

// Returns the choices without some parts, and with another timing. The first tries lack only one
// part each, and keep the timing.
sim::ChoicesByStream without_some_parts(const Outcome& run, std::vector<std::string> parts,
                                        std::size_t number) {
  sim::ChoicesByStream choices = sim::by_stream(run.choices);
  if (number < parts.size()) {
    choices.erase(parts[number]);
    return choices;
  }
  const auto lot_of = [number](const std::string& stream) { return hash64(stream, number); };
  std::ranges::sort(parts, {}, lot_of);
  parts.resize(number % 2 == 0 ? (parts.size() + 3) / 4 : 1);
  for (const std::string& part : parts) choices.erase(part);
  std::erase_if(choices, [&](const auto& stream) {
    using enum sim::StreamKind;
    const sim::StreamKind kind = sim::row_of_stream(stream.first).kind;
    return (kind == schedule || kind == network) && lot_of(stream.first) % 8 == 0;
  });
  return choices;
}

// Without any one part a storm has another timing, in which a rare failure seldom comes again. So
// one pass does not show that a part is needed, and each gets further tries.
bool remove_parts_in_other_timings(WorkerTrials& trials) {
  constexpr std::size_t kTriesForPart = 12;
  const std::vector<std::string> parts =
      sim::faults_among(trials.smallest().choices, storm_part_of);
  const auto candidate = [&](std::size_t number) -> std::optional<sim::ChoicesByStream> {
    if (number >= kTriesForPart * parts.size()) return std::nullopt;
    return without_some_parts(trials.smallest(), parts, number);
  };
  return trials.first_failing(candidate).has_value();
}

// The first passes of shrinking a test. They drop whole pieces, and so make all later runs cheaper:
// first parts, then faults, and then operations.
// REQUIRES: the run has calls or values of a test.
void thin_out_test(WorkerTrials& trials) {
  constexpr std::pair<std::size_t, std::size_t> kReadable = {0, 1};
  const auto is_of_storm = [](const sim::DrawnChoice& choice) {
    return sim::row_of_stream(choice.stream).kind == sim::StreamKind::node_storm;
  };
  const Outcome& left = trials.smallest();
  if (left.call_sites.empty()) {
    return std::ranges::any_of(left.choices, is_of_storm) ? thin_out_test_of_cluster(trials)
                                                          : remove_faults_and_operations(trials);
  }
  remove_all(trials, storm_part_of);
  if (weight_of(left).first > 0) (void)take_other_faults(trials);
  thin_out_test_of_cluster(trials);
  if (weight_of(left) <= kReadable) return;
  Outcome best = left;
  if (!take_other_faults(trials)) return;
  thin_out_test_of_cluster(trials);
  if (weight_of(left) >= weight_of(best)) trials.go_back_to(std::move(best));
}

// Finds the shortest script that brings a failure back most often.
//
// It climbs from the run's own script through the edits of scenarios/base/faults/script_variants.h.
// Each variant meets the same few seeds, and is given up as soon as it is unlikely to win.

constexpr std::size_t kLinesOfShortScript = 3;

// bench/tester/shrinking measures it.

// The score of a script is the number of these seeds that fail.
constexpr std::uint64_t kFirstSeedOfTuning = 500'001;
constexpr std::uint64_t kSeedsOfTuning = 12;
constexpr std::uint64_t kGoodScore = 10;
constexpr std::uint64_t kSureRow = 8;  // So many failures without a pass get the full score.
constexpr std::uint64_t kLeastTarget =
    3;  // A variant gets at most four seeds for its first failure.
constexpr int kRandomVariants = 12;

// REQUIRES: the record has a draft.
class ScriptTuner {
 public:
  ScriptTuner(OrderedRuns& runs, const NewRuns& new_runs, const scenarios::ScriptRecord& record)
      : runs_(runs), new_runs_(new_runs), record_(record), best_{record.drafts.front()} {}

  // Stops when no edit helps, or the budget of `runs` is spent.
  sim::Script tune() {
    for (const std::vector<std::string>& draft : record_.drafts) (void)improve_by({{draft}});
    shorten_to(kLinesOfShortScript);
    while (improve_by(programs::stronger_scripts(best_, record_.bounds)) ||
           improve_by(programs::scripts_with_other_conditions(best_, record_.bounds)) ||
           improve_by(random_variants())) {
    }
    shorten_to(1);
    return best_;
  }

 private:
  // One more failure among so few seeds is mostly luck.
  bool improve_by(const std::vector<sim::Script>& variants) {
    return score_ < kGoodScore && take_first(variants, score_ == 0 ? 1 : score_ + 2);
  }

  void shorten_to(std::size_t lines) {
    while (score_ > 0 && best_.lines.size() > lines &&
           take_first(programs::shorter_scripts(best_), std::min(score_, kSeedsOfTuning - 1))) {
    }
  }

  std::vector<sim::Script> random_variants() const {
    std::vector<sim::Script> variants;
    for (int i = 0; i < kRandomVariants; ++i) {
      variants.push_back(programs::with_other_times(best_, record_.bounds, tried_.size() + i));
    }
    return variants;
  }

  bool take_first(const std::vector<sim::Script>& variants, std::uint64_t needed) {
    runs_.set_activity(fmt::format("a script of {} fails in {} of {} seeds",
                                   counted(best_.lines.size(), "line"), score_, kSeedsOfTuning));
    for (const sim::Script& variant : variants) {
      if (variant.empty() || runs_.is_over() || !tried_.insert(variant).second) continue;
      const std::uint64_t score = score_of(variant, std::max(needed, kLeastTarget));
      if (score < needed) continue;
      best_ = variant;
      score_ = score;
      return true;
    }
    return false;
  }

  std::uint64_t score_of(const sim::Script& script, std::uint64_t target) {
    constexpr sim::Rate kSure = {kSureRow, kSureRow};
    const auto job = [&](std::size_t number) -> std::optional<Job> {
      if (number == kSeedsOfTuning) return std::nullopt;
      return new_runs_.scripted(script, kFirstSeedOfTuning + number);
    };
    const sim::Rate rate = new_runs_.measure(runs_, job, [&](sim::Rate so_far) {
      const bool is_behind = (so_far.failed + 1) * kSeedsOfTuning <= target * so_far.runs;
      return !is_behind && so_far != kSure;
    });
    return rate == kSure ? kSeedsOfTuning : rate.failed;
  }

  OrderedRuns& runs_;
  const NewRuns& new_runs_;
  const scenarios::ScriptRecord& record_;
  sim::Script best_;
  std::uint64_t score_ = 0;
  std::set<sim::Script> tried_;
};

// A phase ends, at the latest, when this percentage of the budget is spent.
constexpr std::int64_t kEndOfFirstShrinking = 35;
constexpr std::int64_t kEndOfLongShrinking = 60;
constexpr std::int64_t kEndOfEdits = 80;
constexpr std::int64_t kEndOfEditsWithoutRates = 95;
// The search for a passing run gets this percentage more.
constexpr std::int64_t kShareOfPassingRun = 5;

// The seeds that have chosen a script would flatter it, so others measure it.
constexpr std::uint64_t kFirstSeedOfRates = 1'000'001;
constexpr std::uint64_t kRunsOfRate = 20;
constexpr std::uint64_t kRunsOfLowRate = 60;

class Shrinking {
 public:
  Shrinking(OrderedRuns& runs, const Outcome& failing, const ShrinkSettings& settings,
            std::int64_t budget_ms, const RunTimes& times, const std::string& out_file)
      : runs_(runs),
        trials_(runs, failing, settings.on_fewer_faults),
        budget_ms_(budget_ms),
        measures_rates_(settings.measures_rates),
        marks_(settings.marks),
        times_(times),
        out_file_(out_file),
        shrunk_{failing, failing, repro_of(failing, sim::by_stream(failing.choices), out_file)} {}

  Result<Shrunk> run() {
    sim::Repro& repro = shrunk_.repro;
    const scenarios::ScriptRecord& record = shrunk_.outcome.script;
    sim::Script script;
    if (shrunk_.failing.scenario.is_described()) {
      TRY(shrink_choices(kEndOfFirstShrinking));
      // Dropping a fault takes one run here, and several in a script.
      if (record.drafts.empty() || record.drafts.front().size() > kLinesOfShortScript) {
        TRY(shrink_choices(kEndOfLongShrinking));
      }
      allow(kEndOfEdits);
      if (!record.drafts.empty()) script = ScriptTuner(runs_, new_runs_, record).tune();
    }
    const std::int64_t end_of_edits = measures_rates_ ? kEndOfEdits : kEndOfEditsWithoutRates;
    TRY(shrink_choices(end_of_edits));
    if (!script.empty() && !record.drafts.empty()) repro.script = script;
    // Each run that is stuck takes its whole limit.
    if (budget_ms_ > 0 && shrunk_.failing.failure->oracle != scenarios::promise::kStuck) {
      const std::int64_t end = end_of_edits + kShareOfPassingRun;
      allow(end);
      runs_.set_budget(std::max(budget_ms_ * end / 100, runs_.spent_ms() + 1));
      repro.passes_with = find_passing_run(runs_, shrunk_.outcome);
      if (measures_rates_) measure_rates();
    }
    shrunk_.runs = runs_.count();
    repro.marks = marks_;
    TRY(files::write(out_file_, stored_text(repro, shrunk_.outcome.scenario)));
    return shrunk_;
  }

 private:
  // A quarter of a time limit is left for the runs that confirm and explain the result.
  void allow(std::int64_t percent) {
    runs_.set_budget(budget_ms_ * percent / 100);
    runs_.leave_time(time_ms_ - time_ms_ * percent / 100 * 3 / 4);
  }

  Result<void> shrink_choices(std::int64_t until_percent) {
    allow(until_percent);
    if (is_done_ || runs_.is_over()) return {};
    Outcome& left = shrunk_.outcome;
    thin_out(until_percent);
    // A simpler value may need fewer faults, and the other way round.
    (void)trials_.shrink_values();
    const bool has_all_verdicts = trials_.thoroughly([this] {
      do {
        run_passes(sim::Passes::all);
      } while (trials_.shrink_values());
    });
    is_done_ = !runs_.is_over();
    Job again = job_like(trials_.smallest(), sim::by_stream(trials_.smallest().choices));
    again.times = times_;
    again.wants_choices = again.wants_faults = true;
    left = runs_.run_alone(again);
    if (left.is_cut_off) left = trials_.smallest();
    if (!trials_.fails_as_demanded(left)) {
      return Error{ErrorCode::corrupt, "the shrunk run does not fail again: not deterministic"};
    }
    shrunk_.repro = repro_of(left, sim::by_stream(left.choices), out_file_);
    shrunk_.repro.shrunk = is_done_ && has_all_verdicts ? sim::kFullyShrunk : sim::kPartlyShrunk;
    return {};
  }

  void thin_out(std::int64_t until_percent) {
    const Outcome& run = trials_.smallest();
    if (!run.call_sites.empty() || !run.values.empty()) return thin_out_test(trials_);
    // The parts decide how long a storm is, so the usual limits would cut off many candidates.
    (void)trials_.patiently([this] { halve_pieces(trials_, storm_part_of); });
    (void)trials_.thoroughly([this] { run_passes(sim::Passes::first); });
    // These tries seldom succeed, so they get only what the passes above have left of a third.
    allow(until_percent / 3);
    (void)trials_.patiently([this] {
      while (remove_parts_in_other_timings(trials_)) {
      }
    });
    allow(until_percent);
  }

  void run_passes(sim::Passes passes) {
    (void)sim::shrink(trials_.smallest().choices, trials_, scenarios::part_of_fault,
                      families_of(trials_.struck()), passes);
  }

  void measure_rates() {
    runs_.set_activity("measuring how often it fails");
    const sim::Repro& repro = shrunk_.repro;
    allow(100);
    const bool has_good_script = !repro.script.empty() && measure(kScriptRuns).percent() >= 50;
    if (!has_good_script) (void)measure(kNeighbourRuns);
    // The places of a race do not survive an edit, but its seeds search them all.
    if (new_runs_.is_of_command() || repro.script.empty()) (void)measure(kPlainRuns);
  }

  sim::Rate measure(const char* kind) {
    const bool is_patient = new_runs_.is_of_command() && kind == std::string_view(kPlainRuns);
    const auto job = [&](std::size_t number) -> std::optional<Job> {
      if (number == (is_patient ? kRunsOfLowRate : kRunsOfRate)) return std::nullopt;
      return new_runs_.of_kind(kind, kFirstSeedOfRates + number);
    };
    const sim::Rate rate = new_runs_.measure(runs_, job, [](sim::Rate so_far) {
      return so_far.runs < kRunsOfRate || so_far.failed < 2;
    });
    if (rate.runs > 0) shrunk_.repro.rates[kind] = rate;
    return rate;
  }

  OrderedRuns& runs_;
  WorkerTrials trials_;
  const std::int64_t budget_ms_;
  const bool measures_rates_;
  const sim::GuardedMarks marks_;
  const std::int64_t time_ms_ = time_left_ms();
  const RunTimes times_;
  const std::string& out_file_;
  Shrunk shrunk_;
  const NewRuns new_runs_{shrunk_.repro, shrunk_.failing};
  bool is_done_ = false;  // No pass finds a smaller run.
};

}  // namespace

Result<Shrunk> shrink_job(WorkerPool& pool, Job job, const ShrinkSettings& settings,
                          const std::string& out_file) {
  OrderedRuns runs(pool);
  job.wants_choices = job.wants_faults = true;
  const Outcome failing = runs.run_alone(job);
  if (failing.is_cut_off)
    return Error{ErrorCode::timed_out, "it was stopped before its first run had ended"};
  if (!failing.failure) {
    return bad_input("this run holds: there is nothing to shrink");
  }
  if (failing.failure->fingerprint.starts_with("process/")) {
    return bad_input("this run ended its process, so its choices are unknown: " +
                     failing.failure->message);
  }
  if (settings.on_failing) settings.on_failing(failing);
  const std::int64_t budget_ms = settings.budget_ms * static_cast<std::int64_t>(pool.size());
  return Shrinking(runs, failing, settings, budget_ms, job.times, out_file).run();
}

}  // namespace keelson::simulate
