// Tested by tests/sim/shrink_test.cc.
#include "sim/shrinking/removal.h"

#include <algorithm>
#include <vector>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

// The first parts go first, because the cause of a failure is mostly near it.
bool remove_anywhere(std::size_t size, const CountParts& count, const RemoveFirst& remove_first) {
  CHECK(size > 0);
  bool removed = false;
  for (std::size_t first = 0;; removed = true) {
    std::vector<Parts> candidates;
    for (std::size_t begin = first, all = count(); begin < all; begin += size) {
      candidates.push_back({begin, std::min(begin + size, all)});
    }
    const std::optional<std::size_t> taken = remove_first(candidates);
    if (!taken) return removed;
    CHECK(*taken < candidates.size());
    first = candidates[*taken].begin;
  }
}

}  // namespace

bool remove_parts(const CountParts& count, const RemoveFirst& remove_first, RemoveFrom from) {
  bool removed = false;
  const auto remove = [&](Parts parts) { removed |= remove_first({&parts, 1}).has_value(); };
  for (std::size_t size = count(); size > 0; size = size == 1 ? 0 : (size + 1) / 2) {
    if (from == RemoveFrom::anywhere) {
      removed |= remove_anywhere(size, count, remove_first);
      continue;
    }
    if (from == RemoveFrom::both_ends && size < count()) remove({0, size});
    if (size < count()) remove({count() - size, count()});
  }
  return removed;
}

RemoveFirst one_by_one(std::function<bool(Parts)> remove) {
  return [remove =
              std::move(remove)](std::span<const Parts> candidates) -> std::optional<std::size_t> {
    const auto taken = std::ranges::find_if(candidates, remove);
    if (taken == candidates.end()) return std::nullopt;
    return taken - candidates.begin();
  };
}

}  // namespace keelson::sim
