#include "tools/engine/runs/campaign.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <set>

#include "core/base/bytes.h"
#include "scenarios/base/controls.h"
#include "scenarios/base/printed_text.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/reruns/diagnoses.h"
#include "tools/engine/reruns/divergence.h"
#include "tools/engine/reruns/extra_runs.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/time_limit.h"

namespace keelson::simulate {

namespace {

using WallClock = std::chrono::steady_clock;

// Each takes some more runs.
constexpr std::size_t kDivergencesDescribed = 2;

// The search goes on past tests that fail without any fault, for the sake of the others.
bool ends_search(const Outcome& failed) {
  if (may_prove_known(failed)) return false;
  return !failed.findings || !fails_anyway(failed) ||
         !failed.findings->baseline.may_have_passing_tests;
}

// Its worker was killed in every try.
bool was_lost(const Outcome& outcome) {
  return outcome.failure && outcome.failure->oracle == scenarios::kSimulatorFault &&
         outcome.events == 0;
}

// An assertion may see what no event has seen.
bool are_alike(const Outcome& one, const Outcome& other) {
  return one.digest == other.digest && one.failure.has_value() == other.failure.has_value();
}

std::int64_t since_ns(WallClock::time_point start) {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(WallClock::now() - start).count();
}

// The seeds of one part run the same tests.
std::string part_of(const Job& job) {
  return fmt::format("{} {}", job.scenario.name(), scenarios::seed_in_part_of(job.seed, 0));
}

// A job on its way: waits for its second run where every seed runs in two processes.
struct InFlight {
  Job job;
  std::optional<Outcome> first;
  std::size_t first_worker = 0;
  std::uint64_t number = 0;  // Its position among the jobs.
  WallClock::time_point began = {};
  std::optional<Job> next = {};  // If set, `job` only shows the lines that run without faults.
  bool only_stores = false;      // The run is made only for its .repro file.
};

using Runs = CampaignOptions::Runs;

class Campaign {
 public:
  Campaign(const CampaignOptions& options, const JobSource& next_job, std::uint64_t jobs_expected,
           const std::function<void(const Outcome&)>& on_outcome)
      : options_(options),
        next_job_(next_job),
        jobs_expected_(jobs_expected),
        on_outcome_(on_outcome),
        own_pool_(options.workers),
        pool_(options.pool != nullptr ? *options.pool : own_pool_),
        running_(options.workers),
        summaries_(options.earlier) {}

  std::vector<Summary> run() {
    do {
      run_seeds();
      while (ask_between_seeds()) run_seeds();
      for (Summary& summary : summaries_) settle(summary);
    } while (resume_seeds());
    if (last_shown_ns_ > 0) show_progress(true);  // The last line has the count of the verdict.
    for (Summary& summary : summaries_) {
      add_controls(summary);
      if (unfinished_.contains(summary.scenario.name()))
        summary.notes.insert(unfinished_.at(summary.scenario.name()));
    }
    if (is_terminal()) std::fprintf(stderr, "\r\033[K");
    add_wall_time();
    return std::move(summaries_);
  }

 private:
  void run_seeds() {
    while (true) {
      for (std::size_t worker = 0; worker < pool_.size(); ++worker) {
        if (!pool_.is_busy(worker)) give_work_to(worker);
      }
      bool any_busy = false;
      for (std::size_t worker = 0; worker < pool_.size(); ++worker) {
        any_busy = any_busy || pool_.is_busy(worker);
      }
      if (!any_busy) break;
      (void)pool_.wait(200, [this](std::size_t worker, Outcome outcome) {
        on_done(worker, std::move(outcome));
      });
      show_progress();
      add_wall_time();
      if (options_.on_progress) options_.on_progress(summaries_);
    }
  }

