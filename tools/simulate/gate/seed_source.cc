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

SeedSource::SeedSource(const GateOptions& options, std::vector<ScenarioSpec> specs,
                       const Shares& shares, std::vector<SeedProgress> earlier)
    : options_(options),
      specs_(std::move(specs)),
      progress_(std::move(earlier)),
      spent_ns_(specs_.size()) {
  progress_.resize(specs_.size());
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    weights_.push_back(shares.weight(specs_[i].name()));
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
  const std::uint64_t nth = progress_[chosen].given++;
  progress_[chosen].open.insert(nth);
  return job(chosen, nth);
}

void SeedSource::on_outcome(const Outcome& outcome) {
  const auto scenario =
      static_cast<std::size_t>(std::ranges::find(specs_, outcome.scenario) - specs_.begin());
  spent_ns_[scenario] += outcome.wall_ns;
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
  const std::uint64_t number = nth * options_.shards + options_.shard;
  // Consecutive seeds share out the chances of a tested command, without a gap.
  const bool is_in_row = search_of(*find_scenario(specs_[scenario])) != nullptr;
  const std::string name =
      fmt::format("{}/{}/{}", options_.base, specs_[scenario].name(), is_in_row ? 0 : number);
  const std::uint64_t seed = (hash64(name) >> 16) + (is_in_row ? number : 0);  // 48 bits are short.
  return {.scenario = specs_[scenario], .seed = seed, .times = options_.times};
}

}  // namespace keelson::simulate
