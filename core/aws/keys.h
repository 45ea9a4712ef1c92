// What the keys of S3, DynamoDB and SQS have in common: each begins with two octets that spread
// buckets, tables and queues over the shards (core/kv/spread.h), and numbers in keys sort as they
// should. The keys themselves are in core/s3/store/bucket_keys.h, core/dynamodb/store/table_keys.h
// and core/sqs/store/queue_keys.h, where each kind is written and read.
#pragma once

#include <concepts>
#include <utility>

#include "core/base/check.h"
#include "core/kv/key_range.h"

namespace keelson::api {

inline constexpr std::size_t kSpreadOctets = 2;

// What follows the spread; empty if nothing does.
inline BytesView behind_spread(BytesView key) {
  return key.size() <= kSpreadOctets ? BytesView() : key.substr(kSpreadOctets);
}

// All keys that begin with the prefix.
inline kv::KeyRange beginning_with(Bytes prefix) {
  Bytes end = kv::end_of(prefix);
  return {std::move(prefix), std::move(end)};
}

// Big-endian, so that keys sort as their numbers do.
template <std::unsigned_integral Number>
void append_number(Bytes& key, Number value) {
  for (int shift = 8 * (sizeof value - 1); shift >= 0; shift -= 8) {
    key += static_cast<char>(value >> shift);
  }
}
// REQUIRES: `octets` begins with a whole number.
template <std::unsigned_integral Number>
Number read_number(BytesView octets) {
  KEELSON_CHECK(octets.size() >= sizeof(Number));
  Number value = 0;
  for (const char octet : octets.substr(0, sizeof value)) {
    value = static_cast<Number>(value << 8 | static_cast<unsigned char>(octet));
  }
  return value;
}

}  // namespace keelson::api
