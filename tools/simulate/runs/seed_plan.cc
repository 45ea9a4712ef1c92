// Tested by tests/tools/test_suite_parts.py.
#include "tools/simulate/runs/seed_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/bytes.h"

namespace keelson::simulate {

namespace {

constexpr std::uint64_t kCountedSeedsForOneWhole = 3;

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
    all_weights_ += part.weight;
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
  return *std::ranges::min_element(shares_, {}, [&](const Share& each) {
    return std::pair(is_for_whole && !each.part.is_whole, each.due);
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

SeedPlan::Share& SeedPlan::share_of(std::uint64_t seed) {
  return *std::ranges::find(shares_, scenarios::seed_in_part_of(seed, 0),
                            [](const Share& each) { return each.part.first_seed; });
}

std::uint64_t SeedPlan::next_position(std::uint64_t nth) {
  const auto has_had_enough = [&](const Share& each) {
    return static_cast<double>(each.spent_us) * static_cast<double>(all_weights_) >
           2 * static_cast<double>(spent_us_) * static_cast<double>(each.part.weight);
  };
  while (!settings_.is_counted && !shares_.empty() && has_had_enough(share_of(seed_at(nth)))) ++nth;
  return nth;
}

void SeedPlan::on_outcome(const Outcome& outcome) {
  if (shares_.empty()) return;
  share_of(outcome.seed).spent_us += outcome.wall_ns / 1000;
  spent_us_ += outcome.wall_ns / 1000;
}

void SeedPlan::complete(Summary& summary) const {
  if (!summary.findings) return;
  summary.findings->changed_tests = 0;
  for (const Share& each : shares_) {
    for (const std::string& test : each.part.tests) summary.findings->turns.try_emplace(test);
    summary.findings->changed_tests += each.part.changed_tests;
  }
}

}  // namespace keelson::simulate
