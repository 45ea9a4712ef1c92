// Tested by tests/core/state/row_cache_test.cc and state_rows_test.cc.
#include "core/state/row_cache.h"

#include <utility>

#include "core/base/check.h"

namespace keelson::kv {

namespace {

// An entry takes about this much of the map, whose slots are half used.
constexpr std::size_t kCacheEntryBytes = 160;

}  // namespace

std::optional<RowCache::Row> RowCache::find(std::uint64_t store, BytesView key) const {
  const auto found = entries_.find(hash64(key, store));
  if (found == entries_.end()) return std::nullopt;
  const Entry& entry = found->second;
  const BytesView both = entry.key_and_value;
  if (entry.store != store || both.substr(0, entry.key_size) != key) return std::nullopt;
  if (!entry.has_value) return Row{.version = entry.version};
  return Row{.version = entry.version, .value = both.substr(entry.key_size)};
}

void RowCache::remember(std::uint64_t store, BytesView key, const Row& row) {
  CHECK(row.version || !row.value);
  forget(store, key);
  const bool has_value = row.value && row.value->size() <= kValueBytesMax;
  const BytesView value = has_value ? *row.value : BytesView();
  const std::size_t size = key.size() + value.size();
  if (size + kCacheEntryBytes > bytes_limit_) return;
  if (bytes_ + size + kCacheEntryBytes > bytes_limit_) {
    entries_.clear();
    bytes_ = 0;
  }
  Entry entry{.store = store,
              .version = row.version,
              .key_size = static_cast<std::uint32_t>(key.size()),
              .has_value = has_value,
              .key_and_value = {}};
  entry.key_and_value.reserve(size);
  entry.key_and_value.append(key).append(value);
  entries_.emplace(hash64(key, store), std::move(entry));
  bytes_ += size + kCacheEntryBytes;
}

void RowCache::forget(std::uint64_t store, BytesView key) {
  const auto found = entries_.find(hash64(key, store));
  if (found == entries_.end()) return;
  const std::size_t size = found->second.key_and_value.size() + kCacheEntryBytes;
  CHECK(size <= bytes_);
  bytes_ -= size;
  entries_.erase(found);
}

}  // namespace keelson::kv
