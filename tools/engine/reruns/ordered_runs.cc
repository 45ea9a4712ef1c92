// Tested by tests/tools/test_lasting_failures.py.
#include "tools/engine/reruns/ordered_runs.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/promise_table.h"
#include "tools/engine/specs/repro_location.h"

namespace keelson::simulate {

Job job_of_repro(const sim::Repro& repro) {
  return {.scenario = scenario_of(repro),
          .seed = repro.seed,
          .fixed = repro.choices,
          .played = repro.played};
}

Job job_like(const Outcome& run, sim::ChoicesByStream choices) {
  return {.scenario = run.scenario,
          .seed = run.seed,
          .fixed = with_values(std::move(choices), run.values),
          .played = run.played};
}

scenarios::RunLimits limits_beyond(const Outcome& failing) {
  CHECK(failing.failure.has_value());
  // The scenario has its own limits, and a run that ours cut off would seem to fail alike.
  if (failing.failure->oracle == scenarios::promise::kLimits) return {};
  // It may fail later than the original, as benign choices can be slower ones: an early failure by
  // several times.
  return {.events = 2 * failing.events + 10'000,
          .time = {failing.failure->at.ns / 4 * 5 + 2'000'000'000}};
}

scenarios::RunLimits limits_far_beyond(const Outcome& failing) {
  CHECK(failing.failure.has_value());
  if (failing.failure->oracle == scenarios::promise::kLimits) return {};
  return {.events = 50 * failing.events + 1'000'000};
}

RunTimes times_beyond(const Outcome& like, std::int64_t least_ms) {
  const std::int64_t run_ms = least_ms + 20 * like.processor_ns / 1'000'000;
  return {.run_ms = run_ms, .event_ms = std::min(run_ms, RunTimes().event_ms)};
}

bool has_met_limit(const Outcome& outcome) {
  if (!outcome.failure) return outcome.is_cut_off;
  return outcome.failure->oracle == scenarios::promise::kLimits ||
         outcome.failure->oracle == scenarios::promise::kStuck;
}

OrderedRuns::~OrderedRuns() {
  erase_progress();
  for (std::size_t worker = 0; worker < pool_.size(); ++worker) {
    if (pool_.is_busy(worker)) pool_.abandon(worker);
  }
}

void OrderedRuns::run(const Jobs& jobs, const Take& take) {
  // A worker that has died reports no time, and the budget must still run out.
  constexpr std::int64_t kNsOfDeadWorker = 100'000'000;
  std::ranges::fill(numbers_, std::nullopt);
  std::map<std::size_t, Outcome> done;
  std::size_t given = 0;
  bool has_more = true;
  for (std::size_t next = 0; true;) {
    has_more = has_more && !is_over();
    for (std::size_t worker = 0; worker < pool_.size() && has_more; ++worker) {
      if (pool_.is_busy(worker)) continue;
      std::optional<Job> job = jobs(given);
      has_more = job.has_value();
      if (!job) break;
      pool_.begin(worker, *std::move(job));
      numbers_[worker] = given++;
    }
    if (next == given && !has_more) return;
    (void)pool_.wait(200, [&](std::size_t worker, Outcome outcome) {
      ++count_;
      const bool has_died = outcome.failure && outcome.processor_ns == 0;
      spent_ns_ += has_died ? kNsOfDeadWorker : outcome.processor_ns;
      if (numbers_[worker]) done.emplace(*numbers_[worker], std::move(outcome));
    });
    show_progress();
    for (; done.contains(next); ++next) {
      if (done.at(next).is_cut_off) return;
      if (!take(next, std::move(done.extract(next).mapped()))) return;
    }
  }
}

void OrderedRuns::run_each(const std::vector<Job>& jobs, const Take& take) {
  run([&](std::size_t i) { return i < jobs.size() ? std::optional(jobs[i]) : std::nullopt; }, take);
}

Outcome OrderedRuns::run_alone(const Job& job) {
  const std::int64_t budget_ms = std::exchange(budget_ms_, INT64_MAX);
  const std::int64_t reserve_ms = std::exchange(reserve_ms_, 0);
  Outcome result{.scenario = job.scenario, .seed = job.seed, .is_cut_off = true};
  run_each({job}, [&](std::size_t, Outcome outcome) {
    result = std::move(outcome);
    return false;
  });
  spent_ns_ -= result.processor_ns;
  if (!result.is_cut_off) --count_;
  reserve_ms_ = reserve_ms;
  budget_ms_ = budget_ms;
  return result;
}

void OrderedRuns::erase_progress() const {
  if (!activity_.empty() && isatty(STDERR_FILENO) == 1) fmt::print(stderr, "\r\033[K");
}

// A terminal has one line that is rewritten. A log gets a new line now and then.
void OrderedRuns::show_progress() {
  using namespace std::chrono_literals;
  const bool rewrites = isatty(STDERR_FILENO) == 1;
  const auto now = std::chrono::steady_clock::now();
  if (activity_.empty() || now - last_shown_ < (rewrites ? 200ms : 60'000ms)) return;
  last_shown_ = now;
  erase_progress();
  fmt::print(stderr, "{}: {} runs in {} processor seconds{}", activity_, count_, spent_ms() / 1000,
             rewrites ? "" : "\n");
}

Outcome run_one(WorkerPool& pool, const Job& job) {
  return OrderedRuns(pool).run_alone(job);
}

std::vector<Outcome> run_all(WorkerPool& pool, const std::vector<Job>& jobs, std::string activity) {
  OrderedRuns runs(pool);
  runs.set_budget(INT64_MAX);
  runs.set_activity(std::move(activity));
  std::vector<Outcome> outcomes;
  runs.run_each(jobs, [&](std::size_t, Outcome outcome) {
    outcomes.push_back(std::move(outcome));
    return true;
  });
  outcomes.resize(jobs.size(), {.scenario = {}, .is_cut_off = true});
  return outcomes;
}

}  // namespace keelson::simulate
