// Tested by tests/scenarios/command/chances_test.cc.
#include "scenarios/base/chances.h"

#include <algorithm>
#include <numeric>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "scenarios/base/words.h"

namespace keelson::scenarios {

namespace {

// Seeds take turns, so that any few consecutive seeds search in every way.
constexpr char kSweep = 'a';     // It goes through all chances.
constexpr char kBySite = 's';    // It goes through the sites: the last, first or another visit.
constexpr char kLastSite = 'l';  // It takes the last site, with one of the first two outcomes.
constexpr char kBlind = 'b';

struct SharingRule {
  const char* name;
  const char* wording;  // As Coverage::wording.
  std::string_view turns;
  std::uint64_t least_per_seed;
  std::uint64_t most_per_seed;
  std::uint32_t outcomes = 1;
  bool may_grow = false;  // Faults make its series longer, and add new ones.
};

// In the order of ChanceKind. Many bugs with requests need a second fault in the retry.
constexpr SharingRule kSharingRules[kChanceKinds] = {
    {"power_loss", "the power failed at {} points", "aslasaab", 1, 1, kOutcomesOfPowerLoss},
    {"request", "requests met {} possible faults", "bsab", 1, 24, 1, true},
    {"thread", "threads were delayed near {} groups of system calls", "sasasaab", 24, 96, 1, true},
    {"process", "processes were delayed near {} groups of system calls", "sasasaab", 24, 96, 1,
     true}};

constexpr std::uint64_t kTurnsToSweep = 16;  // As far as the rule's limits allow.
constexpr std::size_t kMaxNamedSites = 4096;
constexpr std::uint32_t kMaxGrowth = 2;

std::uint64_t per_seed(const SharingRule& rule, std::uint64_t chances) {
  return std::clamp(chances / kTurnsToSweep, rule.least_per_seed, rule.most_per_seed);
}

// A permutation of [0, count) in which any few neighbours lie far apart, by the golden ratio.
std::uint64_t scattered(std::uint64_t position, std::uint64_t count) {
  std::uint64_t stride = std::max<std::uint64_t>(count * 618 / 1000, 1);
  while (std::gcd(stride, count) != 1) ++stride;
  return position % count * stride % count;
}

// Which chances of a list belong to which seed. REQUIRES: the list is not empty.
class Sharing {
 public:
  Sharing(const SharingRule& rule, const ChanceList& list)
      : rule_(rule), list_(list), turns_(rule.turns), per_seed_(per_seed(rule, list.size())) {
    const bool has_rare_sites = list.size() > std::max(2 * list.sites(), per_seed_);
    if (!has_rare_sites) std::ranges::replace(turns_, kBySite, kSweep);
  }

  // Returns numbers as in Coverage::struck, or none for a blind seed.
  std::vector<std::uint64_t> share_of(std::uint64_t seed) const {
    const std::uint64_t index = (seed - 1) % (std::uint64_t{1} << 48);
    const std::string_view earlier = std::string_view(turns_).substr(0, index % turns_.size());
    const char turn = turns_[earlier.size()];
    if (turn == kBlind) return {};
    const std::uint64_t nth = index / turns_.size() * std::ranges::count(turns_, turn) +
                              std::ranges::count(earlier, turn);
    std::vector<std::uint64_t> share(per_seed_);
    for (std::uint64_t i = 0; i < per_seed_; ++i) share[i] = pick_at(turn, nth * per_seed_ + i);
    return share;
  }

  std::uint64_t seeds_for_all() const {
    const std::uint64_t per_round = per_seed_ * std::ranges::count(turns_, kSweep);
    return (list_.size() * turns_.size() + per_round - 1) / per_round;
  }

 private:
  std::uint64_t pick_at(char turn, std::uint64_t step) const {
    if (turn == kLastSite) {
      return list_.numbers_of(list_.sites() - 1).first * rule_.outcomes + step % 2;
    }
    const std::uint64_t count = turn == kSweep ? list_.size() : list_.sites();
    // It differs between neighbours, and between the rounds of one chance.
    const std::uint64_t variety = step / count + step % count;
    std::uint64_t number = scattered(step, count);
    if (turn == kBySite) {
      const auto [first, visits] = list_.numbers_of(number);
      const std::uint64_t preferred[] = {visits - 1, 0, hash64("visit", step) % visits};
      number = first + preferred[variety % std::size(preferred)];
    }
    return number * rule_.outcomes + variety % rule_.outcomes;
  }

