// Tested by tests/tools/test_verdicts.py, test_lasting_failures.py and test_stored_marks.py.
#include "tools/engine/failures/regressions.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/text.h"
#include "sim/shrinking/shrink.h"
#include "sim/stream_table.h"
#include "tools/common/files.h"
#include "tools/engine/failures/failure_search.h"
#include "tools/engine/reports/evidence_report.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/campaign.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/inputs.h"
#include "tools/engine/workers/masking.h"
#include "tools/engine/workers/struck_faults.h"
#include "tools/engine/workers/worker.h"

namespace keelson::simulate {

namespace {

constexpr std::int64_t kSearchMs = 120'000;
// Without a rate, a search can find a failure, but cannot show that it is gone.
constexpr std::int64_t kSearchMsOfBuiltInWithoutRate = 1'000;

Result<std::vector<std::string>> repro_files_in(const std::string& folder) {
  std::vector<std::string> files;
  std::error_code failure;
  for (std::filesystem::recursive_directory_iterator entry(folder, failure), end;
       !failure && entry != end; entry.increment(failure)) {
    const bool is_repro = to_lower(entry->path().extension().string()) == ".repro";
    if (is_repro) files.push_back(entry->path().string());
  }
  if (failure) {
    return bad_input("--regressions: cannot list '" + folder + "': " + failure.message());
  }
  std::sort(files.begin(), files.end());
  return files;
}

// The files of earlier releases list no faults. But an aimed fault has a stream of choices for its
// site, which a run that misses the site never draws from.
std::vector<std::string> missed_sites(const sim::Repro& repro, const Outcome& outcome) {
  const sim::ChoicesByStream drawn = sim::by_stream(outcome.choices);
  std::vector<std::string> missed;
  for (const auto& [stream, choices] : repro.choices) {
    if (sim::row_of_stream(stream).kind != sim::StreamKind::aimed_fault) continue;
    const auto found = drawn.find(stream);
    if (found == drawn.end() || found->second.back().nth < choices.back().nth) {
      missed.push_back("aimed at " + std::string(sim::which_stream(stream)));
    }
  }
  return missed;
}

std::int64_t search_budget_of(const sim::Repro& repro, const SearchSettings& settings) {
  if (repro.fingerprint.empty() && !scenario_of(repro).is_test()) return 0;
  if (scenario_of(repro).is_described()) return settings.budget_ms.value_or(kSearchMs);
  const std::vector<ScenarioSpec>& named = settings.scenarios;
  if (!named.empty() &&
      std::ranges::count(named, scenario_of(repro).source, &ScenarioSpec::source) == 0)
    return 0;
  const bool is_long = best_rate_of(repro) != nullptr || scenario_of(repro).is_test();
  return settings.budget_ms.value_or(is_long ? kSearchMs : kSearchMsOfBuiltInWithoutRate);
}

// Each fix of the node adds such a file, so their searches would take ever more of a gate's time.
bool is_of_node(const ScenarioSpec& scenario) {
  const auto is_it = [&](const scenarios::Scenario& each) {
    return !each.fails_by_design && built_in(std::string(each.name)) == scenario;
  };
  return this_program().claim && std::ranges::any_of(this_program().scenarios, is_it);
}

std::string say_not_found(const Regression& regression, const sim::Repro& repro,
                          const SearchResult& result) {
  std::string text = "not found in " + counted(result.runs, "run");
  if (!repro.marks.empty()) {
    if (result.runs > 0 && result.runs_at_marks == 0)
      return text +
             ", but none reached the file's marks, so the gate could not tell whether it is fixed";
    text += fmt::format(", of which {} reached the file's marks", result.runs_at_marks);
  }
  if (regression.is_stale()) return "can no longer strike, so the gate could not tell; " + text;
  const auto* const best = best_rate_of(repro);
  if (best == nullptr) {
    return text + ", but the gate could not tell whether it is fixed: the file has no rate";
  }
  text += fmt::format("; it used to fail in {} %", best->second.percent());
  if (regression.is_undecided) {
    return text + ", but the gate could not tell from these runs; raise " +
           (regression.is_out_of_time ? "--time" : "--search");
  }
  if (regression.missed_faults.empty()) return text;
  return text + fmt::format("; '{}' can no longer strike, so faults like it were tried",
                            regression.missed_faults.front());
}

// The run is made once more, to record its choices.
Result<void> store_anew(OrderedRuns& runs, const SearchResult& result, const sim::Repro& stored,
                        const std::string& folder, Regression& regression) {
  Job job = result.failing.value_or(Job());
  job.wants_choices = true;
  const Outcome outcome = runs.run_alone(job);
  if (outcome.is_cut_off) {
    regression.failure = result.failure;
    regression.answer = "a run like it failed, but no time was left to store that";
    return {};
  }
  regression.failure = outcome.failure;
  regression.found = findings_of(outcome);
  regression.is_deterministic = outcome.failure.has_value();
  if (!outcome.failure) return {};
  TRY(files::prepare_directory(folder));
  regression.new_file = fmt::format("{}/{}.repro", folder, file_stem(job.scenario, job.seed));
  sim::Repro found = repro_of(outcome, sim::by_stream(outcome.choices), regression.new_file);
  const bool is_it = likeness_to(stored, outcome) != scenarios::Likeness::different;
  if (is_it && job.played == stored.script && stored.rates.contains(kScriptRuns)) {
    found.script = stored.script;
    found.rates[kScriptRuns] = stored.rates.at(kScriptRuns);
  }
  if (is_it) found.marks = stored.marks;
  const std::string count = counted(regression.searched_runs, "run");
  regression.answer = is_it ? "still there: found again in " + count
                            : "not found in " + count + ", but another failure was";
  regression.answer += "; the new file is " + regression.new_file;
  return files::write(regression.new_file, stored_text(found, job.scenario));
}

struct Replay {
  std::string file;
  sim::Repro repro;
  Job job;
  Outcome outcome = {};
  bool is_deterministic = true;
};

class RegressionRuns {
 public:
  explicit RegressionRuns(const SearchSettings& settings)
      : settings_(settings), pool_(settings.workers, settings.policy) {}