  // A new failure is compared with the earlier build at once, since that may take much time. Some
  // is left, so that an undecided failure does not end the search. Returns true if the seeds go on.
  bool ask_between_seeds() {
    if (!std::exchange(has_question_, false) || !is_paused_ || time_left_ms() <= reserve_ms())
      return false;
    const TimeLimit limit((time_left_ms() - reserve_ms()) * 2 / 3);
    for (Summary& summary : summaries_) ask_earlier_build(summary);
    has_work_after_seeds_ = std::ranges::any_of(summaries_, &Summary::has_red);
    is_paused_ = source_is_empty_ = false;
    return true;
  }

  void ask_earlier_build(Summary& summary) {
    summary.review(policy_);
    if (options_.ask_earlier_build) options_.ask_earlier_build(summary);
  }

  void settle(Summary& summary) {
    ask_earlier_build(summary);
    store_uncovered_failures(summary);
    explain(summary);
    ask_earlier_build(summary);
    store_uncovered_failures(summary);
  }

  // If all failures were excused, the seeds get back the time that they have left for those.
  bool resume_seeds() {
    if (!is_paused_ || !has_work_after_seeds_ || std::ranges::any_of(summaries_, &Summary::has_red))
      return false;
    is_paused_ = source_is_empty_ = has_work_after_seeds_ = failed_ = false;
    cheapest_failure_ns_.reset();
    return true;
  }

  void add_wall_time() {
    const std::int64_t more = since_ns(std::exchange(timed_until_, WallClock::now()));
    for (Summary& summary : summaries_)
      summary.wall_ns = std::max(summary.wall_ns + more, since_ns(start_));
  }

  void explain(Summary& summary) {
    constexpr std::uint64_t kSeedsOfShortCampaign = 10;
    DiagnosisBudget budget =
        usual_diagnosis_budget(processor_ns_[summary.scenario.name()] / 1'000'000,
                               options_.until_failure || jobs_done_ < kSeedsOfShortCampaign);
    // The verdict then depends on every diagnosis.
    const bool decides = policy_.accepts_timing_assumptions();
    if (decides) budget = {kNoTimeLimit, kNoTimeLimit};
    if (options_.explain_ms) budget = {*options_.explain_ms, *options_.explain_ms};
    // The lines of a race are worth more than its shrunk file.
    const bool leaves_time = options_.leaves_time_to_shrink && !decides && !summary.findings;
    if (summary.findings && time_ms_ != kNoTimeLimit && !options_.explain_ms)
      budget.for_first_ms = std::max(budget.for_first_ms, time_left_ms());
    const TimeLimit limit(time_left_ms() * (leaves_time ? 70 : 100) / 100);
    diagnose_failures(pool_, summary, times_, budget);
  }

  // The file of a test goes with its excused seeds, so a failure behind those needs a new one.
  void store_uncovered_failures(Summary& summary) {
    const std::vector<Outcome> failures = summary.failures();
    const auto is_stale = [&](const auto& file) {
      return std::ranges::none_of(failures, [&](const Outcome& each) {
        return each.seed == file.second.seed && each.failure->fingerprint == file.first;
      });
    };
    const auto has_ended_run = [](const scenarios::Finding& each) {
      return each.is_excused() && each.is_first;
    };
    if (summary.ledger.all(has_ended_run).empty()) return;
    std::erase_if(summary.repro_files, is_stale);
    for (const Outcome& kept : failures) {
      if (first_red(kept.found) == nullptr || !needs_repro(kept, UINT64_MAX)) continue;
      const Job job{.scenario = kept.scenario,
                    .seed = kept.seed,
                    .repro_path = repro_path_of(kept),
                    .times = times_};
      const Outcome again = run_one(pool_, job);
      if (!again.failure || again.failure->fingerprint != kept.failure->fingerprint) continue;
      summary.keep_file(again, job.repro_path);
    }
  }

  std::string repro_path_of(const Outcome& run) const {
    return fmt::format("{}/{}.repro", options_.out_directory, file_stem(run.scenario, run.seed));
  }

