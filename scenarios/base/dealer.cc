// Tested by tests/scenarios/dealer_test.cc.
#include "scenarios/base/dealer.h"

#include <algorithm>
#include <cstdlib>
#include <iterator>

#include "core/base/bytes.h"
#include "core/base/check.h"

namespace keelson::scenarios {

namespace {

constexpr std::uint64_t kFirstDealtSeed = std::uint64_t{1} << 51;
constexpr std::uint64_t kSeedsOfPair = std::uint64_t{1} << 35;
constexpr std::size_t kPartsOfDeckMost = 256;
// The best of this many seeds is dealt. Few hands are needed for single parts, so they get more.
constexpr int kCandidatesForParts = 96;
constexpr int kCandidatesForPairs = 24;

std::uint64_t seed_with(PartPair parts, std::uint64_t random) {
  return kFirstDealtSeed + (parts.first * kPartsOfDeckMost + parts.second) * kSeedsOfPair +
         random % kSeedsOfPair;
}

}  // namespace

std::optional<PartPair> dealt_parts(std::uint64_t seed) {
  if (seed / kFirstDealtSeed != 1) return std::nullopt;
  const std::uint64_t both = (seed - kFirstDealtSeed) / kSeedsOfPair;
  return PartPair(both / kPartsOfDeckMost, both % kPartsOfDeckMost);
}

Deck deck_in_turns(std::vector<std::string> parts, const std::vector<std::size_t>& turns) {
  CHECK(!turns.empty());
  const auto of_seed = [turns](std::uint64_t seed) {
    return std::vector{turns[(seed - 1) % turns.size()]};
  };
  return {.parts = std::move(parts), .pairs = {}, .parts_of_seed = of_seed, .turns = turns};
}

Dealer::Dealer(const Deck& deck, std::function<std::uint64_t(std::uint64_t)> plain_seed)
    : deck_(deck),
      plain_seed_(std::move(plain_seed)),
      turns_(deck.parts.size(), std::vector<std::int64_t>(deck.parts.size())) {
  CHECK(deck.parts.size() <= kPartsOfDeckMost);
}

std::uint64_t Dealer::seed_at(std::uint64_t position) {
  if (const std::uint64_t round = deck_.turns.size())
    return plain_seed_(position) / round * round + 1 + position % round;
  while (seeds_.size() <= position) {
    if (!deal_next()) return plain_seed_(position);
  }
  return seeds_[position];
}

// A hand is about as large as that of the plain seed. The largest hands would cover the pairs
// sooner, but their runs are slow, and their faults hide each other.
bool Dealer::deal_next() {
  const std::vector<PartPair> overdue = most_overdue();
  if (overdue.empty()) return false;
  const std::uint64_t plain = plain_seed_(seeds_.size());
  const std::int64_t usual_size = std::ssize(deck_.parts_of_seed(plain));
  const bool counts_pairs = turns_[overdue.front().first][overdue.front().first] > 0;
  // The pairs take hundreds of hands. A short gate would then never see the odds of plain seeds,
  // which favour the important parts, and whose runs are cheaper. So half of the seeds stay plain.
  const bool stays_plain = hash64("plain", plain) % 2 == 0;
  const int for_pairs = stays_plain ? 0 : kCandidatesForPairs;
  std::pair<std::int64_t, std::int64_t> best(INT64_MIN, 0);
  std::uint64_t& chosen = seeds_.emplace_back(plain);
  for (int i = 0; i < (counts_pairs ? for_pairs : kCandidatesForParts); ++i) {
    const std::uint64_t random = hash64(std::to_string(i), plain);
    const PartPair wanted = overdue[random / kSeedsOfPair % overdue.size()];
    const std::vector<std::size_t> hand = deck_.parts_of_seed(seed_with(wanted, random));
    CHECK(std::ranges::count(hand, wanted.first) + std::ranges::count(hand, wanted.second) == 2);
    const std::pair rank(-std::abs(std::ssize(hand) - usual_size), worth_of(hand, counts_pairs));
    if (rank <= best) continue;
    best = rank;
    chosen = seed_with(wanted, random);
  }
  const std::vector<std::size_t> hand = deck_.parts_of_seed(chosen);
  for (const std::size_t one : hand) {
    for (const std::size_t other : hand) ++turns_[one][other];
  }
  return true;
}

// Returns pairs of parts that have both had no turn, or else such parts alone, or else the pairs
// that have not met.
std::vector<PartPair> Dealer::most_overdue() const {
  const auto is_new = [&](std::size_t part) { return turns_[part][part] == 0; };
  std::vector<PartPair> overdue;
  std::ranges::copy_if(deck_.pairs, std::back_inserter(overdue),
                       [&](PartPair each) { return is_new(each.first) && is_new(each.second); });
  if (!overdue.empty()) return overdue;
  for (std::size_t part = 0; part < turns_.size(); ++part) {
    if (is_new(part)) overdue.emplace_back(part, part);
  }
  if (!overdue.empty()) return overdue;
  std::ranges::copy_if(deck_.pairs, std::back_inserter(overdue),
                       [&](PartPair each) { return turns_[each.first][each.second] == 0; });
  return overdue;
}

std::int64_t Dealer::worth_of(const std::vector<std::size_t>& hand, bool counts_pairs) const {
  std::int64_t worth = 0;
  for (const std::size_t one : hand) {
    const auto is_stranger = [&](std::size_t other) { return turns_[one][other] == 0; };
    worth += counts_pairs ? std::ranges::count_if(hand, is_stranger)
                          : -turns_[one][one] * turns_[one][one];
  }
  return worth;
}

}  // namespace keelson::scenarios
