// Tested by tests/core/placement/regroup_test.cc.
#include "core/placement/cuts.h"

#include "core/kv/spread.h"
#include "core/placement/directory.h"

namespace keelson::placement {

namespace {

constexpr std::size_t kSpreadBytes = 2;

std::size_t position_of(const std::vector<Shard>& shards, BytesView key) {
  const auto after = std::partition_point(shards.begin(), shards.end(),
                                          [key](const Shard& shard) { return shard.from <= key; });
  return static_cast<std::size_t>(after - shards.begin()) - 1;
}

// Returns the number of spreads that begin before the shard at this position.
std::uint64_t spreads_before(const std::vector<Shard>& shards, std::size_t position) {
  if (position == shards.size()) return kv::kSpreads;
  const Bytes& key = shards[position].from;
  if (key.empty()) return 0;
  const auto byte = [&](std::size_t at) -> std::uint64_t {
    return at < key.size() ? static_cast<unsigned char>(key[at]) : 0;
  };
  return (byte(0) - 1) * 256 + byte(1) + (key.size() > kSpreadBytes ? 1 : 0);
}

}  // namespace

GroupId group_of(const std::vector<Shard>& shards, BytesView key) {
  return shards.empty() ? kDefaultGroup : shards[position_of(shards, key)].group;
}

std::uint64_t width_of(const std::vector<Shard>& shards, std::size_t position) {
  return spreads_before(shards, position + 1) - spreads_before(shards, position);
}

Bytes middle_of(const std::vector<Shard>& shards, std::size_t position) {
  return kv::nth_spread(spreads_before(shards, position) + width_of(shards, position) / 2);
}

void Sizes::add(BytesView key, std::uint64_t bytes) {
  total_ += bytes;
  const std::size_t shard = position_of(shards_, key);
  if (shards_[shard].group != group_) return;
  const BytesView spread = key.substr(0, kSpreadBytes);
  if (pieces_.empty() || pieces_.back().shard != shard || pieces_.back().part.from != spread) {
    pieces_.push_back({shard, {.from = Bytes(spread)}});
  }
  pieces_.back().part.bytes += bytes;
}

std::optional<Part> Sizes::half() const {
  std::uint64_t owned = 0;
  std::uint64_t largest = 0;
  for (const Piece& piece : pieces_) {
    owned += piece.part.bytes;
    largest = std::max(largest, piece.part.bytes);
  }
  if (8 * largest >= 7 * owned) return std::nullopt;
  const auto distance = [owned](std::uint64_t bytes) {
    return std::max(2 * bytes, owned) - std::min(2 * bytes, owned);
  };
  std::optional<Part> best;
  std::uint64_t tail = 0;  // The bytes from a piece to the end of its shard.
  for (std::size_t i = pieces_.size(); i-- > 0;) {
    const Piece& piece = pieces_[i];
    const bool is_last = i + 1 == pieces_.size() || pieces_[i + 1].shard != piece.shard;
    const bool is_first = i == 0 || pieces_[i - 1].shard != piece.shard;
    tail = (is_last ? 0 : tail) + piece.part.bytes;
    if (best && distance(tail) >= distance(best->bytes)) continue;
    best = Part{is_first ? shards_[piece.shard].from : piece.part.from, tail};
  }
  return best;
}

}  // namespace keelson::placement
