// Tested by tests/tools/keelson_sim_test.py and test_campaigns.py.
#include "tools/simulate/gate/seed_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>

#include "core/base/bytes.h"
#include "scenarios/stage/search.h"
#include "tools/simulate/specs/catalogue.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

std::uint64_t seed_of_base(const GateOptions& options, const ScenarioSpec& scenario,
                           std::uint64_t number) {
  // 48 bits are short.
  return hash64(fmt::format("{}/{}/{}", options.base, scenario.name(), number)) >> 16;
}

}  // namespace

SeedPlan plan_of_shard(const GateOptions& options, const ScenarioSpec& scenario,
                       std::vector<scenarios::SuitePart> parts) {
  return {std::move(parts),
          {seed_of_base(options, scenario, 0), options.shard, options.shards, options.seeds > 0}};
}

SeedSource::SeedSource(const GateOptions& options, std::vector<ScenarioSpec> specs,
                       const Shares& shares, std::vector<SeedPlan>& plans,
                       std::vector<SeedProgress> earlier)
    : options_(options),
      specs_(std::move(specs)),
      plans_(plans),
      progress_(std::move(earlier)),
      spent_ns_(specs_.size()) {
  progress_.resize(specs_.size());
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    weights_.push_back(shares.weight(specs_[i].name()));
    progress_[i].plan = plans[i].digest();
    total_given_ += progress_[i].given;
    for (const std::uint64_t nth : progress_[i].open)
      left_open_.insert(left_open_.begin(), job(i, nth));
  }
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || !options.scenarios.empty()) return;
  const std::uint64_t all = std::accumulate(weights_.begin(), weights_.end(), std::uint64_t{0});
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    if (specs_[i].source == claim->broadest_scenario) weights_[i] = all;
    if (std::ranges::count(claim->scenarios, specs_[i].source) == 0) continue;
    weights_[i] = std::max(weights_[i], all / 2 / claim->scenarios.size());
  }
}

std::optional<Job> SeedSource::next() {
  if (!left_open_.empty()) {
    Job open = std::move(left_open_.back());
    left_open_.pop_back();
    return open;
  }
  if (options_.seeds > 0 && total_given_ >= options_.seeds) return std::nullopt;
  std::size_t chosen = 0;
  for (std::size_t i = 1; i < specs_.size(); ++i) {
    if (cost(i) < cost(chosen)) chosen = i;
  }
  ++total_given_;
  const std::uint64_t nth = plans_[chosen].next_position(progress_[chosen].given);
  progress_[chosen].given = nth + 1;
  progress_[chosen].open.insert(nth);
  return job(chosen, nth);
}

void SeedSource::on_outcome(const Outcome& outcome) {
  const auto scenario =
      static_cast<std::size_t>(std::ranges::find(specs_, outcome.scenario) - specs_.begin());
  spent_ns_[scenario] += outcome.wall_ns;
  plans_[scenario].on_outcome(outcome);
  std::erase_if(progress_[scenario].open,
                [&](std::uint64_t nth) { return job(scenario, nth).seed == outcome.seed; });
}

// It is the time spent, and before that is known, the seeds given. A gate with --seeds must be the
// same on every computer, so there only the seeds count.
std::uint64_t SeedSource::cost(std::size_t scenario) const {
  constexpr std::uint64_t kUnit = 1'000'000;
  const std::uint64_t given = progress_[scenario].given;
  if (options_.seeds > 0) return given * kUnit / weights_[scenario];
  return (static_cast<std::uint64_t>(spent_ns_[scenario]) + given) * Shares::kLeast /
         weights_[scenario];
}

Job SeedSource::job(std::size_t scenario, std::uint64_t nth) const {
  const ScenarioSpec& spec = specs_[scenario];
  const bool is_command = search_of(*find_scenario(spec)) != nullptr;
  return {.scenario = spec,
          .seed = is_command ? plans_[scenario].seed_at(nth)
                             : seed_of_base(options_, spec, nth * options_.shards + options_.shard),
          .times = options_.times,
          .wants_needs = is_command};
}

}  // namespace keelson::simulate
