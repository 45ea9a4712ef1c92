// Tested by tests/tools/keelson_sim_test.py and test_campaigns.py.
// Tested by tests/tools/simulate/shares_test.cc.
#include "tools/simulate/gate/seed_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <numeric>
#include <tuple>
#include <utility>

#include "core/base/bytes.h"
#include "core/base/number.h"
#include "scenarios/base/search.h"
#include "tools/engine/specs/catalogue.h"

namespace keelson::simulate {

namespace {

// A seed is expected to take this long, until one of its scenario has ended.
constexpr std::uint64_t kUsualSeedUs = 250'000;
// One percent of the gate has this weight, which is fine enough to divide among many scenarios.
constexpr std::uint64_t kWeightOfPercent = 10'000;
// The early scenarios join this far apart, so that even a very short gate has several storms.
constexpr std::uint64_t kUsBetweenEarlyStarts = 500'000;
// The default minute on two cores has time for at least so many of the dealt scenarios.
constexpr std::uint64_t kTurnsOfBase = 3;

// Bases that count up, as those of tools/fuzz do, go through the dealt scenarios in their order.
// Shards begin far apart.
std::uint64_t first_turn(const GateOptions& options, std::uint64_t count) {
  const std::size_t digits_at = options.base.find_last_not_of("0123456789") + 1;
  const auto number = parse_number<std::uint64_t>(options.base.substr(digits_at)).value_or(0);
  const std::uint64_t of_base =
      hash64(options.base.substr(0, digits_at)) % count + number % count * kTurnsOfBase;
  return (of_base + options.shard * count / options.shards) % count;
}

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
      shares_(specs_.size()) {
  progress_.resize(specs_.size());
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    shares_[i].weight = shares.weight(specs_[i].name());
    if (const scenarios::Deck* const deck = deck_of(specs_[i])) {
      shares_[i].dealer.emplace(*deck, [&options, spec = specs_[i]](std::uint64_t number) {
        return seed_of_base(options, spec, number);
      });
    }
    progress_[i].plan = plans[i].digest();
    total_given_ += progress_[i].given;
    for (const std::uint64_t nth : progress_[i].open)
      left_open_.insert(left_open_.begin(), job(i, nth));
  }
  const std::optional<Claim>& claim = this_program().claim;
  if (claim && options.scenarios.empty()) divide_time(*claim);
}

void SeedSource::divide_time(const Claim& claim) {
  std::uint64_t early_start_us = 0;
  for (const TimeShare& row : claim.shares) {
    std::vector<Share*> members;
    std::uint64_t all = 0;
    for (std::size_t i = 0; i < specs_.size(); ++i) {
      if (&claim.share_of(specs_[i].source) != &row) continue;
      members.push_back(&shares_[i]);
      all += shares_[i].weight;
    }
    if (all == 0) continue;
    const std::uint64_t count = members.size();
    for (std::size_t i = 0; i < count; ++i) {
      Share& share = *members[i];
      share.weight = row.percent * kWeightOfPercent * share.weight / all;
      share.start = row.start;
      if (row.start == TimeShare::Start::first) continue;
      if (row.start == TimeShare::Start::early) {
        early_start_us += kUsBetweenEarlyStarts;
      } else {
        share.turn = (i + count - first_turn(options_, count)) % count;
      }
      share.wait_us = early_start_us * share.weight / (100 * kWeightOfPercent);
    }
  }
}

std::set<std::uint64_t> SeedSource::first_seeds() {
  std::set<std::uint64_t> seeds;
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    if (shares_[i].start == TimeShare::Start::first) seeds.insert(job(i, 0).seed);
  }
  return seeds;
}

std::optional<Job> SeedSource::next() {
  if (!left_open_.empty()) {
    Job open = std::move(left_open_.back());
    left_open_.pop_back();
    return open;
  }
  if (options_.seeds > 0 && total_given_ >= options_.seeds) return std::nullopt;
  const std::size_t chosen = furthest_behind();
  ++total_given_;
  const std::uint64_t nth = plans_[chosen].next_position(progress_[chosen].given);
  progress_[chosen].given = std::max(progress_[chosen].given, nth + 1);
  progress_[chosen].open.insert(nth);
  return job(chosen, nth);
}

void SeedSource::on_outcome(const Outcome& outcome) {
  const auto scenario =
      static_cast<std::size_t>(std::ranges::find(specs_, outcome.scenario) - specs_.begin());
  ++progress_[scenario].ended;
  progress_[scenario].spent_us += 1 + outcome.wall_ns / 1000;
  plans_[scenario].on_outcome(outcome);
  std::erase_if(progress_[scenario].open,
                [&](std::uint64_t nth) { return job(scenario, nth).seed == outcome.seed; });
}