  void add_controls(Summary& summary) {
    if (std::ranges::count(options_.with_controls, summary.scenario) == 0 ||
        !summary.controls.empty())
      return;
    if (controls_of(*find_scenario(summary.scenario)).empty() || summary.has_failed()) return;
    run_controls(pool_, summary, times_);
    if (!is_time_up()) return try_clock_jumps(pool_, summary, times_);
    summary.controls.clear();
    summary.notes.insert("no time was left for the controls, so blind spots are unknown");
  }

  // Returns the part of the time limit that the seeds leave for what follows them.
  std::int64_t reserve_ms() const {
    constexpr std::int64_t kMostForFailuresMs = 600'000;
    if (jobs_done_ == 0) return 0;
    const std::int64_t for_failures = std::min(reserve_for_failures_ms(), kMostForFailuresMs);
    if (has_work_after_seeds_) return for_failures;
    std::size_t controls = 0;
    for (const ScenarioSpec& each : options_.with_controls)
      controls += controls_of(*find_scenario(each)).size();
    // The seeds under way must end first, and a control may wait for a timeout.
    const auto runs = static_cast<std::int64_t>(
        controls == 0 ? 0 : 4 + 3 * (controls + clock_trials_after(jobs_done_)) / pool_.size());
    return std::max(for_failures, std::min(time_ms_ / 2, runs * longest_run_ns_ / 1'000'000));
  }

  // A failure of the last seed must still have time for its excuse. A team that has excuses wants
  // a new failure explained, and one that records its failures wants many seeds.
  std::int64_t reserve_for_failures_ms() const {
    constexpr std::int64_t kRunsToExplain = 150;
    const std::int64_t start_ms =
        std::max(options_.start_of_earlier_build_ms, longest_run_ns_ / 1'000'000);
    if (policy_.has_earlier_build && std::ranges::none_of(summaries_, &Summary::is_broken))
      return std::min(has_work_after_seeds_ ? time_ms_ : time_ms_ / 6 + start_ms, time_ms_ / 3);
    if (!has_work_after_seeds_) return policy_.accepts_timing_assumptions() ? time_ms_ / 7 : 0;
    const bool has_excuses = policy_.has_earlier_build || !policy_.list.empty();
    const std::int64_t needed = kRunsToExplain * cheapest_failure_ns_.value_or(0) / 1'000'000;
    return std::clamp<std::int64_t>(has_excuses && options_.explain_ms != 0 ? needed : 0,
                                    time_ms_ / 3, time_ms_ * 4 / 5);
  }

  void give_work_to(std::size_t worker) {
    if (pool_.size() == 1 && !second_runs_.empty()) repeat_in_spare_process();
    if (pool_.is_busy(worker)) return;
    // Second runs first: those of seeds whose first run was in another process.
    for (auto it = second_runs_.begin(); it != second_runs_.end(); ++it) {
      if (it->first_worker == worker) continue;
      start(worker, std::move(*it));
      second_runs_.erase(it);
      return;
    }
    if (must_wait_for_second_runs()) return;
    if (source_is_empty_) return;
    const bool is_over =
        (options_.until_failure && failed_) || has_question_ || time_left_ms() <= reserve_ms();
    auto job = is_over ? std::nullopt : next_job_();
    if (!job) {
      source_is_empty_ = true;
      is_paused_ = is_over;
      return;
    }
    times_ = job->times;
    job->wants_needs |= policy_.accepts_timing_assumptions();
    if (options_.covers_lines && job->scenario.is_described()) {
      job->covers = scenarios::Reach::under_faults;
      if (covered_.insert(job->scenario.name()).second) {
        return start(
            worker,
            {.job = job_without_faults(*job), .first = {}, .number = jobs_given_++, .next = job});
      }
    }
    start(worker, InFlight{.job = *std::move(job), .first = {}, .number = jobs_given_++});
  }

  // The other workers must catch up. But while one of them has a slow seed, the second runs of many
  // quick ones can wait for it.
  bool must_wait_for_second_runs() const {
    if (second_runs_.size() < 2 * pool_.size()) return false;
    std::int64_t waiting_ns = 0;
    for (const InFlight& each : second_runs_) {
      if (!each.first || each.first->failure) return true;
      waiting_ns += each.first->wall_ns;
    }
    return waiting_ns >= longest_run_ns_;
  }

