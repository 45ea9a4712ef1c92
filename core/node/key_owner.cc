// Tested by tests/core/node/key_heat_test.cc.
#include "core/node/key_owner.h"

#include <algorithm>

#include "core/aws/keys.h"
#include "core/dynamodb/store/table_keys.h"
#include "core/kv/rows.h"
#include "core/repair/row_kinds.h"
#include "core/s3/store/bucket_keys.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson {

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
  return kind_of_row(key).kind.gets_lost_value;
}

bool is_read_by_name(BytesView key) {
  const KeyOwner owner = owner_of(key);
  return holds_client_data(key) || (owner.kind == KeyOwner::Kind::bucket &&
                                    api::s3::all_version_records(owner.id).contains(key));
}

bool is_read_in_order(BytesView key) {
  const KeyOwner::Kind kind = owner_of(key).kind;
  if (kind != KeyOwner::Kind::queue) return kind != KeyOwner::Kind::none;
  return key.size() > api::sqs::kKindAt && key[api::sqs::kKindAt] == 'o';
}

bool is_of_clients(BytesView key) {
  // A chunk is not among these, because its object's record may lie in a group that lives on.
  static constexpr BytesView kOwnRows[] = {"s3/clock-",      "s3/time",  "s3/all-nodes-new",
                                           "s3/expiry/",     "s3/blob/", "s3/events-in-use",
                                           "dynamodb/size/", "date/"};
  const auto begins_key = [key](BytesView kind) {
    return api::behind_spread(key).starts_with(kind);
  };
  return kv::is_user_key(key) && std::ranges::none_of(kOwnRows, begins_key);
}

}  // namespace keelson
