// Table: what CreateTable and its successors have made of one table, and how items become keys of
// it. Its record in the store is JSON with the names that requests have.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/bytes.h"
#include "core/dynamodb/values/attribute_value.h"
#include "core/dynamodb/values/refusal.h"

namespace keelson::api::dynamodb {

struct KeySchema {
  std::string partition;
  std::string sort = {};  // Empty: there is none.

  std::vector<std::string> names() const;
  bool has(std::string_view name) const {
    return name == partition || (name == sort && !sort.empty());
  }
};

struct Throughput {
  std::int64_t read_units = 0;
  std::int64_t write_units = 0;
};

// The read and write units that a request names. It may name only one of them.
struct NamedUnits {
  std::optional<std::int64_t> read = {};
  std::optional<std::int64_t> write = {};
};

// Settings that limit nothing here. Clients find them again in the table's description.
struct CapacitySettings {
  NamedUnits on_demand = {};  // OnDemandThroughput
  NamedUnits warm = {};       // WarmThroughput
};

// SSESpecification. It encrypts nothing, so core/aws/encryption.h decides what is confirmed of it.
struct Encryption {
  std::string type = {};  // "KMS", "AES256". Empty: it was not asked for.
  std::string key = {};
};

struct Index {
  enum class Projection { all, keys_only, include };

  std::string name;
  std::uint32_t id = 0;  // Never given to another index of the same table.
  bool is_global = false;
  KeySchema key = {};
  Projection projection = Projection::all;
  std::vector<std::string> included = {};  // For Projection::include.
  Throughput throughput = {};
  CapacitySettings capacity = {};
  // Items from before it was added still have to be entered: nobody may read it.
  bool is_backfilling = false;
};

// A table's change stream (core/dynamodb/store/stream_catalogue.h).
struct Stream {
  enum class View { keys_only, new_image, old_image, new_and_old_images };

  View view = View::keys_only;
  std::int64_t created_ms = 0;  // Gives the label. It differs for each stream of a table.
  std::uint64_t begin = 0;      // Every record has a later version.
  bool is_enabled = true;
};

inline constexpr std::string_view kStreamViews[] = {"KEYS_ONLY", "NEW_IMAGE", "OLD_IMAGE",
                                                    "NEW_AND_OLD_IMAGES"};
inline std::string_view name_of(Stream::View view) {
  return kStreamViews[static_cast<std::size_t>(view)];
}
inline bool has_old_image(Stream::View view) {
  return view == Stream::View::old_image || view == Stream::View::new_and_old_images;
}
inline bool has_new_image(Stream::View view) {
  return view == Stream::View::new_image || view == Stream::View::new_and_old_images;
}

struct Table {
  std::string name;
  Bytes id;  // 16 octets that no other table has, not even one of the same name.
  std::int64_t created_ms = 0;
  std::map<std::string, AttributeType> attributes = {};  // Of all keys.
  KeySchema key = {};
  std::vector<Index> indexes = {};  // Local ones first.
  std::uint32_t next_index_id = 1;
  std::uint32_t partitions = 0;  // core/dynamodb/store/table_keys.h

  bool is_on_demand = false;
  Throughput throughput = {};
  CapacitySettings capacity = {};
  Encryption encryption = {};
  bool is_protected = false;
  std::string table_class = {};    // Empty: it was never named.
  std::string ttl_attribute = {};  // Empty: items do not expire.
  std::map<std::string, std::string> tags = {};
  std::optional<Stream> stream = {};  // The latest one, which may be disabled.

  // Of its record in the store, and of its marks: any change of the table gives another one.
  std::uint64_t version = 0;

  const Index* find_index(std::string_view index_name) const;
  bool is_backfilling() const;
  bool has_stream() const { return stream && stream->is_enabled; }

  Bytes encode() const;
  static Result<Table> decode(BytesView record, std::uint64_t version);
};

// The table's name, from itself or an ARN. Errors: ValidationException.
Outcome<std::string> parse_table_name(std::string_view text);

// Whether the value may be that of a key attribute. Errors: ValidationException in the words for an
// item's own key (`index` is empty), or for that of an index.
Outcome<void> check_key_value(const Table& table, std::string_view attribute,
                              const AttributeValue& value, std::string_view index = {});

// The key of an item that has one. Errors: ValidationException.
Outcome<Item> key_of_item(const Table& table, const Item& item);
// That a request's key has the attributes of the table's and no others. Errors: as above.
Outcome<void> check_key(const Table& table, const Item& key);

}  // namespace keelson::api::dynamodb