  // The second run of a seed must not happen in the process of the first. A lone worker waits.
  void repeat_in_spare_process() {
    InFlight& second = running_.front() = std::move(second_runs_.front());
    second_runs_.pop_front();
    second.began = WallClock::now();
    on_done(0, run_one(spare_pool_, second.job));
  }

  void start(std::size_t worker, InFlight in_flight) {
    pool_.begin(worker, in_flight.job);
    in_flight.began = WallClock::now();
    running_[worker] = std::move(in_flight);
  }

  void on_done(std::size_t worker, Outcome outcome) {
    InFlight done = std::move(running_[worker]);
    // Further runs of the seed are not watched, and so also show that watching changes nothing.
    if (std::exchange(done.job.covers, std::nullopt) && outcome.line_coverage) {
      summary_of(outcome.scenario).add_lines(std::exchange(outcome.line_coverage, std::nullopt));
    }
    if (done.next) return start(worker, {.job = *done.next, .first = {}, .number = done.number});
    if (done.only_stores) return on_repro_written(done, outcome);
    if (outcome.is_cut_off) return on_cut_off(done);
    if (!done.first) processor_ns_[outcome.scenario.name()] += outcome.processor_ns;
    longest_run_ns_ = std::max(longest_run_ns_, since_ns(done.began));
    std::int64_t& of_part = longest_of_parts_[part_of(done.job)];
    of_part = std::max(of_part, since_ns(done.began));
    if (!outcome.discarded.empty() || !outcome.skipped.empty()) return on_outcome_(outcome);
    if (!done.first && needs_second_run(outcome)) {
      done.job.may_print = done.job.wants_needs = false;
      if (needs_repro(outcome, done.number)) done.job.repro_path = repro_path_of(outcome);
      done.first = std::move(outcome);
      done.first_worker = worker;
      if (options_.runs == Runs::twice_in_one_process) return start(worker, std::move(done));
      second_runs_.push_back(std::move(done));
      return;
    }
    Summary& summary = summary_of(outcome.scenario);
    if (done.first && (was_lost(*done.first) || was_lost(outcome))) {
      if (was_lost(outcome)) outcome = *done.first;
      done.first.reset();
      done.job.repro_path.clear();
    }
    if (done.first && !are_alike(*done.first, outcome)) {
      summary.divergences.push_back(
          fmt::format("{} --seed {} gave {:016x} and {:016x}", outcome.scenario.name(),
                      outcome.seed, done.first->digest, outcome.digest) +
          (summary.divergences.size() < kDivergencesDescribed
               ? scenarios::printable_text(
                     describe_divergence(outcome.scenario, outcome.seed, policy_))
               : ""));
    }
    if (done.first && done.first->failure) outcome = *done.first;  // Only that one has its needs.
    if (!done.first && options_.runs != Runs::once) ++summary.seeds_run_once;
    failed_ = failed_ || (outcome.failure && ends_search(outcome));
    if (!done.job.repro_path.empty()) return on_repro_written(done, outcome);
    if (!needs_repro(outcome, done.number)) return count(outcome);
    // The failure is counted, and so printed, when its file is there.
    done.job.may_print = false;
    done.job.wants_needs = false;
    done.only_stores = true;
    done.job.repro_path = repro_path_of(outcome);
    done.first = std::move(outcome);
    start(worker, std::move(done));
  }

  bool needs_second_run(const Outcome& first) const {
    if (options_.runs == Runs::once) return false;
    if (options_.repeats) return first.failure || options_.repeats(first.seed);
    if (options_.percent_run_twice > 0 && options_.seeds_run_twice.contains(first.seed))
      return true;
    return first.failure || is_run_twice(std::to_string(first.seed), options_.percent_run_twice);
  }

