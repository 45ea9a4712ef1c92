// KeyOwner: which bucket, table or queue a key of the store belongs to. The adapters read their own
// keys: core/s3/store/bucket_keys.h, core/dynamodb/store/table_keys.h and
// core/sqs/store/queue_keys.h.
#pragma once

#include "core/base/bytes.h"

namespace keelson {

struct KeyOwner {
  enum class Kind : std::uint8_t { none, bucket, table, queue };

  Kind kind = Kind::none;  // None: catalogues, and what belongs to the groups.
  // A bucket's name, the first 8 octets of a table's id, or those of a queue's content. Valid as
  // long as the key.
  BytesView id = {};
};

KeyOwner owner_of(BytesView key);

// What people know of an object's record or an item's row: the object's key, or the values of the
// item's key, for take_key_value() of core/dynamodb/store/table_keys.h. Empty for all other keys.
BytesView known_part(BytesView key);

// True for the rows that clients read and can write again (core/repair/row_kinds.h).
bool holds_client_data(BytesView key);
// True for those rows, and for older versions of objects. A client would notice their absence.
bool is_read_by_name(BytesView key);
// True for the rows of buckets, tables and FIFO groups, whose readers rely on their order.
bool is_read_in_order(BytesView key);
// False for the rows that the nodes keep for themselves. True for any unknown kind.
bool is_of_clients(BytesView key);

}  // namespace keelson
