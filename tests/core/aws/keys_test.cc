// Every kind of key that S3, DynamoDB and SQS write is read back as what it was made from.
#include "core/aws/keys.h"

#include <gtest/gtest.h>

#include "core/dynamodb/store/table_keys.h"
#include "core/s3/store/bucket_keys.h"
#include "core/sqs/store/queue_keys.h"

namespace keelson::api {
namespace {

const Bytes kId(16, 'i');

// What each adapter reads in any key: "bucket object", "table item" and "queue", as far as it is
// there.
std::string read_back(BytesView key) {
  const s3::BucketKey in_bucket = s3::parse_bucket_key(key);
  const dynamodb::TableKey in_table = dynamodb::parse_table_key(key);
  std::string text;
  const auto add = [&text](std::string_view word, BytesView part) {
    if (!part.empty()) text += (text.empty() ? "" : " ") + std::string(word) + Bytes(part);
  };
  add("bucket:", in_bucket.bucket);
  add("object:", in_bucket.object);
  add("table:", in_table.table_id);
  add("item:", in_table.item.empty() ? "" : "yes");
  add("queue:", sqs::content_of_key(key));
  return text;
}

TEST(KeysTest, EveryKindOfKeySaysWhatItBelongsTo) {
  const dynamodb::Index index{.name = "by_s", .id = 7, .key = {"s", ""}};
  const dynamodb::Table table{
      .name = "people", .id = kId, .key = {"p", "s"}, .indexes = {index}, .partitions = 8};
  const dynamodb::Item item{{"p", dynamodb::AttributeValue::string("ann")},
                            {"s", dynamodb::AttributeValue::string("x")}};
  const sqs::Queue queue{.name = "jobs", .id = kId, .content = Bytes(8, 'c')};
  const Bytes place(16, 'p');
  const std::pair<Bytes, std::string> kinds[] = {
      {s3::bucket_entry_key("photos"), ""},
      {s3::bucket_record_key("photos"), "bucket:photos"},
      {s3::object_record_key("photos", "a/cat"), "bucket:photos object:a/cat"},
      {s3::blob_record_key("photos", kId), "bucket:photos"},
      {s3::chunk_key("photos", kId, 7), "bucket:photos"},
      {s3::upload_record_key("photos", "a/cat", kId), "bucket:photos"},
      {s3::completed_record_key("photos", kId), "bucket:photos"},
      {s3::parts_mark_key("photos", kId), "bucket:photos"},
      {s3::part_record_key("photos", kId, 7), "bucket:photos"},
      {dynamodb::table_record_key("people"), ""},
      {dynamodb::left_behind_key(kId), ""},
      {dynamodb::size_key(table), ""},
      {dynamodb::transaction_receipt_key("token"), ""},
      {dynamodb::mark_key(table, 3), "table:iiiiiiii"},
      {dynamodb::receipt_key(table, 3, "token"), "table:iiiiiiii"},
      {dynamodb::RowSpace{table}.row_key(item), "table:iiiiiiii item:yes"},
      {dynamodb::RowSpace{table, &index}.row_key(item), "table:iiiiiiii"},
      {sqs::queue_record_key("jobs"), ""},
      {sqs::left_behind_key(queue), ""},
      {sqs::move_task_key(kId), ""},
      {sqs::mark_key(queue), "queue:cccccccc"},
      {sqs::message_key(queue, place), "queue:cccccccc"},
      {sqs::due_key(queue, kv::Timestamp(5), place), "queue:cccccccc"},
      {sqs::changed_visibility_key(queue, place), "queue:cccccccc"},
      {sqs::latest_receive_key(queue, place), "queue:cccccccc"},
      {sqs::ordered_key(queue, place), "queue:cccccccc"},
      {sqs::deduplication_key(queue, "g", "1"), "queue:cccccccc"},
      {sqs::attempt_key(queue, "1"), "queue:cccccccc"},
      {Bytes(), ""},
      {Bytes("\1\2s3/"), ""},
      {Bytes("\1\2d/"), ""},
      {Bytes("\1\2q/"), ""},
  };
  for (const auto& [key, what] : kinds) EXPECT_EQ(read_back(key), what) << key;
}

TEST(KeysTest, NamesAndNumbersComeBack) {
  EXPECT_EQ(s3::bucket_of_entry(s3::bucket_entry_key("photos")), "photos");
  EXPECT_EQ(s3::blob_of_record(s3::blob_record_key("photos", kId)), kId);
  EXPECT_EQ(s3::part_number_of(s3::part_record_key("photos", kId, 10'000)), 10'000);
  const auto upload = s3::upload_of_record("photos", s3::upload_record_key("photos", "a/cat", kId));
  ASSERT_TRUE(upload);
  EXPECT_EQ(upload->object, "a/cat");
  EXPECT_EQ(upload->id, kId);
  EXPECT_EQ(dynamodb::name_of_table_record(dynamodb::table_record_key("people")), "people");
  EXPECT_EQ(sqs::name_of_queue_record(sqs::queue_record_key("jobs")), "jobs");
}

TEST(KeysTest, TheValuesOfAnItemsKeyComeBack) {
  using dynamodb::AttributeValue;
  const AttributeValue values[] = {
      AttributeValue::string(""),
      AttributeValue::string("ann"),
      AttributeValue::string(Bytes("\0\1\0\xff\0", 5)),
      AttributeValue{dynamodb::AttributeType::binary, Bytes("\xff\0", 2)},
      AttributeValue::number(*dynamodb::Decimal::parse("-12.5")),
      AttributeValue::number(*dynamodb::Decimal::parse("0")),
  };
  Bytes key;
  for (const AttributeValue& value : values) append_key_value(key, value);
  BytesView rest = key;
  for (const AttributeValue& value : values) {
    const auto found = take_key_value(rest, value.type);
    ASSERT_TRUE(found) << describe(value);
    EXPECT_EQ(*found, value) << describe(*found);
  }
  EXPECT_TRUE(rest.empty());
  for (const Bytes& broken : {Bytes(), Bytes("ann"), Bytes("a\0", 2), Bytes("a\0b", 3)}) {
    BytesView its_rest = broken;
    EXPECT_FALSE(take_key_value(its_rest, dynamodb::AttributeType::string)) << broken;
  }
}

TEST(KeysTest, NumbersSortAsTheyShould) {
  Bytes before;
  append_number<std::uint32_t>(before, 255);
  Bytes after;
  append_number<std::uint32_t>(after, 256);
  EXPECT_LT(before, after);
  EXPECT_EQ(read_number<std::uint32_t>(after), 256);
  EXPECT_EQ(after, Bytes("\0\0\1\0", 4));
}

}  // namespace
}  // namespace keelson::api
