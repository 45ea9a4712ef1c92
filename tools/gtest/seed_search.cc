// Tested by tests/tools/gtest/test_settings.py and test_fixtures.py.
#include "tools/gtest/seed_search.h"

#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "tools/engine/runs/campaign.h"

namespace keelson::gtest {

namespace {

constexpr std::uint64_t kDiscardsInARowMax = 1000;
constexpr std::uint64_t kSeedsBetweenRepeats = 10;

class OneSearch {
 public:
  explicit OneSearch(const SeedRange& range) : range_(range) {}

  Searched run(std::size_t jobs) {
    simulate::CampaignOptions options{
        .workers = jobs,
        .runs = simulate::CampaignOptions::Runs::twice_in_one_process,
        .until_failure = true,
        .repeats = [this](std::uint64_t seed) { return is_repeated(seed); }};
    const simulate::JobSource source = [this] { return next_job(); };
    const auto take = [this](const simulate::Outcome& outcome) { on_outcome(outcome); };
    // A seed may be discarded after the last one has begun.
    while (!searched_.failed && has_more()) {
      const std::uint64_t expected = range_.time ? 0 : range_.count.value_or(1) - counting_;
      options.earlier = run_campaign(options, source, expected, take);
    }
    if (!options.earlier.empty()) searched_.summary = options.earlier.front();
    return searched_;
  }

 private:
  // Even the shortest time gets one seed that counts.
  bool has_more() const {
    if (searched_.early || counting_ == range_.count.value_or(1)) return false;
    return counting_ == 0 || !range_.time ||
           std::chrono::steady_clock::now() - began_ < *range_.time;
  }

  std::optional<simulate::Job> next_job() {
    if (!has_more()) return std::nullopt;
    ++counting_;
    simulate::Job job = range_.first;
    job.seed += given_++;
    job.may_print = true;
    return job;
  }

  // The first seed may have been discarded.
  bool is_repeated(std::uint64_t seed) {
    const bool is_due = (seed - range_.first.seed) % kSeedsBetweenRepeats == 0;
    const bool is_first = has_discarded_ && !has_repeated_;
    has_repeated_ = has_repeated_ || is_due || is_first;
    return is_due || is_first;
  }

  void on_outcome(const simulate::Outcome& outcome) {
    discarded_ = outcome.discarded.empty() ? 0 : discarded_ + 1;
    has_discarded_ = has_discarded_ || discarded_ > 0;
    if (discarded_ > 0 && range_.count) --counting_;
    if (outcome.failure && (!searched_.failed || outcome.seed < searched_.failed->seed)) {
      searched_.failed = outcome;
      searched_.job_of_failed = range_.first;
      searched_.job_of_failed.seed = outcome.seed;
    }
    if (!outcome.skipped.empty()) searched_.early = {Ending::skipped, outcome.skipped};
    if (discarded_ < kDiscardsInARowMax) return;
    searched_.early = {Ending::failed,
                       fmt::format("{} seeds in a row were discarded, the last by {}",
                                   kDiscardsInARowMax, outcome.discarded)};
  }

  const SeedRange& range_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  Searched searched_;
  std::uint64_t given_ = 0;
  std::uint64_t counting_ = 0;   // These seeds have begun, and were not discarded.
  std::uint64_t discarded_ = 0;  // These were the last ones to end.
  bool has_discarded_ = false;
  bool has_repeated_ = false;
};

}  // namespace

Searched search_seeds(const SeedRange& range, FixturePlan& fixture,
                      std::optional<std::size_t> wanted_jobs) {
  const auto search = [&](const SeedRange& seeds) {
    if (fixture.has_ended_test()) return Searched{.early = TestVerdict()};
    return OneSearch(seeds).run(fixture.jobs(wanted_jobs));
  };
  Searched searched = search(range);
  const auto has_diverged = [&] { return !searched.summary.divergences.empty(); };
  if ((searched.failed || has_diverged()) && fixture.runs_overlap(wanted_jobs)) {
    fixture.give_up_overlap();
    if (searched.failed) searched = search({searched.job_of_failed});
    if (!searched.failed) {
      fmt::print("the runs have disturbed each other, so each gets its own fixture, in turn\n");
      searched = search(range);
    }
  }
  if (!has_diverged() || !fixture.share_randomness()) return searched;
  // The shared fixture has one random value, and its passes do not excuse a failure with another.
  const Searched shared = search(range);
  return searched.failed && !shared.failed ? searched : shared;
}

}  // namespace keelson::gtest