  Result<std::vector<Replay>> replay(const std::vector<std::string>& files) {
    std::vector<Replay> replays;
    std::vector<Job> jobs;
    for (const std::string& file : files) {
      TRY(sim::Repro repro, read_repro(file, settings_.scenarios));
      warn_of_other_inputs(file, repro);
      Job job = job_of_repro(repro);
      job.wants_choices = job.wants_faults = true;
      replays.push_back({file, std::move(repro), job});
      jobs.emplace_back(std::move(job)).may_print = true;
    }
    std::vector<Outcome> outcomes = run_all(pool_, jobs, "");
    for (std::size_t i = 0; i < replays.size(); ++i) replays[i].outcome = std::move(outcomes[i]);
    repeat_in_other_processes(replays);
    return replays;
  }

  // The search leaves `reserve_ms` of the time limit.
  Result<Regression> judge(const Replay& replay, std::int64_t reserve_ms = 0) {
    reserve_ms_ = reserve_ms;
    const auto& [file, repro, job, outcome, is_deterministic] = replay;
    if (outcome.is_cut_off)
      return Regression{.file = file, .scenario = job.scenario.name(), .was_run = false};
    Regression regression{.file = file,
                          .scenario = job.scenario.name(),
                          .matched = outcome.matched,
                          .failure = outcome.failure,
                          .is_deterministic = is_deterministic,
                          .found = findings_of(outcome)};
    for (const auto& [stream, choices] : repro.choices) {
      if (!stream.starts_with(kValueStreams)) regression.listed += choices.size();
    }
    if (likeness_to(repro, outcome) != scenarios::Likeness::different) {
      regression.answer = "still there: the stored run fails as it did";
    } else if (may_prove_known(outcome)) {
      for (auto& each : regression.found) each.note(scenarios::Sign::beside_stored);
    }
    regression.review(settings_.policy);
    if (regression.failure) return regression;
    regression.has_run_no_test = !say_no_test(outcome.findings).empty();
    if (regression.has_run_no_test) return regression;
    // An accepted failure may end the run before its marks.
    if (!regression.is_accepted) regression.missed_marks = missed_marks(repro.marks, outcome);
    regression.missed_faults = repro.faults.empty() ? missed_sites(repro, outcome)
                                                    : missed_faults(repro.faults, outcome.struck);
    for (std::string& fault : regression.missed_faults)
      fault = secrets_of(job.scenario).masked(fault);
    if (regression.is_deterministic) TRY(search(repro, outcome, regression));
    return regression;
  }

 private:
  void repeat_in_other_processes(std::vector<Replay>& replays) const {
    std::vector<Replay*> chosen;
    std::vector<Job> jobs;
    for (Replay& each : replays) {
      const bool is_due = is_run_twice(settings_.base + each.file, settings_.percent_run_twice);
      if (each.outcome.is_cut_off || !(each.outcome.failure || is_due)) continue;
      chosen.push_back(&each);
      jobs.push_back(each.job);
    }
    WorkerPool others(settings_.workers, settings_.policy);
    const std::vector<Outcome> again = run_all(others, jobs, "");
    for (std::size_t i = 0; i < chosen.size(); ++i) {
      chosen[i]->is_deterministic =
          again[i].is_cut_off || again[i].digest == chosen[i]->outcome.digest;
    }
  }

  // The replay of a built-in scenario tells what each run of its search would cost. That of a
  // scenario file does not, since it includes the baseline.
  bool is_only_replayed(const sim::Repro& repro, const Outcome& replayed) const {
    if (settings_.budget_ms || replayed.scenario.is_described() || replayed.scenario.is_test())
      return false;
    if (is_of_node(replayed.scenario)) return true;
    const std::int64_t budget_ms = search_budget_of(repro, settings_);
    const std::int64_t real_ms = std::min(budget_ms, time_left_ms() - reserve_ms_);
    const std::int64_t ms = std::min(budget_ms, real_ms * static_cast<std::int64_t>(pool_.size()));
    return ms * 1'000'000 <=
           static_cast<std::int64_t>(fewest_useful_runs(repro)) * replayed.processor_ns;
  }

