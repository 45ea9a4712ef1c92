// One record of a stream: its sequence number, its stored form and its JSON.
//
//   record = event is_expiry size keys old new      event, is_expiry: one octet each; size: u32
//   keys, old, new = length (u32) item              item_record.h; length 0 means no image
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/dynamodb/store/table.h"

namespace keelson::api::dynamodb {

struct SequenceNumber {
  std::uint64_t version = 0;   // The version of the write in the store.
  std::uint32_t position = 0;  // The last two digits are the action's position in its transaction.

  auto operator<=>(const SequenceNumber&) const = default;

  // Returns 25 digits: "1", the version (20) and the position (4).
  std::string to_string() const;
  static std::optional<SequenceNumber> parse(std::string_view text);
};

struct EncodedChange {
  Bytes record;
  std::uint32_t size = 0;  // SizeBytes: the keys and the images.
};

// An empty item does not exist. REQUIRES: before != after.
EncodedChange encode_change(Stream::View view, const Item& key, const Item& before,
                            const Item& after, bool is_expiry);

struct StreamRecord {
  SequenceNumber number;
  Bytes id;
  Bytes record = {};  // The result of encode_change().
};

// Appends the JSON object that GetRecords returns. Errors: corrupt.
Result<void> append_json(std::string& out, const StreamRecord& record, Stream::View view,
                         std::string_view region);

}  // namespace keelson::api::dynamodb
