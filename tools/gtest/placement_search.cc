// Tested by tests/tools/gtest/test_placements.py.
#include "tools/gtest/placement_search.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "sim/shrinking/shrink.h"
#include "sim/stream_table.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/reruns/ordered_runs.h"

namespace keelson::gtest {

namespace {

struct Placed {
  sim::ChoicesByStream choices;
  int faults = 0;
  std::size_t first_site = 0;  // Further placements come at this site or later.
  std::string kind = {};       // The last placement has this kind.
};

std::uint64_t count_of(const sim::ChoicesByStream& choices) {
  std::uint64_t count = 0;
  for (const auto& [stream, fixed] : choices) count += fixed.size();
  return count;
}

class PlacementSearch {
 public:
  PlacementSearch(const SeedRange& range, const Exploration& bounds, std::size_t jobs)
      : range_(range), bounds_(bounds), pool_(jobs) {
    runs_.set_budget(INT64_MAX);
  }

  // It goes level by level, so the first failure has as few faults as any.
  void search(const simulate::Job& job, const simulate::Outcome& first) {
    searched.summary.add(first);
    if (first.failure) return fail(job, first);
    std::vector<Placed> next;
    add_successors({job.fixed.value()}, first, next);
    calls_ += std::ranges::count_if(first.call_sites,
                                    [](auto& site) { return !site.placements.empty(); });
    while (!next.empty() && !is_over()) {
      const std::vector<Placed> level = std::exchange(next, {});
      left_ = level.size();
      const auto job_of = [&](std::size_t number) -> std::optional<simulate::Job> {
        if (number >= level.size()) return std::nullopt;
        simulate::Job placed = job;
        placed.fixed = level[number].choices;
        placed.may_print = false;
        return placed;
      };
      runs_.run(job_of, [&](std::size_t number, const simulate::Outcome& outcome) {
        take(job_of(number).value(), level[number], outcome);
        add_successors(level[number], outcome, next);
        runs_.set_activity(fmt::format("at least {} placements are left", --left_ + next.size()));
        return !is_over();
      });
    }
    left_ += next.size();
  }

  bool is_over() const {
    const bool is_late = range_.time && std::chrono::steady_clock::now() - began_ >= *range_.time;
    return is_late || searched.failed || searched.early || !searched.summary.divergences.empty();
  }
  std::uint64_t left() const { return left_; }
  std::uint64_t placements() const { return runs_taken_; }

  std::string account() const {
    std::vector<std::string> kinds;
    for (const auto& [kind, count] : kinds_) kinds.push_back(fmt::format("{} ({})", kind, count));
    const std::string most = scenarios::say(bounds_.pause_most);
    return fmt::format(
        "  placed at {}: {}\n"
        "  bounds: the nodes and the network have no fault; {}\n"
        "    equal polls count once; a woken client goes first; a service goes on for {} after the "
        "clients\n",
        simulate::counted(calls_, "call"), fmt::join(kinds, ", "),
        kinds_.contains("pause") ? "a pause lasts up to " + most : "no client pauses", most);
  }

  Searched searched;

 private:
  void fail(const simulate::Job& job, const simulate::Outcome& outcome) {
    searched.failed = outcome;
    searched.job_of_failed = job;
  }

  void take(const simulate::Job& job, const Placed& placed, const simulate::Outcome& outcome) {
    searched.summary.add(outcome);
    ++runs_taken_;
    ++kinds_[placed.kind];
    if (outcome.failure) {
      fail(job, outcome);
    } else if (!outcome.skipped.empty()) {
      searched.early = {Ending::skipped, outcome.skipped};
    } else if (outcome.matched < count_of(placed.choices)) {
      searched.summary.divergences.push_back(fmt::format(
          "a run of seed {} has not come to a call that an equal run has made", job.seed));
    }
  }

  void add_successors(const Placed& parent, const simulate::Outcome& run,
                      std::vector<Placed>& all) const {
    for (std::size_t position = parent.first_site; position < run.call_sites.size(); ++position) {
      const scenarios::OwnCallSite& site = run.call_sites[position];
      for (std::size_t number = 0; number < site.placements.size(); ++number) {
        const std::string& kind = site.placements[number];
        const int faults = parent.faults + (kind == scenarios::kWakingKind ? 0 : 1);
        if (kind.empty() || faults > bounds_.faults) continue;
        Placed& child = all.emplace_back(parent.choices, faults, position + 1, kind);
        child.choices[site.stream].push_back({site.item * sim::ChoiceStream::kItem, number + 1});
      }
    }
  }

  const SeedRange& range_;
  const Exploration& bounds_;
  simulate::WorkerPool pool_;
  simulate::OrderedRuns runs_{pool_};
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::uint64_t calls_ = 0;
  std::uint64_t runs_taken_ = 0;
  std::uint64_t left_ = 0;
  std::map<std::string, std::uint64_t> kinds_;
};

}  // namespace

PlacementsSearched search_placements(const SeedRange& range, const Exploration& bounds,
                                     FixturePlan& fixture, std::optional<std::size_t> wanted_jobs) {
  simulate::Job job = range.first;
  const auto pause_ms =
      static_cast<std::uint64_t>(bounds.pause_most / std::chrono::milliseconds(1));
  job.fixed.emplace()[stream_name(sim::StreamKind::explored_pause)].push_back({0, pause_ms});
  job.wants_choices = true;
  // The runs without a fault come first. They settle the fixture, and pass over discarded seeds.
  const Searched plain = search_seeds({job, range.count}, fixture, wanted_jobs);
  if (plain.failed || plain.early || !plain.summary.divergences.empty()) return {plain};

  PlacementSearch search(range, bounds, fixture.jobs(wanted_jobs));
  search.searched = plain;
  constexpr int kEmptySeedsMost = 20;
  int empty_seeds = 0;
  std::uint64_t seeds = 0;
  for (; seeds < range.count.value_or(1) && !search.is_over(); ++job.seed) {
    simulate::WorkerPool pool(1);
    const simulate::Outcome first = run_one(pool, job);
    // The first seeds generate few operations, or none.
    const bool is_empty =
        std::ranges::all_of(first.call_sites, [](auto& site) { return site.placements.empty(); });
    if (!first.discarded.empty() || (is_empty && !first.failure && ++empty_seeds < kEmptySeedsMost))
      continue;
    ++seeds;
    search.search(job, first);
  }
  const bool is_exhausted = search.left() == 0 && seeds == range.count.value_or(1);
  const std::string what =
      fmt::format("{} of {}", simulate::counted(search.placements(), "placement"),
                  bounds.faults == 1 ? "one fault" : "one or two faults");
  if (search.placements() == 0 && is_exhausted) {
    return {search.searched, false,
            "no call could get a fault; .explore needs a ClusterStorm whose clients meet faults\n"};
  }
  if (!is_exhausted) {
    return {search.searched, false,
            fmt::format("the time was up after {}, and at least {} were left\n{}", what,
                        search.left(), search.account())};
  }
  return {search.searched, true,
          fmt::format("held for all {}, with the values of {}\n{}", what,
                      simulate::counted(seeds, "seed"), search.account())};
}

}  // namespace keelson::gtest
