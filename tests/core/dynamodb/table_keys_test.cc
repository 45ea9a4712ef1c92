#include "core/dynamodb/store/table_keys.h"

#include <gtest/gtest.h>

#include <algorithm>

namespace keelson::api::dynamodb {
namespace {

Table make_table() {
  Table table;
  table.name = "abc";
  table.id = "0123456789abcdef";
  table.partitions = kPartitions;
  table.key = {"p", "s"};
  return table;
}

Bytes encoded(const AttributeValue& value) {
  Bytes key;
  append_key_value(key, value);
  return key;
}

TEST(TableKeys, StringsSortAsTheirOctetsDo) {
  const std::vector<Bytes> texts = {Bytes(1, '\0'),  Bytes("\0\0", 2), Bytes("\0a", 2), "\1", "a",
                                    Bytes("a\0", 2), Bytes("a\0b", 3), "a\1",           "ab", "b",
                                    "\xff"};
  std::vector<Bytes> keys;
  for (const Bytes& text : texts) keys.push_back(encoded(AttributeValue::string(text)));
  EXPECT_TRUE(std::is_sorted(keys.begin(), keys.end()));
  for (const Bytes& key : keys) {
    const auto begins = [&](const Bytes& other) { return other.starts_with(key); };
    EXPECT_EQ(std::count_if(keys.begin(), keys.end(), begins), 1);
  }
}

TEST(TableKeys, EveryPlaceIsInOnePartition) {
  const Table table = make_table();
  const RowSpace items{table};
  std::vector<int> counts(kPartitions);
  for (int i = 0; i < 800; ++i) {
    const Item item{{"p", AttributeValue::string("key" + std::to_string(i))},
                    {"s", AttributeValue::string("x")}};
    const std::uint32_t place = items.place_of(item.at("p"));
    const std::uint32_t partition = items.partition_of(place);
    ++counts.at(partition);
    const Bytes key = items.row_key(item);
    EXPECT_TRUE(items.rows(partition).contains(key));
    EXPECT_TRUE(items.rows(partition, place, place).contains(key));
    if (place < UINT32_MAX) {
      EXPECT_FALSE(items.rows(partition, place + 1, UINT32_MAX).contains(key));
    }
    EXPECT_TRUE(partition_range(table.id, partition, kPartitions).contains(key));
  }
  for (const int count : counts) EXPECT_GT(count, 50);
}

}  // namespace
}  // namespace keelson::api::dynamodb
