// Tested by tests/tools/test_lasting_failures.py. bench/lasting measures it.
#include "tools/engine/failures/failure_search.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "scenarios/base/faults/script_variants.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/base/report.h"
#include "tools/engine/failures/missed_marks.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/workers/struck_faults.h"

namespace keelson::simulate {

namespace {

constexpr const char* kVariantRuns = "variants";
// A kind of runs without a rate gets few if another kind has a rate, and many otherwise.
constexpr std::uint64_t kFewRuns = 8;
constexpr std::uint64_t kManyRuns = 50;
// An edit can make a failure rarer, so even a sure one gets this many.
constexpr std::uint64_t kLeastRatedRuns = 20;
constexpr std::uint64_t kMostRatedRuns = 1000;

// Returns how many runs miss the failure in only 1 of 100 searches. Two passes are added to the
// rate, since it comes from few runs.
std::uint64_t runs_called_for(sim::Rate rate) {
  std::uint64_t runs = 0;
  for (std::uint64_t miss_per_million = 1'000'000;
       miss_per_million > 10'000 && runs < kMostRatedRuns; ++runs) {
    miss_per_million = miss_per_million * (rate.runs + 2 - rate.failed) / (rate.runs + 2);
  }
  return runs;
}

std::set<std::string> kinds_of_faults(const std::vector<std::string>& faults) {
  std::set<std::string> kinds;
  for (const std::string& fault : faults) kinds.insert(fault.substr(0, fault.find(' ')));
  return kinds;
}

// Returns the stored script, or makes one from the faults of a file that has none.
sim::Script script_to_play(const sim::Repro& repro, const Outcome& replayed) {
  const scenarios::ScriptRecord& record = replayed.script;
  if (!repro.script.empty()) return programs::within_bounds(repro.script, record.bounds);
  sim::Script listed = programs::script_of_faults(repro.faults, record.bounds);
  // The replay knows the times and the roles, but may have missed some faults.
  const bool is_whole =
      !record.drafts.empty() && record.drafts.front().size() >= listed.lines.size();
  return is_whole ? sim::Script{record.drafts.front()} : listed;
}

class FailureSearch {
 public:
  FailureSearch(const sim::Repro& repro, const Outcome& replayed, std::uint64_t first_seed)
      : repro_(repro),
        new_runs_(repro, replayed),
        bounds_(replayed.script.bounds),
        first_seed_(first_seed),
        has_missed_faults_(!missed_faults(repro.faults, replayed.struck).empty()),
        stronger_(programs::stronger_scripts(repro.script, bounds_)) {
    for (std::uint64_t nth = 0, planned = 1; planned != turns_.size(); ++nth) {
      planned = turns_.size();
      for (const char* const kind : {kNeighbourRuns, kScriptRuns, kVariantRuns, kPlainRuns}) {
        if (nth < runs_of_kind(kind)) turns_.push_back({kind, nth});
      }
    }
  }

  SearchResult run(OrderedRuns& runs) {
    const auto job = [&](std::size_t number) {
      return number < turns_.size() ? std::optional(job_of(turns_[number])) : std::nullopt;
    };
    runs.run(job, [&](std::size_t number, const Outcome& outcome) {
      return take(turns_[number], outcome);
    });
    result_.is_conclusive = is_conclusive();
    return result_;
  }

 private:
  struct Turn {
    std::string kind;
    std::uint64_t nth;
  };

  std::uint64_t runs_of_kind(const std::string& kind) const {
    if (repro_.script.empty() && (kind == kScriptRuns || kind == kVariantRuns)) return 0;
    const auto rate = repro_.rates.find(kind);
    if (rate != repro_.rates.end() && rate->second.failed > 0) {
      return std::max(runs_called_for(rate->second), kLeastRatedRuns);
    }
    // A test measures no rates for its own files, and has found their failures in about 100 seeds.
    if (kind == kPlainRuns && scenario_of(repro_).is_test())
      return repro_.rates.empty() && !repro_.shrunk.empty() ? 2 * kManyRuns : kMostRatedRuns;
    // A gate runs the plain seeds of a built-in scenario anyway.
    if (kind == kPlainRuns && !scenario_of(repro_).is_described()) return 0;
    if (kind == kPlainRuns && new_runs_.is_of_command()) return 2 * kManyRuns;
    const bool is_blind =
        best_rate_of(repro_) == nullptr || (has_missed_faults_ && kind != kNeighbourRuns);
    if (is_blind) return kManyRuns;
    return kind == kVariantRuns ? kLeastRatedRuns : kFewRuns;
  }

