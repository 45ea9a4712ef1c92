// Tested by tests/tools/simulate/call_faults_test.cc and tests/tools/gtest/test_cluster.py.
#include "tools/engine/reruns/trials.h"

#include <fmt/format.h>

#include <algorithm>
#include <bitset>
#include <cstdlib>
#include <map>
#include <utility>

#include "core/base/bytes.h"
#include "scenarios/base/faults/fault_choices.h"
#include "scenarios/base/promise_table.h"
#include "sim/stream_table.h"
#include "tools/engine/reports/wording.h"

namespace keelson::simulate {

namespace {

using scenarios::OwnCallSite;

// Texts are compared by their pairs of adjacent letters. So a poll that got a message is nearer to
// one that got another message than to one that got nothing.
using LetterPairs = std::bitset<1024>;

LetterPairs letter_pairs_in(const std::string& text) {
  LetterPairs pairs;
  for (std::size_t i = 1; i < text.size(); ++i)
    pairs[((text[i - 1] & 0xffU) * 97 + (text[i] & 0xffU)) % pairs.size()] = true;
  return pairs;
}

// Returns null if no free call has the same operation.
const OwnCallSite* take_most_similar(const OwnCallSite& wanted,
                                     std::vector<const OwnCallSite*>& free) {
  const LetterPairs pairs = letter_pairs_in(wanted.details);
  const OwnCallSite* best = nullptr;
  std::pair<std::size_t, std::int64_t> least;
  for (const OwnCallSite* const call : free) {
    if (call->operation != wanted.operation) continue;
    const std::pair distance((letter_pairs_in(call->details) ^ pairs).count(),
                             std::abs(call->at_ns - wanted.at_ns));
    if (best != nullptr && distance >= least) continue;
    best = call;
    least = distance;
  }
  std::erase(free, best);
  return best;
}

// A fault of AWS has one draw, and so no item of its own.
std::uint64_t draws_per_item(const OwnCallSite& call) {
  const bool has_one = sim::row_of_stream(call.stream).has(sim::StreamRow::fault_per_visit);
  return has_one ? 1 : sim::ChoiceStream::kItem;
}

// Returns the draws of the call's fault, counted from the beginning of its item.
std::vector<sim::Choice> take_fault_of(const OwnCallSite& call, sim::ChoicesByStream& choices) {
  std::vector<sim::Choice> draws;
  const auto stream = choices.find(call.stream);
  if (stream == choices.end()) return draws;
  const std::uint64_t size = draws_per_item(call);
  std::erase_if(stream->second, [&](const sim::Choice& each) {
    if (each.nth / size != call.item) return false;
    draws.push_back({each.nth % size, each.value});
    return true;
  });
  if (stream->second.empty()) choices.erase(stream);
  return draws;
}

// A run that has ended is the same under all limits.
std::uint64_t key_of(Job job) {
  job.limits = {};
  job.times = {};
  return hash64(to_json_line(job));
}

}  // namespace

WorkerTrials::WorkerTrials(OrderedRuns& runs, const Outcome& failing, OnFewerFaults on_fewer_faults)
    : runs_(runs),
      failing_(failing),
      smallest_(failing),
      on_fewer_faults_(std::move(on_fewer_faults)) {
  set_usual_limits(failing);
  note_progress(failing.choices);
}

void WorkerTrials::set_usual_limits(const Outcome& like) {
  limits_ = limits_beyond(like);
  times_ = like.failure->oracle == scenarios::promise::kStuck ? kTimesIfStuck
                                                              : times_beyond(like, 2'000);
}

bool WorkerTrials::patiently(const std::function<void()>& pass) {
  limits_ = limits_far_beyond(failing_);
  times_.run_ms = std::max(times_.run_ms, times_beyond(failing_, 10'000).run_ms);
  has_cut_off_ = false;
  pass();
  // The usual limits must not cut off a run that is like the smallest one.
  const scenarios::RunLimits usual = limits_beyond(failing_);
  const bool is_longer = smallest_.events > usual.events || smallest_.failure->at > usual.time;
  set_usual_limits(is_longer ? smallest_ : failing_);
  return !has_cut_off_;
}

bool WorkerTrials::thoroughly(const std::function<void()>& pass) {
  has_cut_off_ = false;
  pass();
  return !has_cut_off_ || patiently(pass);
}

bool WorkerTrials::fails_as_demanded(const Outcome& outcome) const {
  return outcome.failure && outcome.failure->oracle == failing_.failure->oracle &&
         outcome.failure->fingerprint == failing_.failure->fingerprint;
}

std::optional<sim::Trials::Found> WorkerTrials::first_failing(const Candidates& candidate) {
  std::vector<std::size_t> numbers;  // These candidates have become jobs.
  std::size_t next = 0;
  const auto job = [&](std::size_t) -> std::optional<Job> {
    for (; std::optional<sim::ChoicesByStream> choices = candidate(next); ++next) {
      Job fresh = job_for(smallest_, *std::move(choices));
      if (passed_.contains(key_of(fresh))) continue;
      numbers.push_back(next++);
      return fresh;
    }
    return std::nullopt;
  };
  const std::optional<std::size_t> taken = take_first(job);
  return taken ? std::optional(Found{numbers.at(*taken), smallest_.choices}) : std::nullopt;
}

// A candidate that has passed, because a fault of a client may have missed its call.
struct WorkerTrials::Retry {
  std::size_t number;
  sim::ChoicesByStream original;
  Job job;
  int tries = 0;
};

struct WorkerTrials::Taken {
  std::size_t number;
  Outcome outcome;
};

// Takes the first job that fails, as it is or in a retry. The row pauses whenever it has a retry
// for each worker, which does not change the result.
std::optional<std::size_t> WorkerTrials::take_first(const OrderedRuns::Jobs& jobs,
                                                    const EndsRow& ends_row) {
  std::map<std::size_t, Job> ahead;  // `jobs` is asked for each only once.
  std::optional<Taken> taken;
  std::size_t next = 0;
  for (bool is_paused = true; !taken && std::exchange(is_paused, false);) {
    const auto job = [&, first = next](std::size_t offset) -> std::optional<Job> {
      if (ahead.contains(first + offset)) return ahead.at(first + offset);
      std::optional<Job> fresh = jobs(first + offset);
      if (fresh) ahead.emplace(first + offset, *fresh);
      return fresh;
    };
    std::vector<Retry> retries;
    runs_.run(job, [&](std::size_t, Outcome outcome) {
      if (ends_row && ends_row(outcome)) return false;
      if (fails_as_demanded(outcome)) {
        taken = Taken{next, std::move(outcome)};
        return false;
      }
      const Job done = std::move(ahead.extract(next).mapped());
      const std::size_t planned = retries.size();
      plan_retry({next++, done.fixed.value_or(sim::ChoicesByStream()), done}, outcome, retries);
      has_cut_off_ = has_cut_off_ || has_met_limit(outcome);
      if (!has_met_limit(outcome) && retries.size() == planned) passed_.insert(key_of(done));
      is_paused = retries.size() == runs_.workers();
      return !is_paused;
    });
    if (std::optional<Taken> earlier = first_failing_retry(std::move(retries)))
      taken = std::move(earlier);
  }
  if (!taken) return std::nullopt;
  go_back_to(std::move(taken->outcome));
  return taken->number;
}

void WorkerTrials::plan_retry(Retry retry, const Outcome& passed,
                              std::vector<Retry>& retries) const {
  if (passed.call_sites.empty()) return;
  MovedFaults moved =
      with_faults_at_their_calls(retry.original, smallest_.call_sites, passed.call_sites);
  // A fault that has moved shifts the calls after it. That is worth a second try if faults are few.
  const int tries = moved.count == 2 || moved.count == 3 ? 2 : 1;
  if (moved.choices == retry.job.fixed || ++retry.tries > tries) return;
  retry.job.fixed = std::move(moved.choices);
  retries.push_back(std::move(retry));
}

std::optional<WorkerTrials::Taken> WorkerTrials::first_failing_retry(std::vector<Retry> retries) {
  std::optional<Taken> taken;
  while (!retries.empty()) {
    const std::vector<Retry> due = std::exchange(retries, {});
    const auto job = [&](std::size_t i) {
      return i < due.size() ? std::optional(due[i].job) : std::nullopt;
    };
    runs_.run(job, [&](std::size_t i, Outcome outcome) {
      if (fails_as_demanded(outcome)) {
        taken = Taken{due[i].number, std::move(outcome)};
        return false;
      }
      has_cut_off_ = has_cut_off_ || has_met_limit(outcome);
      plan_retry(due[i], outcome, retries);
      return true;
    });
  }
  return taken;
}

bool WorkerTrials::take_redrawn(const sim::ChoicesByStream& fixed,
                                const std::vector<sim::Choices::Redraw>& redraws) {
  const auto job = [&](std::size_t number) -> std::optional<Job> {
    if (number == redraws.size()) return std::nullopt;
    Job redrawn = job_for(smallest_, fixed);
    redrawn.redraw = redraws[number];
    return redrawn;
  };
  return take_first(job).has_value();
}

void WorkerTrials::go_back_to(Outcome earlier) {
  smallest_ = std::move(earlier);
  passed_.clear();
  note_progress(smallest_.choices);
}

// After a success the next try is only a little bolder, since the boldest have just passed. A value
// is done when all of its forms have passed in a row.
bool WorkerTrials::shrink_each_value(bool only_cuts) {
  bool has_shrunk = false;
  for (std::size_t value = 0, first = 0; value < smallest_.values.size();) {
    const std::optional<std::size_t> taken = take_simpler(value, only_cuts, first);
    has_shrunk = has_shrunk || taken;
    if (!taken && first == 0) ++value;
    first = taken > 0U ? *taken - 1 : 0;
  }
  return has_shrunk;
}

std::vector<std::uint64_t> WorkerTrials::cuts_of(std::size_t value) {
  Job asking = job_like(smallest_, sim::by_stream(smallest_.choices));
  asking.cuts_of = value;
  std::vector<std::uint64_t> cuts;
  runs_.run_each({asking}, [&](std::size_t, Outcome outcome) {
    cuts = std::move(outcome.cuts);
    return false;
  });
  return cuts;
}

// Replaces a value by the next of its simpler forms that still fails, and returns its number.
std::optional<std::size_t> WorkerTrials::take_simpler(std::size_t value, bool only_cuts,
                                                      std::size_t first) {
  const std::vector<std::uint64_t> cuts = only_cuts ? cuts_of(value) : std::vector<std::uint64_t>();
  Outcome wanted = smallest_;
  std::vector<std::uint64_t>& path = wanted.values[value].path;
  path.push_back(0);
  const sim::ChoicesByStream choices = sim::by_stream(wanted.choices);
  const auto job = [&](std::size_t offset) -> std::optional<Job> {
    if (only_cuts && first + offset >= cuts.size()) return std::nullopt;
    path.back() = only_cuts ? cuts[first + offset] : first + offset;
    return job_for(wanted, choices);
  };
  // A path ends early where its tree does.
  const auto has_no_such_form = [&](const Outcome& outcome) {
    if (outcome.failure && outcome.failure->oracle == scenarios::promise::kProcess) return false;
    return value >= outcome.values.size() || outcome.values[value].path.size() < path.size();
  };
  const std::optional<std::size_t> offset = take_first(job, has_no_such_form);
  return offset ? std::optional(first + *offset) : std::nullopt;
}

Job WorkerTrials::job_for(const Outcome& like, sim::ChoicesByStream choices) const {
  Job job = job_like(like, std::move(choices));
  job.limits = limits_;
  job.times = times_;
  job.wants_choices = job.wants_faults = true;
  return job;
}

void WorkerTrials::note_progress(const std::vector<sim::DrawnChoice>& left) {
  const std::size_t before = std::exchange(faults_left_, count_faults(left));
  runs_.set_activity(
      fmt::format("{}, {}", counted(faults_left_, "fault"), counted(left.size(), "choice")));
  if (faults_left_ >= before || !on_fewer_faults_) return;
  runs_.erase_progress();
  on_fewer_faults_(faults_left_, runs_.count());
}

std::size_t count_faults(const std::vector<sim::DrawnChoice>& choices) {
  return sim::faults_among(choices, scenarios::part_of_fault).size();
}

MovedFaults with_faults_at_their_calls(sim::ChoicesByStream choices,
                                       const std::vector<OwnCallSite>& before,
                                       const std::vector<OwnCallSite>& now) {
  std::vector<std::pair<const OwnCallSite*, std::vector<sim::Choice>>> faults;
  for (const OwnCallSite& call : before) {
    if (auto draws = take_fault_of(call, choices); !draws.empty())
      faults.emplace_back(&call, std::move(draws));
  }
  std::vector<const OwnCallSite*> free;
  free.reserve(now.size());
  for (const OwnCallSite& call : now) free.push_back(&call);
  for (const auto& [struck, draws] : faults) {
    const OwnCallSite* const call = take_most_similar(*struck, free);
    if (call == nullptr) continue;
    (void)take_fault_of(*call, choices);  // A place can hold only one.
    std::vector<sim::Choice>& stream = choices[call->stream];
    for (const sim::Choice& draw : draws)
      stream.push_back({call->item * draws_per_item(*call) + draw.nth, draw.value});
    std::ranges::sort(stream, {}, &sim::Choice::nth);
  }
  return {std::move(choices), faults.size()};
}

}  // namespace keelson::simulate
