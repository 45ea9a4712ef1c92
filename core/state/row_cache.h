// RowCache remembers what the database said about recently read keys. Without it, each GET would
// look up the same bucket record in SQLite. Only the state store uses this file.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "core/kv/store.h"

namespace keelson::kv {

// The caller looks among the unsaved rows first, and calls forget() for each row it adds there.
class RowCache {
 public:
  static constexpr std::size_t kValueBytesMax = 4096;

  struct Row {
    std::optional<std::uint64_t> version;  // Is empty if the key is absent.
    std::optional<BytesView> value = {};   // Is empty if it was not read, or is too large to keep.
  };

  explicit RowCache(std::size_t bytes_limit) : bytes_limit_(bytes_limit) {}

  // Returns nothing if the key is not known. The value is valid until the cache changes.
  std::optional<Row> find(std::uint64_t store, BytesView key) const;
  // A full cache is emptied first. Rows that are read often come back at once.
  void remember(std::uint64_t store, BytesView key, const Row& row);
  void forget(std::uint64_t store, BytesView key);

  // Counts keys and values, and an allowance for each row.
  std::size_t bytes() const { return bytes_; }

 private:
  struct Entry {
    std::uint64_t store;
    std::optional<std::uint64_t> version;
    std::uint32_t key_size;
    bool has_value;
    Bytes key_and_value;  // Is one allocation, so that a hit reads few cache lines.
  };

  const std::size_t bytes_limit_;
  std::size_t bytes_ = 0;
  // The key is a hash. Of two rows with one hash, the map keeps the newer.
  boost::unordered_flat_map<std::uint64_t, Entry> entries_;
};

}  // namespace keelson::kv
