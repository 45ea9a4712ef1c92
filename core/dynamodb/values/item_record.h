// An item as it is stored: its size first, so that a reader of a value's beginning can tell how
// much it is of a page, then its attributes.
//
//   record = 1 size map                     size: what DynamoDB counts; all counts are varints of
//   map    = count (length name value)…     7 bits an octet, the lowest first
//   value  = type content                   type: AttributeType, one octet
//   content: length octets (string, binary) | Decimal's octets | 0 or 1 (boolean) | nothing (null)
//          | count value… (list) | map | count (length octets)… | count (Decimal's octets)…
#pragma once

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/dynamodb/values/attribute_value.h"

namespace keelson::api::dynamodb {

// Of each item so much comes with a scan: nearly always all. What is longer is fetched by itself,
// so that an answer of the store is never much larger than a page.
inline constexpr std::size_t kScannedOctets = 4096;
// From so much of its beginning a record's size can be told.
inline constexpr std::size_t kSizeOctets = 16;

Bytes encode_item(const Item& item);
// Errors: corrupt.
Result<Item> decode_item(BytesView record);
// REQUIRES: at least kSizeOctets of the record, or all. Errors: corrupt.
Result<std::size_t> size_of_record(BytesView beginning);

}  // namespace keelson::api::dynamodb
