// Dealer: chooses the seeds of a scenario that combines parts, so that every part runs early, and
// then every pair that fits. Left to chance, a rare part is missing from many short gates.
//
// A dealt seed names two parts that its run must have, so the seed alone repeats the run:
//
//   bit 51        is set, and no higher one. See suite_part.h for bit 52
//   bits 35-50    the positions of the two parts in the deck. They may be equal
//   bits 0-34     are random
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace keelson::scenarios {

using PartPair = std::pair<std::size_t, std::size_t>;

// A scenario's parts, which are known by their positions. REQUIRES: there are at most 256.
struct Deck {
  std::vector<std::string> parts;
  std::vector<PartPair> pairs;  // A run may have both. The first position is the lower one.
  // Returns all parts of the seed's run, without running it.
  std::function<std::vector<std::size_t>(std::uint64_t seed)> parts_of_seed;
  // If the parts exclude each other, consecutive seeds have them in this order, again and again.
  std::vector<std::size_t> turns = {};
};

// Returns a deck whose parts take turns from seed 1 on. REQUIRES: `turns` is not empty.
Deck deck_in_turns(std::vector<std::string> parts, const std::vector<std::size_t>& turns);

// Returns nothing for an ordinary seed. A user's seed may name positions that the deck lacks.
std::optional<PartPair> dealt_parts(std::uint64_t seed);

class Dealer {
 public:
  // `plain_seed` gives the ordinary seed of a position. The deck outlives this object.
  Dealer(const Deck& deck, std::function<std::uint64_t(std::uint64_t position)> plain_seed);

  // It depends only on the arguments of the constructor, so shards can share out the positions.
  // Half of the seeds are plain once all parts have run, and all of them once all pairs have met.
  std::uint64_t seed_at(std::uint64_t position);

 private:
  // Returns false if nothing is left to deal.
  bool deal_next();
  std::vector<PartPair> most_overdue() const;
  std::int64_t worth_of(const std::vector<std::size_t>& hand, bool counts_pairs) const;

  const Deck& deck_;
  const std::function<std::uint64_t(std::uint64_t)> plain_seed_;
  // It counts the hands that had both parts. The diagonal counts those with one part.
  std::vector<std::vector<std::int64_t>> turns_;
  std::vector<std::uint64_t> seeds_;
};

}  // namespace keelson::scenarios