  Result<void> search(const sim::Repro& repro, const Outcome& replayed, Regression& regression) {
    if (search_budget_of(repro, settings_) == 0) return {};
    if (regression.was_replayed() && is_only_replayed(repro, replayed)) {
      regression.is_undecided = true;
      regression.answer = "only replayed; give --search to try runs like it";
      return {};
    }
    OrderedRuns runs(pool_);
    runs.set_budget(search_budget_of(repro, settings_));
    runs.leave_time(reserve_ms_);
    runs.set_activity("searching for " + regression.file);
    const std::string name = std::filesystem::path(regression.file).filename();
    const std::uint64_t first_seed = hash64(settings_.base + "/" + name, repro.seed) >> 32;
    const SearchResult result = search_for_failure(runs, repro, replayed, first_seed);
    regression.searched_runs = result.runs;
    if (result.failing) {
      return store_anew(runs, result, repro, settings_.out_directory, regression);
    }
    regression.has_struck_in_search =
        result.has_struck || (result.is_conclusive && !repro.faults.empty());
    if (result.has_struck) regression.missed_faults.clear();
    regression.is_undecided = !result.is_conclusive || result.runs_at_marks == 0;
    // More time could not help a file that lists no faults which a search might meet.
    const bool is_lost = repro.faults.empty() && !regression.was_replayed();
    regression.is_out_of_time = regression.is_undecided && runs.is_out_of_time() && !is_lost;
    // The accepted failure may be the stored one, which no run would then report.
    if (!regression.is_accepted) regression.answer = say_not_found(regression, repro, result);
    return {};
  }

  const SearchSettings& settings_;
  WorkerPool pool_;
  std::int64_t reserve_ms_ = 0;
};

}  // namespace

void Regression::review(const Policy& policy) {
  if (failure && first_red(found) == nullptr) found.emplace_back(*failure).scenario = scenario;
  failure = review_run(found, policy);
  for (const scenarios::Finding& each : found)
    is_accepted |= !failure && accepts_bug(each.decision.rule);
}

std::string Regression::staleness() const {
  if (failure) return "";
  if (has_run_no_test) return "its command runs no test";
  // No search makes up for this: the next gate may only replay the file.
  if (missed_marks.is_required) return say_missed(missed_marks);
  if (has_struck_in_search || is_out_of_time) return "";
  if (!missed_faults.empty()) {
    const std::size_t more = missed_faults.size() - 1;
    return fmt::format("its fault '{}' no longer strikes{}", missed_faults.front(),
                       more == 0 ? "" : fmt::format(", like {} more", more));
  }
  if (2 * matched >= listed) return "";
  return fmt::format("the run asked for {} of its {} choices", matched, listed);
}

bool Regression::has_warning() const {
  return !missed_marks.empty() && is_well(*this);
}

std::string verdict(const Regression& regression) {
  if (regression.failure) {
    return fmt::format("BROKEN by '{}': {}", regression.failure->oracle,
                       regression.failure->message);
  }
  if (!regression.was_run) return "NOT RUN: the time was up";
  if (!regression.is_deterministic) return "NOT DETERMINISTIC";
  if (regression.is_stale()) return "STALE: " + regression.staleness();
  if (!regression.was_replayed() && !regression.has_struck_in_search)
    return "UNDECIDED: it could not be replayed, and no time was left to search for it";
  if (regression.has_warning()) return "held, but " + say_missed(regression.missed_marks);
  return regression.is_accepted ? "met an accepted failure" : "held";
}

bool is_well(const Regression& regression) {
  return regression.was_run && !regression.failure && regression.is_deterministic &&
         !regression.is_stale();
}

Result<Regression> run_regression(const std::string& file, const SearchSettings& settings) {
  RegressionRuns runs(settings);
  TRY(const std::vector<Replay> replays, runs.replay({file}));
  return runs.judge(replays.front());
}

Result<std::vector<Regression>> run_regressions(const std::string& folder,
                                                const SearchSettings& settings) {
  TRY(const std::vector<std::string> files, repro_files_in(folder));
  std::vector<std::string> own;
  for (std::uint64_t i = settings.shard; i < files.size(); i += settings.shards)
    own.push_back(files[i]);
  RegressionRuns runs(settings);
  const std::int64_t reserve_ms = time_left_ms() / 3 * 2;
  TRY(const std::vector<Replay> replays, runs.replay(own));
  std::vector<Regression> all;
  for (const Replay& replay : replays) {
    const std::int64_t share_ms =
        (time_left_ms() - reserve_ms) / (std::ssize(replays) - std::ssize(all));
    TRY(Regression regression, runs.judge(replay, time_left_ms() - share_ms));
    all.push_back(std::move(regression));
  }
  return all;
}

}  // namespace keelson::simulate