// One seed of a dealt scenario costs far more than its own share of a minute. So these scenarios
// compete with the others as one, and only then among themselves.
std::size_t SeedSource::furthest_behind() const {
  const auto is_dealt = [&](std::size_t i) { return shares_[i].start == TimeShare::Start::dealt; };
  std::uint64_t dealt_us = 0;
  std::uint64_t dealt_weight = 0;
  for (std::size_t i = 0; i < specs_.size(); ++i) {
    if (!is_dealt(i)) continue;
    dealt_us += shares_[i].wait_us + used_us(i);
    dealt_weight += shares_[i].weight;
  }
  const auto rank = [&](std::size_t i) {
    const Share& share = shares_[i];
    const std::uint64_t us = is_dealt(i) ? dealt_us : share.wait_us + used_us(i);
    const std::uint64_t cost = us * Shares::kLeast / (is_dealt(i) ? dealt_weight : share.weight);
    return std::tuple(cost, share.start, used_us(i) * Shares::kLeast / share.weight, share.turn);
  };
  std::size_t chosen = 0;
  for (std::size_t i = 1; i < specs_.size(); ++i) {
    if (rank(i) < rank(chosen)) chosen = i;
  }
  return chosen;
}

// A gate with --seeds must be the same on every computer, so there every seed costs the same.
std::uint64_t SeedSource::used_us(std::size_t scenario) const {
  const SeedProgress& so_far = progress_[scenario];
  if (options_.seeds > 0) return so_far.given * kUsualSeedUs;
  if (so_far.ended == 0) return so_far.open.size() * kUsualSeedUs;
  return so_far.spent_us + so_far.open.size() * (so_far.spent_us / so_far.ended);
}

Job SeedSource::job(std::size_t scenario, std::uint64_t nth) {
  const ScenarioSpec& spec = specs_[scenario];
  const bool is_command = search_of(*find_scenario(spec)) != nullptr;
  std::optional<scenarios::Dealer>& dealer = shares_[scenario].dealer;
  // Five shards would each get the same of five kinds of storm for ever, so they swap places.
  const std::uint64_t round = dealer ? deck_of(spec)->turns.size() : 0;
  const std::uint64_t shift = round > 0 && std::gcd(round, options_.shards) > 1 ? nth : 0;
  const std::uint64_t number = nth * options_.shards + (options_.shard + shift) % options_.shards;
  return {.scenario = spec,
          .seed = is_command ? plans_[scenario].seed_at(nth)
                  : dealer   ? dealer->seed_at(number)
                             : seed_of_base(options_, spec, number),
          .times = options_.times,
          .wants_needs = is_command};
}

namespace json = boost::json;

namespace {

// A path is rare if it is taken less often than once in so many seeds of the gate.
constexpr std::uint64_t kRareIn = 20;

}  // namespace

std::uint64_t Shares::weight(const std::string& scenario) const {
  const auto known = past_.find(scenario);
  if (known == past_.end()) return kLeast;
  std::uint64_t most_reached = 1;
  for (const auto& [name, past] : past_) most_reached = std::max(most_reached, past.reached);
  const std::uint64_t for_found = 3 * std::min<std::uint64_t>(kLeast, known->second.found);
  return kLeast + for_found + kLeast * known->second.reached / most_reached;
}

void Shares::learn(const std::vector<Summary>& scenarios) {
  std::uint64_t seeds = 0;
  std::map<std::string, std::uint64_t> reached;
  for (const Summary& each : scenarios) {
    seeds += each.seeds;
    for (const auto& [path, count] : each.reached) reached[path] += count;
  }
  for (auto& [name, past] : past_) past = {.found = past.found / 2, .reached = past.reached / 2};
  for (const Summary& each : scenarios) {
    Past& past = past_[each.scenario.name()];
    past.found += kLeast * std::min<std::uint64_t>(each.failure_count(), 1000);
    for (const auto& [path, count] : each.reached) {
      if (count > 0 && reached[path] * kRareIn < seeds) past.reached += kLeast;
    }
  }
}

std::string Shares::to_json() const {
  json::object object;
  for (const auto& [name, past] : past_) {
    object[name] = json::object{{"found", past.found}, {"reached", past.reached}};
  }
  return json::serialize(object);
}

Result<Shares> Shares::from_json(const std::string& text) {
  Error bad{ErrorCode::corrupt, "not a file that `gate --shares` wrote"};
  boost::system::error_code failed;
  const json::value value = json::parse(text, failed);
  if (failed || !value.is_object()) return bad;
  Shares shares;
  try {
    for (const auto& [name, past] : value.as_object()) {
      shares.past_[std::string(name)] = {.found = past.at("found").to_number<std::uint64_t>(),
                                         .reached = past.at("reached").to_number<std::uint64_t>()};
    }
  } catch (const std::exception&) {
    return bad;
  }
  return shares;
}

}  // namespace keelson::simulate
