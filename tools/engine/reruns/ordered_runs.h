// The one way to make a run again with a change: build its job from the earlier run, and give it to
// OrderedRuns. START HERE.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/shrinking/repro.h"
#include "tools/engine/workers/time_limit.h"
#include "tools/engine/workers/worker_pool.h"

namespace keelson::simulate {

Job job_of_repro(const sim::Repro& repro);
// Returns the job of a run that differs from `run` only by having these choices.
Job job_like(const Outcome& run, sim::ChoicesByStream choices);

// Runs that are like a failing one are cut off when they take much longer than it did until it
// failed. REQUIRES: it failed.
scenarios::RunLimits limits_beyond(const Outcome& failing);
// These limits stop only a run that seems never to end. REQUIRES: it failed.
scenarios::RunLimits limits_far_beyond(const Outcome& failing);
// Returns a limit of processor time far above that of `like`, and at least `least_ms`.
RunTimes times_beyond(const Outcome& like, std::int64_t least_ms);
// True if a limit of any kind has ended the run. It has not passed, and might have failed later.
bool has_met_limit(const Outcome& outcome);

// Runs a row of jobs on all workers, and hands their outcomes back in the row's order. A result
// thus does not depend on the number of workers. The budget counts processor time, so a busy host
// gets as far as an idle one.
class OrderedRuns {
 public:
  // REQUIRES: no worker is busy, and only this object uses the pool while it exists.
  explicit OrderedRuns(WorkerPool& pool) : pool_(pool), numbers_(pool.size()) {}
  ~OrderedRuns();
  OrderedRuns(const OrderedRuns&) = delete;
  OrderedRuns& operator=(const OrderedRuns&) = delete;

  // No job begins once all runs together, since the first, have taken this long.
  void set_budget(std::int64_t ms) { budget_ms_ = ms; }
  std::int64_t spent_ms() const { return spent_ns_ / 1'000'000; }
  // Nor does one begin once only this much is left of the time limit.
  void leave_time(std::int64_t ms) { reserve_ms_ = ms; }
  bool is_out_of_time() const { return time_left_ms() <= reserve_ms_; }
  bool is_over() const { return spent_ms() >= budget_ms_ || is_out_of_time(); }
  std::uint64_t count() const { return count_; }
  std::size_t workers() const { return pool_.size(); }

  // It is asked for job 0, 1, ... until it has none. Some jobs are asked for ahead, and in vain.
  using Jobs = std::function<std::optional<Job>(std::size_t number)>;
  // It returns false to end the row. It never gets a run that the time limit has cut off.
  using Take = std::function<bool(std::size_t number, Outcome outcome)>;
  void run(const Jobs& jobs, const Take& take);
  void run_each(const std::vector<Job>& jobs, const Take& take);
  // Runs the job outside the budget. The time limit may cut it off.
  Outcome run_alone(const Job& job);

  // These words begin the line of progress on stderr. Without them there is no such line.
  void set_activity(std::string words) { activity_ = std::move(words); }
  void erase_progress() const;

 private:
  void show_progress();

  WorkerPool& pool_;
  std::vector<std::optional<std::size_t>> numbers_;  // By worker. A job of an ended row has none.
  std::int64_t budget_ms_ = 0;
  std::int64_t reserve_ms_ = 0;
  std::int64_t spent_ns_ = 0;
  std::uint64_t count_ = 0;
  std::string activity_;
  std::chrono::steady_clock::time_point last_shown_ = std::chrono::steady_clock::now();
};

// These two run without a budget, though the time limit may cut a run off.
// REQUIRES: no worker is busy.
Outcome run_one(WorkerPool& pool, const Job& job);
std::vector<Outcome> run_all(WorkerPool& pool, const std::vector<Job>& jobs, std::string activity);

}  // namespace keelson::simulate
