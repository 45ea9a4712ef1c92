// Tested by tests/core/node/key_heat_test.cc.
#include "core/node/key_owner.h"

#include "core/dynamodb/store/stream_shard.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/s3/store/bucket_keys.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson {

namespace {

bool is_stream_change(BytesView key) {
  using api::dynamodb::PartitionKeys;
  const Bytes streams =
      PartitionKeys{Bytes(key.substr(0, PartitionKeys::kPrefixBytes))}.streams().from;
  const std::size_t kind_at = streams.size() + sizeof(std::uint64_t);
  return key.starts_with(streams) && key.size() > kind_at &&
         key[kind_at] == api::dynamodb::kChangeRow;
}

}  // namespace

KeyOwner owner_of(BytesView key) {
  if (const BytesView id = api::dynamodb::parse_table_key(key).table_id; !id.empty()) {
    return {KeyOwner::Kind::table, id};
  }
  if (const BytesView bucket = api::s3::parse_bucket_key(key).bucket; !bucket.empty()) {
    return {KeyOwner::Kind::bucket, bucket};
  }
  if (const BytesView content = api::sqs::content_of_key(key); !content.empty()) {
    return {KeyOwner::Kind::queue, content};
  }
  return {};
}

BytesView known_part(BytesView key) {
  const BytesView item = api::dynamodb::parse_table_key(key).item;
  return item.empty() ? api::s3::parse_bucket_key(key).object : item;
}

bool holds_client_data(BytesView key) {
  const KeyOwner owner = owner_of(key);
  if (owner.kind == KeyOwner::Kind::queue) return key.substr(api::sqs::kKindAt).starts_with('b');
  if (owner.kind == KeyOwner::Kind::table && is_stream_change(key)) return true;
  const bool is_chunk =
      owner.kind == KeyOwner::Kind::bucket && api::s3::all_chunks(owner.id).contains(key);
  return is_chunk || !known_part(key).empty();
}

bool is_read_by_name(BytesView key) {
  const KeyOwner owner = owner_of(key);
  if (holds_client_data(key)) return true;
  if (owner.kind != KeyOwner::Kind::bucket) return false;
  // Every write of an object looks for its version "null", whose key ends after the name.
  const kv::KeyRange versions = api::s3::all_version_records(owner.id);
  return versions.contains(key) && key.find('\0', versions.from.size()) != key.size() - 1;
}

bool is_read_in_order(BytesView key) {
  const KeyOwner::Kind kind = owner_of(key).kind;
  if (kind != KeyOwner::Kind::queue) return kind != KeyOwner::Kind::none;
  return key.size() > api::sqs::kKindAt && key[api::sqs::kKindAt] == 'o';
}

}  // namespace keelson
