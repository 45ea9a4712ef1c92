#include "core/dynamodb/store/row_pages.h"

#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

class BackwardScanTest : public DynamoDbFixture {
 protected:
  LastRows last(const std::string& from, const std::string& to, std::size_t limit) {
    const kv::KeyRange range{from, to};
    return *on_fiber([&] {
      return scan_last(adapter_.context(), range, limit, SIZE_MAX, Deadline::in(clock_, kLimit));
    });
  }
};

TEST_F(BackwardScanTest, TheMiddleLiesBetween) {
  const Bytes texts[] = {"", "\1", "a", Bytes("a\0", 2), "a\1", "aa", "b", "b\xff", "\xff\xff"};
  for (const Bytes& from : texts) {
    for (const Bytes& to : texts) {
      if (from >= to || to == from + '\0') continue;
      EXPECT_LT(from, middle_of(from, to));
      EXPECT_LT(middle_of(from, to), to);
    }
  }
}

TEST_F(BackwardScanTest, TheLastRowsAreFoundWhereverTheyLie) {
  EXPECT_TRUE(last("a", "b", 4).rows.empty());
  std::vector<Bytes> keys;
  for (int i = 0; i < 300; ++i) {
    keys.push_back("a/2024-01-01T00:00:" + std::to_string(1000 + i) + (i % 7 == 0 ? "\0" : "/x"));
  }
  keys.push_back("a/3");
  for (const Bytes& key : keys) store_.values[key] = {"value", 1};
  store_.values["b"] = {"value", 1};
  for (const std::size_t limit : {1, 3, 16, 1000}) {
    Bytes end = "b";
    std::vector<Bytes> found;
    while (true) {
      const LastRows rows = last("a", end, limit);
      if (rows.rows.empty()) break;
      EXPECT_LE(rows.rows.size(), limit);
      for (auto row = rows.rows.rbegin(); row != rows.rows.rend(); ++row) {
        found.push_back(row->key);
        EXPECT_EQ(row->value.value, "value");
      }
      end = rows.from;
    }
    EXPECT_EQ(found, std::vector<Bytes>(keys.rbegin(), keys.rend())) << limit;
  }
}

}  // namespace
}  // namespace keelson::api::dynamodb