  void count(const Outcome& outcome) {
    summary_of(outcome.scenario).add(outcome);
    summary_of(outcome.scenario).add_parts_of(outcome.seed);
    if (auto& all = summary_of(outcome.scenario).findings) all->endless_seeds.erase(outcome.seed);
    ++jobs_done_;
    if (outcome.failure && outcome.findings)
      cheapest_failure_ns_ = std::min(cheapest_failure_ns_.value_or(INT64_MAX), outcome.wall_ns);
    const bool has_work = (outcome.scenario.is_described() && options_.explain_ms != 0) ||
                          options_.leaves_time_to_shrink || policy_.has_earlier_build;
    if (has_work && !has_work_after_seeds_ && (outcome.failure || !outcome.found.empty()))
      has_work_after_seeds_ = summary_of(outcome.scenario).has_red();
    if (policy_.has_earlier_build && outcome.failure) note_question(summary_of(outcome.scenario));
    if (on_outcome_) on_outcome_(outcome);
  }

  void note_question(Summary& summary) {
    summary.review(policy_);
    const auto is_open = [](const scenarios::Finding& each) {
      return each.awaits(scenarios::Question::earlier_build);
    };
    has_question_ =
        time_ms_ != kNoTimeLimit && (has_question_ || !summary.ledger.all(is_open).empty());
  }

