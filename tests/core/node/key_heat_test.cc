// Counting what is asked of the store: whose keys are whose, what is kept, and what is forgotten.
#include "core/node/key_heat.h"

#include <gtest/gtest.h>

#include <string>

#include "core/dynamodb/store/table_keys.h"
#include "core/s3/store/bucket_keys.h"
#include "core/sqs/store/queue_keys.h"
#include "tests/core/http/fakes.h"
#include "tests/core/runtime/manual_clock.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

class KeyHeatTest : public testing::Test {
 protected:
  KeyHeatTest() { clock_.advance_to(Instant{1'700'000'000'000'000'000}); }

  void write(const Bytes& key, std::size_t size) {
    kv::Batch batch;
    batch.mutations.push_back({key, Bytes(size, 'x')});
    EXPECT_TRUE(heat_.execute(std::move(batch), Deadline::never()).has_value());
  }
  void read(const Bytes& key, int times = 1) {
    for (int i = 0; i < times; ++i) EXPECT_TRUE(heat_.get({key}, Deadline::never()).has_value());
  }
  void pass(Duration span) { clock_.advance_to(clock_.now() + span); }
  // Of a bucket, `ago` minutes ago.
  Heat heat_of(const std::string& bucket, std::int64_t ago = 0) {
    for (const auto& [number, owner] : heat_.owners()) {
      if (owner.id == bucket) return owner.in_minute(clock_.wall_ms() / 60'000 - ago);
    }
    return {};
  }

  ManualClock clock_;
  api::FakeStore store_;
  KeyHeat heat_{clock_, store_};
};

TEST(KeyOwner, IsToldByTheKeysOfAllThree) {
  using Kind = KeyOwner::Kind;
  const Bytes id(16, 'i');
  const api::dynamodb::Table table{.name = "people", .id = id, .partitions = 8};
  const api::sqs::Queue queue{.name = "jobs", .id = id, .content = Bytes(8, 'c')};
  const std::tuple<Bytes, Kind, std::string> kKeys[] = {
      {api::s3::object_record_key("photos", "a/cat"), Kind::bucket, "photos"},
      {api::s3::bucket_record_key("photos"), Kind::bucket, "photos"},
      {api::s3::chunk_key("photos", id, 7), Kind::bucket, "photos"},
      {api::s3::bucket_entry_key("photos"), Kind::none, ""},
      {api::dynamodb::mark_key(table, 3), Kind::table, "iiiiiiii"},
      {api::dynamodb::table_record_key("people"), Kind::none, ""},
      {api::sqs::mark_key(queue), Kind::queue, "cccccccc"},
      {api::sqs::queue_record_key("jobs"), Kind::none, ""},
      {Bytes(), Kind::none, ""},
      {Bytes("\1\2s3/"), Kind::none, ""}};
  for (const auto& [key, kind, its_id] : kKeys) {
    EXPECT_EQ(owner_of(key).kind, kind) << key;
    EXPECT_EQ(owner_of(key).id, its_id) << key;
  }
  EXPECT_EQ(known_part(api::s3::object_record_key("photos", "a/cat")), "a/cat");
  EXPECT_EQ(known_part(api::s3::chunk_key("photos", id, 7)), "");
  EXPECT_EQ(known_part(api::dynamodb::mark_key(table, 3)), "");
  EXPECT_EQ(known_part(api::sqs::mark_key(queue)), "");
}

TEST_F(KeyHeatTest, ReadsWritesAndBytesAreCountedByTheMinute) {
  const Bytes cat = api::s3::object_record_key("photos", "cat");
  write(cat, 100);
  read(cat, 2);
  EXPECT_EQ(heat_of("photos"), (Heat{.reads = 2, .writes = 1, .bytes = 300}));
  pass(1min);
  const auto scanned = heat_.scan({.from = cat, .to = {}, .rows_limit = 5}, Deadline::never());
  EXPECT_EQ(scanned->rows.size(), 1u);
  EXPECT_EQ(heat_of("photos"), (Heat{.reads = 1, .writes = 0, .bytes = 100}));
  EXPECT_EQ(heat_of("photos", 1), (Heat{.reads = 2, .writes = 1, .bytes = 300}));
}

TEST_F(KeyHeatTest, AnHourIsKept) {
  write(api::s3::object_record_key("photos", "cat"), 1);
  pass(59min);
  EXPECT_EQ(heat_of("photos", 59).writes, 1u);
  write(api::s3::object_record_key("photos", "cat"), 1);
  EXPECT_EQ(heat_of("photos", 59).writes, 1u);
  pass(1min);
  write(api::s3::object_record_key("photos", "cat"), 1);
  EXPECT_EQ(heat_of("photos", 60).writes, 0u);
  EXPECT_EQ(heat_of("photos", 1).writes, 1u);
  clock_.advance_to(clock_.now() - 3h);  // Somebody sets the clock.
  write(api::s3::object_record_key("photos", "cat"), 1);
  EXPECT_EQ(heat_of("photos").writes, 1u);
  EXPECT_EQ(heat_of("photos", 1).writes, 0u);
}

TEST_F(KeyHeatTest, OfTooManyTheColdAreForgotten) {
  for (int i = 0; i < 2000; ++i) {
    read(api::s3::bucket_record_key("hot"), 2);
    read(api::s3::bucket_record_key("cold-" + std::to_string(i)));
    ASSERT_LE(heat_.owners().size(), KeyHeat::kOwnersMax);
  }
  EXPECT_EQ(heat_of("hot").reads, 4000u);
}

TEST_F(KeyHeatTest, TheKeyThatIsAskedForMostIsKnown) {
  const Bytes hot = api::s3::object_record_key("photos", "everybody's");
  for (int i = 0; i < 20'000; ++i) {
    read(hot);
    read(api::s3::object_record_key("photos", std::to_string(i)));
  }
  auto keys = heat_.hot_keys();
  EXPECT_EQ(keys.size(), KeyHeat::kKeysMax);
  EXPECT_GT(keys[hot], 18'000u);
  EXPECT_LT(keys[hot], 22'000u);
  pass(40min);
  read(api::s3::object_record_key("photos", "late"), 100);
  keys = heat_.hot_keys();
  EXPECT_GT(keys[hot], 18'000u);
  pass(40min);
  EXPECT_FALSE(heat_.hot_keys().contains(hot));
}

TEST(SpaceSaving, CountsTooHighAtMostAndSaysByHowMuch) {
  SpaceSaving keys(2);
  for (const char* const key : {"a", "a", "a", "b", "c", "c"}) keys.add(key);
  ASSERT_EQ(keys.counters().size(), 2u);
  EXPECT_EQ(keys.counters()[0].key, "a");
  EXPECT_EQ(keys.counters()[0].count, 3u);
  EXPECT_EQ(keys.counters()[1].key, "c");
  EXPECT_EQ(keys.counters()[1].count, 3u);  // It came twice.
  EXPECT_EQ(keys.counters()[1].error, 1u);
}

}  // namespace
}  // namespace keelson
