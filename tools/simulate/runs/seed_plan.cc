// Tested by tests/tools/test_suite_parts.py.
#include "tools/simulate/runs/seed_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/bytes.h"
#include "tools/simulate/reports/turns.h"

namespace keelson::simulate {

namespace {

constexpr std::uint64_t kCountedSeedsForOneWhole = 3;
// A subset with rivals gets so many seeds early, whatever it costs, and before it is judged by
// them.
constexpr std::uint64_t kFirstTurns = 4;

std::uint64_t stride_of(const scenarios::SuitePart& part) {
  return 1 + part.cost * 1'000'000 / part.weight;
}

}  // namespace

// Each base and shard begins with other parts, so that many short gates reach them all.
SeedPlan::SeedPlan(std::vector<scenarios::SuitePart> parts, Settings settings)
    : settings_(settings) {
  for (scenarios::SuitePart& part : parts) {
    const std::uint64_t lot =
        hash64(fmt::format("{} {} {}", settings.first_seed, settings.shard, part.first_seed));
    const std::uint64_t due = lot % stride_of(part);
    shares_.push_back({.part = std::move(part), .due = due});
  }
}

// The first seed runs twice, so a plan for a time begins with the cheapest part. Running all tests
// together may cost more than the share of a short gate, but must happen all the same.
SeedPlan::Share& SeedPlan::next_share() {
  const std::size_t latest_turn_of_all = settings_.is_counted ? 9 : 29;
  if (seeds_.size() == latest_turn_of_all && shares_.back().given == 0) return shares_.back();
  if (seeds_.empty() && !settings_.is_counted)
    return *std::ranges::min_element(shares_, {}, [](const Share& each) { return each.part.cost; });
  const bool is_for_whole = settings_.is_counted && seeds_.size() % kCountedSeedsForOneWhole == 0;
  const bool is_for_newcomer = seeds_.size() % kCountedSeedsForOneWhole == 1;
  return *std::ranges::min_element(shares_, {}, [&](const Share& each) {
    const bool is_early = is_for_newcomer && each.part.has_rivals && each.given < kFirstTurns;
    return std::tuple(is_for_whole && !each.part.is_whole, is_early ? each.given : kFirstTurns,
                      each.due);
  });
}

std::uint64_t SeedPlan::seed_at(std::uint64_t nth) {
  const auto number = [&](std::uint64_t position) {
    return settings_.first_seed + position * settings_.shards + settings_.shard;
  };
  if (shares_.empty()) return number(nth);
  while (seeds_.size() <= nth) {
    Share& next = next_share();
    next.due += stride_of(next.part);
    seeds_.push_back(scenarios::seed_in_part_of(next.part.first_seed, number(next.given++)));
  }
  return seeds_[nth];
}

std::uint64_t SeedPlan::digest() const {
  std::uint64_t digest = 0;
  for (const Share& each : shares_) {
    digest = hash64(
        fmt::format("{} {} {}", each.part.first_seed, stride_of(each.part), settings_.is_counted),
        digest);
  }
  return digest;
}

std::size_t SeedPlan::position_of(std::uint64_t seed) const {
  return std::ranges::find(shares_, scenarios::seed_in_part_of(seed, 0),
                           [](const Share& each) { return each.part.first_seed; }) -
         shares_.begin();
}

// Returns a factor for each part's weight. It is 1 for a subset whose threads never overtake each
// other, 4 for the one where they do so most, and 8 after a failure. Changed tests keep their
// lead, and the parts that run all tests keep their share.
std::vector<double> SeedPlan::interests() const {
  const auto rate_of = [](const Share& each) {
    return static_cast<double>(each.overtakes) / static_cast<double>(each.ended + 1);
  };
  double best = 0;
  for (const Share& each : shares_) best = std::max(best, each.part.has_rivals ? rate_of(each) : 0);
  std::vector<double> all(shares_.size());
  double sum = 0;
  double weights = 0;
  for (std::size_t i = 0; i < all.size(); ++i) {
    const Share& each = shares_[i];
    if (!each.part.has_rivals) continue;
    const bool is_judged = each.ended >= kFirstTurns && best > 0 && each.part.changed_tests == 0;
    all[i] = each.has_failed ? 8 : is_judged ? 1 + 3 * rate_of(each) / best : 4;
    sum += all[i] * static_cast<double>(each.part.weight);
    weights += static_cast<double>(each.part.weight);
  }
  std::ranges::replace(all, 0.0, weights > 0 ? sum / weights : 1);
  return all;
}

std::uint64_t SeedPlan::next_position(std::uint64_t nth) {
  if (settings_.is_counted || shares_.empty()) return nth;
  const std::vector<double> factors = interests();
  const double highest = std::ranges::max(factors);
  const auto weight_at = [&](std::size_t i) {
    return factors[i] * static_cast<double>(shares_[i].part.weight);
  };
  double weights = 0;
  for (std::size_t i = 0; i < shares_.size(); ++i) weights += weight_at(i);
  for (;; ++nth) {
    const std::size_t at = position_of(seed_at(nth));
    Share& share = shares_[at];
    if (static_cast<double>(share.spent_us) * weights >
        2 * static_cast<double>(spent_us_) * weight_at(at))
      continue;
    share.credit += share.ended == 0 ? 1 : factors[at] / highest;
    if (share.credit < 1) continue;
    --share.credit;
    return nth;
  }
}

void SeedPlan::on_outcome(const Outcome& outcome) {
  if (shares_.empty()) return;
  Share& share = shares_[position_of(outcome.seed)];
  share.spent_us += outcome.wall_ns / 1000;
  spent_us_ += outcome.wall_ns / 1000;
  ++share.ended;
  if (outcome.findings) share.overtakes += outcome.findings->overtakes;
  share.has_failed |= std::ranges::any_of(outcome.found, [](const scenarios::Finding& each) {
    return each.origin == scenarios::Origin::seed && each.has(scenarios::Sign::tested_command) &&
           !each.fails_anyway && !each.has(scenarios::Sign::timed_out);
  });
}

void SeedPlan::complete(Summary& summary) const {
  if (!is_divided(summary)) return;
  summary.findings->changed_tests = 0;
  for (const Share& each : shares_) {
    for (const std::string& test : each.part.tests) summary.findings->turns.try_emplace(test);
    summary.findings->changed_tests += each.part.changed_tests;
  }
}

}  // namespace keelson::simulate
