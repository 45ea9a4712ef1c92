// Tested by tests/tools/test_suite_parts.py.
#include "tools/engine/runs/seed_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <tuple>
#include <utility>

#include "core/base/bytes.h"
#include "tools/engine/reports/turns.h"

namespace keelson::simulate {

namespace {

constexpr std::uint64_t kCountedSeedsForOneWhole = 3;
// In a counted plan, a subset with rivals gets so many seeds early, whatever it costs.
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
    shares_.push_back({.part = std::move(part), .lot = lot, .due = due});
  }
}

// Running all tests together may cost more than the share of few seeds, but must happen all the
// same.
SeedPlan::Share& SeedPlan::next_by_count() {
  constexpr std::size_t kLatestTurnOfAll = 9;
  if (seeds_.size() == kLatestTurnOfAll && shares_.back().given == 0) return shares_.back();
  const bool is_for_whole = seeds_.size() % kCountedSeedsForOneWhole == 0;
  const bool is_for_newcomer = seeds_.size() % kCountedSeedsForOneWhole == 1;
  return *std::ranges::min_element(shares_, {}, [&](const Share& each) {
    const bool is_early = is_for_newcomer && each.part.has_rivals && each.given < kFirstTurns;
    return std::tuple(is_for_whole && !each.part.is_whole, is_early ? each.given : kFirstTurns,
                      each.due);
  });
}

// The first seeds of a few slow tests must not take the time of all others, and those of many
// tests must not take that of the changed ones.
bool SeedPlan::is_time_for_newcomer() const {
  double of_slow = 0;
  std::optional<double> of_changed;
  for (const Share& each : shares_) {
    if (each.usual_ns() * static_cast<double>(ended_) > 10 * spent_ns_) of_slow += each.spent_ns;
    if (each.part.changed_tests > 0) of_changed = of_changed.value_or(0) + each.spent_ns;
  }
  return 3 * of_slow <= spent_ns_ && 2 * of_changed.value_or(spent_ns_) >= spent_ns_;
}

// It may take a fifth of the time up to its end. The subsets tell how long their calls take.
bool SeedPlan::can_afford_first_seed(const Share& whole) const {
  double ns = 0;
  double calls = 0;
  for (const Share& each : shares_) {
    if (each.part.is_whole) continue;
    if (each.ended == 0) return false;
    ns += each.usual_ns();
    calls += static_cast<double>(each.part.cost);
  }
  return 4 * ns * static_cast<double>(whole.part.cost) <= spent_ns_ * calls;
}

// Each subset gets its first seed before the whole suite does. The changed and the cheap ones
// begin. Then the part that has had the least of its share is next.
SeedPlan::Share& SeedPlan::next_by_time() {
  const bool takes_newcomer = is_time_for_newcomer();
  return *std::ranges::min_element(shares_, {}, [&](const Share& each) {
    const scenarios::SuitePart& part = each.part;
    const bool may_begin =
        each.given == 0 &&
        (part.is_whole ? can_afford_first_seed(each) : takes_newcomer || part.changed_tests > 0);
    enum Rank : std::uint8_t { newcomer, measured, under_way, held_back };
    const Rank rank = may_begin        ? newcomer
                      : each.ended > 0 ? measured
                      : each.given > 0 ? under_way
                                       : held_back;
    const double used = std::max(each.usual_ns(), 1.0) * static_cast<double>(each.given);
    return std::tuple(rank, used / static_cast<double>(part.weight), part.changed_tests == 0,
                      std::bit_width(part.cost), each.lot);
  });
}

// In a plan for a time, each round of positions has one for each part.
std::uint64_t SeedPlan::next_position(std::uint64_t unused) {
  if (settings_.is_counted || shares_.empty()) return unused;
  if (!first_round_) first_round_ = (unused + shares_.size() - 1) / shares_.size();
  Share& next = next_by_time();
  return (*first_round_ + next.given++) * shares_.size() + (&next - shares_.data());
}

// Every other seed of a changed part has a focus, for as long as there are such seeds.
std::uint64_t SeedPlan::seed_of(const scenarios::SuitePart& part, std::uint64_t nth) const {
  const std::uint64_t focused = nth / 2 * settings_.shards + settings_.shard;
  if (nth % 2 == 1 && focused < part.foci.size() * scenarios::kSeedsOfFocus)
    return scenarios::focused_seed(part.first_seed, part.foci, settings_.first_seed + focused);
  return scenarios::seed_in_part_of(
      part.first_seed, settings_.first_seed + nth * settings_.shards + settings_.shard);
}

std::uint64_t SeedPlan::seed_at(std::uint64_t position) {
  if (shares_.empty()) return seed_of({}, position);
  if (!settings_.is_counted)
    return seed_of(shares_[position % shares_.size()].part, position / shares_.size());
  while (seeds_.size() <= position) {
    Share& next = next_by_count();
    next.due += stride_of(next.part);
    seeds_.push_back(seed_of(next.part, next.given++));
  }
  return seeds_[position];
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

void SeedPlan::on_outcome(const Outcome& outcome) {
  if (shares_.empty()) return;
  Share& share = *std::ranges::find(shares_, scenarios::seed_in_part_of(outcome.seed, 0),
                                    [](const Share& each) { return each.part.first_seed; });
  // A worker that has died reports no processor time.
  const auto ns =
      static_cast<double>(outcome.processor_ns > 0 ? outcome.processor_ns : outcome.wall_ns);
  share.spent_ns += ns;
  spent_ns_ += ns;
  ++share.ended;
  ++ended_;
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
