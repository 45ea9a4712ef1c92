// How a job gets a small write past the rule for full disks (core/kv/frees_space.h).
#pragma once

#include <algorithm>
#include <cstddef>

#include "core/kv/store.h"

namespace keelson::kv {

// A batch that frees space may write up to this much for each key that it removes.
inline constexpr std::size_t kNoteBytesMax = 1024;

// Makes a full disk take a batch that the freeing of space waits for. The batch then removes a key
// before it writes it. That changes no row, and the nodes of every release count it as freeing.
inline void allow_on_full_disk(Batch& batch) {
  auto& mutations = batch.mutations;
  std::size_t removals = 0;
  std::size_t bytes = 0;
  for (const Mutation& mutation : mutations) {
    if (mutation.value) {
      bytes += mutation.value->size();
    } else {
      ++removals;
    }
  }
  const std::size_t needed = std::max<std::size_t>(1, (bytes + kNoteBytesMax - 1) / kNoteBytesMax);
  if (mutations.empty() || removals >= needed) return;
  mutations.insert(mutations.begin(), needed - removals, {mutations.front().key, std::nullopt});
}

}  // namespace keelson::kv