  void on_cut_off(const InFlight& done) {
    if (done.first && done.first->failure) {
      ++summary_of(done.job.scenario).seeds_run_once;
      return count(*done.first);
    }
    const std::int64_t ns = since_ns(done.began);
    // Such a seed may be slow but sound, so it is not red. A busy host changes neither proportion.
    auto& findings = summary_of(done.job.scenario).findings;
    const std::int64_t usual_ns = longest_of_parts_[part_of(done.job)];
    if (findings && usual_ns > 0 && ns > 10 * usual_ns + 2'000'000'000 && 2 * ns > since_ns(start_))
      return static_cast<void>(findings->endless_seeds.insert(done.job.seed));
    if (ns < std::max<std::int64_t>(5 * longest_run_ns_, 1'000'000'000)) return;
    unfinished_[done.job.scenario.name()] = fmt::format(
        "seed {} was cut off after {} s, far longer than the others took; run it alone, as it may "
        "never end",
        done.job.seed, ns / 1'000'000'000);
  }

  // The first failure of each fingerprint is run once more, with its choices recorded. The first
  // is that of the earliest job, whichever worker is faster. But a test keeps the seed that a gate
  // has announced, so that its log names only one.
  bool needs_repro(const Outcome& outcome, std::uint64_t number) {
    if (!outcome.failure || options_.out_directory.empty()) return false;
    const auto& files = summary_of(outcome.scenario).repro_files;
    const auto file = files.find(outcome.failure->fingerprint);
    if (file == files.end()) return true;
    return !outcome.scenario.is_test() && number < jobs_of_files_[file->second.path];
  }

  void on_repro_written(const InFlight& done, const Outcome& again) {
    const Outcome& failed = *done.first;
    std::string outdated = done.job.repro_path;
    if (!again.is_cut_off && needs_repro(failed, done.number)) {
      Summary& summary = summary_of(failed.scenario);
      outdated = summary.repro_files[failed.failure->fingerprint].path;
      summary.keep_file(failed, done.job.repro_path);
      jobs_of_files_[done.job.repro_path] = done.number;
    }
    std::remove(outdated.c_str());
    count(failed);
  }

  Summary& summary_of(const ScenarioSpec& scenario) {
    for (Summary& summary : summaries_) {
      if (summary.scenario == scenario) return summary;
    }
    summaries_.emplace_back();
    summaries_.back().scenario = scenario;
    return summaries_.back();
  }

  bool is_terminal() const { return options_.progress && isatty(STDERR_FILENO) == 1; }

  std::uint64_t counted_seeds(const std::vector<Summary>& summaries) const {
    std::uint64_t seeds = 0;
    for (const Summary& each : summaries)
      seeds += each.scenario == options_.uncounted ? 0 : each.seeds;
    return seeds;
  }

  // A terminal has one line that is rewritten. A log gets a new line every two minutes, or six of
  // them in a short campaign.
  void show_progress(bool is_last = false) {
    if (!options_.progress) return;
    const std::int64_t elapsed_ns = since_ns(start_);
    const bool rewrites = is_terminal();
    const std::int64_t time_ms = time_ms_ == kNoTimeLimit ? 0 : time_ms_;
    const std::int64_t log_ms =
        time_ms == 0 ? 120'000 : std::clamp<std::int64_t>(time_ms / 6, 10'000, 120'000);
    if (!is_last && (elapsed_ns - last_shown_ns_) / 1'000'000 < (rewrites ? 200 : log_ms)) return;
    last_shown_ns_ = elapsed_ns;
    const double per_second =
        static_cast<double>(jobs_done_) * 1e9 / static_cast<double>(elapsed_ns);
    const std::uint64_t seeds = counted_seeds(summaries_);
    const auto added = static_cast<double>(seeds - counted_seeds(options_.earlier));
    std::string line = fmt::format("{}, {:.1f} a second", counted(seeds, "seed"),
                                   added * 1e9 / static_cast<double>(elapsed_ns));
    if (jobs_expected_ > 0 && per_second > 0) {
      const std::uint64_t filled = 30 * jobs_done_ / jobs_expected_;
      line += fmt::format(" [{:<30}] {} s left", std::string(filled, '#'),
                          static_cast<std::uint64_t>(
                              static_cast<double>(jobs_expected_ - jobs_done_) / per_second));
    } else if (time_ms > 0) {
      const std::int64_t done_ms = std::min(elapsed_ns / 1'000'000, time_ms);
      const auto filled = static_cast<std::size_t>(30 * done_ms / time_ms);
      line += fmt::format(" [{:<30}] {} s left", std::string(filled, '#'),
                          (time_ms - done_ms + 500) / 1000);
    }
    std::fputs((rewrites ? "\r\033[K" + line : line + "\n").c_str(), stderr);
  }

  const CampaignOptions& options_;
  const JobSource& next_job_;
  const std::uint64_t jobs_expected_;
  const std::function<void(const Outcome&)>& on_outcome_;
  const WallClock::time_point start_ = WallClock::now();

  WallClock::time_point timed_until_ = start_;
  const std::int64_t time_ms_ = time_left_ms();

  WorkerPool own_pool_;
  WorkerPool& pool_;
  const Policy policy_ = pool_.policy();
  WorkerPool spare_pool_{1, policy_};
  std::vector<InFlight> running_;  // By worker.
  std::deque<InFlight> second_runs_;
  std::vector<Summary> summaries_;
  RunTimes times_;  // All jobs have the same.
  std::map<std::string, std::uint64_t> jobs_of_files_;
  std::map<std::string, std::int64_t> processor_ns_;  // These two are by scenario.
  std::map<std::string, std::string> unfinished_;
  std::set<std::string> covered_;
  std::int64_t longest_run_ns_ = 0;
  std::map<std::string, std::int64_t> longest_of_parts_;
  bool has_work_after_seeds_ = false;
  bool has_question_ = false;  // The seeds pause for the earlier build's answer.
  std::uint64_t jobs_given_ = 0;
  std::uint64_t jobs_done_ = 0;
  std::int64_t last_shown_ns_ = 0;
  bool source_is_empty_ = false;
  bool is_paused_ = false;  // The source has more jobs, but their time is reserved.
  std::optional<std::int64_t> cheapest_failure_ns_;
  bool failed_ = false;
};

}  // namespace

bool is_run_twice(const std::string& name, std::uint64_t percent) {
  return hash64(name) % 100 < percent;
}

std::vector<Summary> run_campaign(const CampaignOptions& options, const JobSource& next_job,
                                  std::uint64_t jobs_expected,
                                  const std::function<void(const Outcome&)>& on_outcome) {
  return Campaign(options, next_job, jobs_expected, on_outcome).run();
}

}  // namespace keelson::simulate