  const SharingRule& rule_;
  const ChanceList& list_;
  std::string turns_;
  const std::uint64_t per_seed_;
};

}  // namespace

std::uint32_t Decision::rate(std::uint32_t if_blind, std::uint32_t if_struck) const {
  if (verb == Verb::draw_blindly) return std::max(if_blind, 1U);
  return verb == Verb::strike ? if_struck : 0;
}

void ChanceList::add(const Chance& chance, std::uint32_t nth) {
  const auto key_with = [&](std::string_view site) {
    return concat({chance.series, chance.is_last_resort ? "\n-" : "\n+", site});
  };
  std::string key = key_with(chance.site);
  if (sites_.size() >= kMaxNamedSites && !positions_.contains(key)) key = key_with("");
  const auto [position, is_new] = positions_.try_emplace(std::move(key), sites_.size());
  if (is_new) sites_.push_back({std::string(chance.series), chance.is_last_resort});
  sites_[position->second].visits.push_back(nth);
}

void ChanceList::close() {
  CHECK(size_ == 0);
  positions_.clear();
  std::uint64_t preferred = 0;
  for (const Site& site : sites_) preferred += site.is_last_resort ? 0 : site.visits.size();
  if (preferred > 1) std::erase_if(sites_, [](const Site& site) { return site.is_last_resort; });
  for (Site& site : sites_) {
    site.first_number = size_;
    size_ += site.visits.size();
    std::uint32_t& length = lengths_[site.series];
    length = std::max(length, site.visits.back() + 1);
  }
}

std::uint32_t ChanceList::length_of(std::string_view series) const {
  const auto found = lengths_.find(series);
  return found == lengths_.end() ? 0 : found->second;
}

ChanceList::Range ChanceList::numbers_of(std::uint64_t site) const {
  return {sites_.at(site).first_number, sites_.at(site).visits.size()};
}

std::pair<std::string, std::uint32_t> ChanceList::find(std::uint64_t number) const {
  CHECK(number < size_);
  const Site& site = *std::prev(std::ranges::upper_bound(sites_, number, {}, &Site::first_number));
  return {site.series, site.visits[number - site.first_number]};
}

Chances::Lists Chances::lists() const {
  Lists all;
  for (const OfKind& kind : kinds_) all.push_back(kind.list.all_sites());
  return all;
}

Chances Chances::of_lists(const Lists& lists) {
  Chances chances;
  for (std::size_t i = 0; i < kChanceKinds; ++i) {
    chances.kinds_[i].list = ChanceList(lists.at(i));
    chances.kinds_[i].list.close();
  }
  return chances;
}

void Chances::end_baseline() {
  CHECK(is_baseline_);
  is_baseline_ = false;
  for (OfKind& kind : kinds_) kind.list.close();
}

void Chances::share_for(std::optional<std::uint64_t> seed) {
  seed_ = seed.value_or(0);
  for (std::size_t i = 0; i < kChanceKinds; ++i) {
    OfKind& kind = kinds_[i];
    kind.series.clear();
    kind.is_blind = true;
    if (!seed || kind.list.size() == 0) continue;
    for (const std::uint64_t due : Sharing(kSharingRules[i], kind.list).share_of(*seed)) {
      const auto [series, nth] = kind.list.find(due / kSharingRules[i].outcomes);
      kind.series[series].due[nth] = due;
      kind.is_blind = false;
    }
  }
}

void Chances::begin_run() {
  for (OfKind& kind : kinds_) {
    if (is_baseline_) kind = {};
    kind.struck.clear();
    kind.unlisted = 0;
    for (auto& [name, series] : kind.series) series.met = 0;
  }
}

Decision Chances::meet(const Chance& chance) {
  if (is_blind(chance.kind)) return {Decision::Verb::draw_blindly};
  const SharingRule& rule = kSharingRules[static_cast<std::size_t>(chance.kind)];
  OfKind& kind = kinds_[static_cast<std::size_t>(chance.kind)];
  auto known = kind.series.find(chance.series);
  if (known == kind.series.end()) known = kind.series.emplace(chance.series, Series()).first;
  Series& series = known->second;
  const std::uint32_t nth = series.met++;
  if (is_baseline_) {
    kind.list.add(chance, nth);
    return {};
  }
  if (rule.may_grow && nth >= kind.list.length_of(chance.series)) {
    // These are struck as often as the listed ones, but not for ever in a run that hangs.
    const std::uint64_t listed = kind.list.size();
    const bool is_due =
        hash64(chance.series, (seed_ << 20) ^ nth) % listed < per_seed(rule, listed);
    return {++kind.unlisted <= kMaxGrowth * listed && is_due ? Decision::Verb::strike
                                                             : Decision::Verb::spare};
  }
  const auto due = series.due.find(nth);
  if (due == series.due.end()) return {};
  kind.struck.insert(due->second);
  return {Decision::Verb::strike, static_cast<std::uint32_t>(due->second % rule.outcomes)};
}

bool Chances::is_blind(ChanceKind kind) const {
  return !is_baseline_ && kinds_[static_cast<std::size_t>(kind)].is_blind;
}

std::uint64_t Chances::count(ChanceKind kind) const {
  return kinds_[static_cast<std::size_t>(kind)].list.size();
}

std::map<std::string, Coverage> Chances::coverage() const {
  std::map<std::string, Coverage> all;
  for (std::size_t i = 0; i < kChanceKinds; ++i) {
    const SharingRule& rule = kSharingRules[i];
    const OfKind& kind = kinds_[i];
    if (kind.list.size() == 0) continue;
    all[rule.name] = {.wording = rule.wording,
                      .chances = kind.list.size(),
                      .outcomes = rule.outcomes,
                      .seeds_for_all = Sharing(rule, kind.list).seeds_for_all(),
                      .struck = kind.struck};
  }
  return all;
}

}  // namespace keelson::scenarios
