#include "tools/simulate/runs/campaign.h"

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdio>
#include <deque>

#include "core/base/check.h"
#include "scenarios/stage/printed_text.h"
#include "tools/simulate/runs/control_runs.h"
#include "tools/simulate/runs/diagnoses.h"
#include "tools/simulate/runs/divergence.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

using WallClock = std::chrono::steady_clock;

// Each takes some more runs.
constexpr std::size_t kDivergencesDescribed = 2;


// The search goes on past tests that fail without any fault, for the sake of the others.
bool ends_search(const Outcome& failed) {
  return !failed.findings || failed.findings->seeds_failing_anyway == 0 ||
         !failed.findings->baseline.may_have_passing_tests;
}

// An assertion may see what no event has seen.
bool are_alike(const Outcome& one, const Outcome& other) {
  return one.digest == other.digest && one.failure.has_value() == other.failure.has_value();
}

std::int64_t since_ns(WallClock::time_point start) {
  return std::chrono::duration_cast<std::chrono::nanoseconds>(WallClock::now() - start).count();
}

// A job on its way: waits for its second run where every seed runs in two processes.
struct InFlight {
  Job job;
  std::optional<Outcome> first;
  std::size_t first_worker = 0;
  std::uint64_t number = 0;  // Its position among the jobs.
};

using Runs = CampaignOptions::Runs;

class Campaign {
 public:
  Campaign(const CampaignOptions& options, const JobSource& next_job, std::uint64_t jobs_expected,
           const std::function<void(const Outcome&)>& on_outcome)
      : options_(options), next_job_(next_job), jobs_expected_(jobs_expected),
        on_outcome_(on_outcome), pool_(options.workers), running_(options.workers) {
    // The second run of a seed must not happen in the process of the first.
    CHECK(options.runs != Runs::twice_in_two_processes || options.workers >= 2);
  }

  std::vector<Summary> run() {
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
    }
    for (const std::string& path : outdated_files_) std::remove(path.c_str());
    for (Summary& summary : summaries_) {
      diagnose_failures(pool_, summary, times_, jobs_expected_ == 1);
      if (options_.has_controls) run_controls(pool_, summary, times_);
    }
    if (is_terminal()) std::fprintf(stderr, "\r\033[K");
    for (Summary& summary : summaries_) summary.wall_ns = since_ns(start_);
    return std::move(summaries_);
  }

 private:
  void give_work_to(std::size_t worker) {
    // Second runs first: those of seeds whose first run was in another process.
    for (auto it = second_runs_.begin(); it != second_runs_.end(); ++it) {
      if (it->first_worker == worker) continue;
      start(worker, std::move(*it));
      second_runs_.erase(it);
      return;
    }
    if (second_runs_.size() >= 2 * pool_.size()) return;  // The others must catch up.
    if (source_is_empty_) return;
    auto job = next_job_();
    if (!job || (options_.until_failure && failed_)) {
      source_is_empty_ = true;
      return;
    }
    times_ = job->times;
    start(worker, InFlight{.job = *std::move(job), .first = {}, .number = jobs_given_++});
  }

  void start(std::size_t worker, InFlight in_flight) {
    pool_.begin(worker, in_flight.job);
    running_[worker] = std::move(in_flight);
  }

  void on_done(std::size_t worker, Outcome outcome) {
    InFlight done = std::move(running_[worker]);
    if (!done.job.repro_path.empty()) return;  // The repro run of a failure that was counted.
    if (!outcome.discarded.empty() || !outcome.skipped.empty()) return on_outcome_(outcome);
    if (options_.runs != Runs::once && !done.first && done.number < options_.jobs_run_twice) {
      done.job.may_print = false;
      done.first = std::move(outcome);
      done.first_worker = worker;
      if (options_.runs == Runs::twice_in_one_process) return start(worker, std::move(done));
      second_runs_.push_back(std::move(done));
      return;
    }
    Summary& summary = summary_of(outcome.scenario);
    if (done.first && !are_alike(*done.first, outcome)) {
      summary.divergences.push_back(
          fmt::format("{} --seed {} gave {:016x} and {:016x}", outcome.scenario, outcome.seed,
                      done.first->digest, outcome.digest) +
          (summary.divergences.size() < kDivergencesDescribed
               ? scenarios::printable_text(describe_divergence(outcome.scenario, outcome.seed))
               : ""));
    }
    summary.add(outcome);
    ++jobs_done_;
    if (outcome.failure) write_repro(worker, outcome, done.number);
    if (on_outcome_) on_outcome_(outcome);
  }

  // The first failure of each fingerprint is run once more, with its choices recorded. The first
  // is that of the earliest job, whichever worker is faster.
  void write_repro(std::size_t worker, const Outcome& outcome, std::uint64_t number) {
    failed_ = failed_ || ends_search(outcome);
    if (options_.out_directory.empty() || pool_.is_busy(worker)) return;
    const std::string path = fmt::format("{}/{}.repro", options_.out_directory,
                                         file_stem(outcome.scenario, outcome.seed));
    auto& file = summary_of(outcome.scenario).repro_files[outcome.failure->fingerprint];
    if (!file.path.empty()) {
      if (jobs_of_files_.at(file.path) < number) return;
      outdated_files_.push_back(file.path);
    }
    file = {outcome.seed, path};
    jobs_of_files_[path] = number;
    start(worker,
          InFlight{.job = {.scenario = outcome.scenario, .seed = outcome.seed, .repro_path = path},
                   .first = {}});
  }

  Summary& summary_of(const std::string& scenario) {
    for (Summary& summary : summaries_) {
      if (summary.scenario == scenario) return summary;
    }
    summaries_.emplace_back();
    summaries_.back().scenario = scenario;
    return summaries_.back();
  }

  bool is_terminal() const { return options_.progress && isatty(STDERR_FILENO) == 1; }

  // A terminal has one line that is rewritten. A log gets a new line every two minutes, or six of
  // them in a short campaign.
  void show_progress() {
    if (!options_.progress) return;
    const std::int64_t elapsed_ns = since_ns(start_);
    const bool rewrites = is_terminal();
    const std::int64_t time_ms = options_.time_ms;
    const std::int64_t log_ms =
        time_ms == 0 ? 120'000 : std::clamp<std::int64_t>(time_ms / 6, 10'000, 120'000);
    if ((elapsed_ns - last_shown_ns_) / 1'000'000 < (rewrites ? 200 : log_ms)) return;
    last_shown_ns_ = elapsed_ns;
    const double per_second =
        static_cast<double>(jobs_done_) * 1e9 / static_cast<double>(elapsed_ns);
    std::string line = fmt::format("{} seeds, {:.1f} a second", jobs_done_, per_second);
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

  WorkerPool pool_;
  std::vector<InFlight> running_;  // By worker.
  std::deque<InFlight> second_runs_;
  std::vector<Summary> summaries_;
  RunTimes times_;  // All jobs have the same.
  std::map<std::string, std::uint64_t> jobs_of_files_;
  std::vector<std::string> outdated_files_;
  std::uint64_t jobs_given_ = 0;
  std::uint64_t jobs_done_ = 0;
  std::int64_t last_shown_ns_ = 0;
  bool source_is_empty_ = false;
  bool failed_ = false;
};

}  // namespace

std::vector<Summary> run_campaign(const CampaignOptions& options, const JobSource& next_job,
                                  std::uint64_t jobs_expected,
                                  const std::function<void(const Outcome&)>& on_outcome) {
  return Campaign(options, next_job, jobs_expected, on_outcome).run();
}

}  // namespace keelson::simulate