  Job job_of(const Turn& turn) const {
    const std::uint64_t seed = first_seed_ + turn.nth;
    Job job = turn.kind == kVariantRuns ? new_runs_.scripted(variant(turn.nth), seed)
                                        : new_runs_.of_kind(turn.kind, seed);
    job.wants_faults = true;
    return job;
  }

  sim::Script variant(std::uint64_t nth) const {
    const bool is_stronger = nth % 2 == 0 && !stronger_.empty();
    const sim::Script script =
        is_stronger ? stronger_[nth / 2 % stronger_.size()]
                    : programs::with_other_times(repro_.script, bounds_, first_seed_ + nth);
    return has_missed_faults_ || nth % 4 == 1 ? programs::with_other_sites(script, nth) : script;
  }

  // Returns false when the failure is found.
  bool take(const Turn& turn, const Outcome& outcome) {
    const bool is_found = likeness_to(repro_, outcome) != scenarios::Likeness::different;
    const bool is_cut_off =
        outcome.failure && (outcome.failure->oracle == scenarios::promise::kStuck ||
                            outcome.failure->oracle == scenarios::kSimulatorFault);
    if (!outcome.script.refusal.empty() || (is_cut_off && !is_found)) return true;
    ++result_.runs;
    // Only the gate's own seeds get the diagnosis that tells whether such a failure is known.
    const bool is_news = outcome.failure && !may_prove_known(outcome);
    if (is_found || (is_news && !result_.failing)) {
      result_.failing = job_of(turn);
      result_.failure = outcome.failure;
    }
    if (!repro_.faults.empty() && missed_faults(repro_.faults, outcome.struck).empty())
      result_.has_struck = true;
    if (missed_marks(repro_.marks, outcome).empty()) ++result_.runs_at_marks;
    ++done_[turn.kind];
    has_struck_alike_ |= has_like_faults(turn, outcome);
    return !is_found;
  }

  bool has_like_faults(const Turn& turn, const Outcome& outcome) const {
    if (turn.kind == kScriptRuns || turn.kind == kVariantRuns) {
      const auto& drafts = outcome.script.drafts;
      return !outcome.struck.empty() && !drafts.empty() &&
             drafts.front().size() >= outcome.played.lines.size();
    }
    const bool is_aimed = turn.kind == kNeighbourRuns || new_runs_.is_of_command();
    return is_aimed &&
           std::ranges::includes(kinds_of_faults(outcome.struck), kinds_of_faults(repro_.faults));
  }

  // A rate was measured at the stored sites. Once those are gone, the plain seeds must finish too.
  bool is_conclusive() {
    const auto* const best = best_rate_of(repro_);
    if (best == nullptr || !has_struck_alike_ || done_[best->first] < runs_called_for(best->second))
      return false;
    const bool may_have_moved =
        new_runs_.is_of_command() || (has_missed_faults_ && !result_.has_struck);
    return !may_have_moved || done_[kPlainRuns] >= runs_of_kind(kPlainRuns);
  }

  const sim::Repro& repro_;
  const NewRuns new_runs_;
  const scenarios::StormBounds bounds_;
  const std::uint64_t first_seed_;
  const bool has_missed_faults_;
  const std::vector<sim::Script> stronger_;
  std::vector<Turn> turns_;
  std::map<std::string, std::uint64_t> done_;  // The number of runs, by kind.
  bool has_struck_alike_ = false;
  SearchResult result_;
};

}  // namespace

SearchResult search_for_failure(OrderedRuns& runs, sim::Repro repro, const Outcome& replayed,
                                std::uint64_t first_seed) {
  if (scenario_of(repro).is_described()) repro.script = script_to_play(repro, replayed);
  return FailureSearch(repro, replayed, first_seed).run(runs);
}

std::uint64_t fewest_useful_runs(const sim::Repro& repro) {
  const auto* const best = best_rate_of(repro);
  return best == nullptr ? kManyRuns : best->second.runs / best->second.failed;
}

const std::pair<const std::string, sim::Rate>* best_rate_of(const sim::Repro& repro) {
  const auto best = std::ranges::max_element(
      repro.rates, {}, [](const auto& each) { return each.second.percent(); });
  return best == repro.rates.end() || best->second.failed == 0 ? nullptr : &*best;
}

}  // namespace keelson::simulate
