// Tested by tests/tools/test_lasting_failures.py and keelson_sim_test.py.
#include "tools/simulate/failures/shrinking.h"

#include <algorithm>
#include <utility>

#include "scenarios/faults/fault_choices.h"
#include "scenarios/faults/needed_faults.h"
#include "scenarios/stage/promise_table.h"
#include "tools/common/files.h"
#include "tools/simulate/failures/passing_run.h"
#include "tools/simulate/failures/script_tuning.h"
#include "tools/simulate/failures/storm_thinning.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/worker.h"

namespace keelson::simulate {

namespace {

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
      if (!record.drafts.empty()) script = tune_script(runs_, new_runs_, record);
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
    TRY(files::write(out_file_, sim::to_text(repro)));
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
    if (is_minimal_ || runs_.is_over()) return {};
    Outcome& left = shrunk_.outcome;
    thin_out_storm(trials_);
    // A simpler value may need fewer faults, and the other way round.
    (void)trials_.shrink_values();
    do {
      (void)sim::shrink(trials_.smallest().choices, trials_, scenarios::part_of_fault,
                        families_of(trials_.struck()), sim::Passes::all);
    } while (trials_.shrink_values());
    is_minimal_ = !runs_.is_over();
    Job again = job_like(trials_.smallest(), sim::by_stream(trials_.smallest().choices));
    again.times = times_;
    again.wants_choices = again.wants_faults = true;
    left = runs_.run_alone(again);
    if (left.is_cut_off) left = trials_.smallest();
    if (!trials_.fails_as_demanded(left)) {
      return Error{ErrorCode::corrupt, "the shrunk run does not fail again: not deterministic"};
    }
    shrunk_.repro = repro_of(left, sim::by_stream(left.choices), out_file_);
    shrunk_.repro.shrunk = is_minimal_ ? sim::kFullyShrunk : sim::kPartlyShrunk;
    return {};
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
  const std::int64_t time_ms_ = time_left_ms();
  const RunTimes times_;
  const std::string& out_file_;
  Shrunk shrunk_;
  const NewRuns new_runs_{shrunk_.repro, shrunk_.failing};
  bool is_minimal_ = false;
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
    return Error{ErrorCode::invalid_argument, "this run holds: there is nothing to shrink"};
  }
  if (failing.failure->fingerprint.starts_with("process/")) {
    return Error{
        ErrorCode::invalid_argument,
        "this run ended its process, so its choices are unknown: " + failing.failure->message};
  }
  if (settings.on_failing) settings.on_failing(failing);
  const std::int64_t budget_ms = settings.budget_ms * static_cast<std::int64_t>(pool.size());
  return Shrinking(runs, failing, settings, budget_ms, job.times, out_file).run();
}

}  // namespace keelson::simulate
