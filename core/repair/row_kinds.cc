// Tested by tests/core/node/doubtful_rows_test.cc and the storm's part lost_logs.
#include "core/repair/row_kinds.h"

#include <algorithm>

#include "core/aws/keys.h"
#include "core/dynamodb/store/table.h"
#include "core/sqs/store/queue_policy.h"

namespace keelson {

namespace {

std::optional<Bytes> table_without_settings(BytesView value) {
  const auto old = api::dynamodb::Table::decode(value, 0);
  if (!old) return std::nullopt;
  api::dynamodb::Table table{old->name, old->id,      old->created_ms,    old->attributes,
                             old->key,  old->indexes, old->next_index_id, old->partitions};
  table.is_on_demand = true;
  table.stream = old->stream;
  table.is_protected = old->is_protected;  // A loss must not lift a protection.
  for (api::dynamodb::Index& index : table.indexes) {
    index.throughput = {};
    index.capacity = {};
  }
  return table.encode();
}

// The usual retention might remove messages that the lost setting had kept.
std::optional<Bytes> queue_without_settings(BytesView value) {
  auto queue = api::sqs::Queue::decode(value, 0);
  if (!queue) return std::nullopt;
  const std::string denials = api::sqs::denials_of(*queue);  // A loss must not lift a protection.
  queue->attributes = {{"MessageRetentionPeriod", "1209600"}};
  if (!denials.empty()) queue->attributes["Policy"] = denials;
  queue->tags.clear();
  return queue->encode();
}

// For a row whose value never changes, and which only leads to other rows.
std::optional<Bytes> whole_row(BytesView value) {
  return Bytes(value);
}

constexpr bool kLostValue = true;

// The first pattern that fits counts.
constexpr RowKind kRowKinds[] = {
    {"s3/object/*/", "object {0}/{1}", kLostValue},
    {"s3/chunk/", "bytes of an object in bucket {0}", kLostValue},
    {"s3/version/*/", "a version of object {0}/{1}"},
    {"s3/place/*/", "a version of object {0}/{1}"},
    {"s3/upload/*/", "an upload of object {0}/{1}"},
    {"s3/part/", "a part of an upload in bucket {0}"},
    // Without the policy, a request that it has denied might be allowed.
    {"s3/bucket/*/policy", "the policy of bucket {0}", kLostValue},
    {"s3/bucket/", "the settings of bucket {0}"},
    {"s3/versioning/", "the settings of bucket {0}"},
    {"s3/lifecycle/", "the lifecycle rules of bucket {0}"},
    {"s3/event/", "an event of bucket {0}"},
    {"s3/buckets/", "the listing of bucket {1}"},
    {"s3/*/", "internal rows of bucket {0}"},
    {"dynamodb/table/", "the settings of table {1}", !kLostValue, table_without_settings},
    {"d/????????d", "the settings of table {0}", !kLostValue, table_without_settings},
    {"d/????????m", "internal rows of table {0}", !kLostValue, whole_row},
    {"d/????????i", "item {0}: {1}", kLostValue},
    {"d/????????x", "an index entry of table {0}", kLostValue},
    {"d/????????z????????c", "a stream record of table {0} (row {1})", kLostValue},
    {"d/????????z????????o", "internal rows of table {0}", !kLostValue, whole_row},
    {"d/", "internal rows of table {0}"},
    {"sqs/queue/", "the settings of queue {1}", !kLostValue, queue_without_settings},
    {"q/????????c", "the settings of queue {0}", !kLostValue, queue_without_settings},
    {"q/????????m", "internal rows of queue {0}", !kLostValue, whole_row},
    {"q/????????b", "a message of queue {0} (row {1})", kLostValue},
    {"q/", "internal rows of queue {0}"},
    {"sns/topic/", "topic {1}"},
    {"access/user/", "user {1}"},
    {"access/key/", "access key {1}"},
};
constexpr RowKind kOtherRows{"", "internal rows"};

// Returns what follows the pattern, if the text begins with it.
std::optional<BytesView> after_pattern(std::string_view pattern, BytesView text) {
  for (const char wanted : pattern) {
    if (text.empty() || (wanted != '*' && wanted != '?' && wanted != text.front())) {
      return std::nullopt;
    }
    text.remove_prefix(wanted == '*' ? std::min(text.find('/'), text.size()) : 1);
  }
  return text;
}

}  // namespace

KindOfKey kind_of_row(BytesView key) {
  for (const RowKind& kind : kRowKinds) {
    if (const auto rest = after_pattern(kind.pattern, api::behind_spread(key)))
      return {kind, *rest};
  }
  return {kOtherRows, {}};
}

std::optional<Bytes> remains_of_row(BytesView key, BytesView value) {
  const RowKind& kind = kind_of_row(key).kind;
  return kind.remains == nullptr ? std::nullopt : kind.remains(value);
}

}  // namespace keelson
