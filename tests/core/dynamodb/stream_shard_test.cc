#include "core/dynamodb/store/stream_shard.h"

#include <functional>

#include "core/kv/frees_space.h"
#include "tests/core/dynamodb/dynamodb_fixture.h"

namespace keelson::api::dynamodb {
namespace {

// A store whose scans can be watched and refused.
class ScannedStore : public FakeStore {
 public:
  Result<kv::ScanReply> scan(kv::ScanRequest request, Deadline deadline) override {
    if (is_locked({request.from, request.to})) return Error{ErrorCode::unavailable, "locked"};
    return FakeStore::scan(std::move(request), deadline);
  }
  std::function<bool(const kv::KeyRange&)> is_locked = [](const kv::KeyRange&) { return false; };
};

class StreamShardTest : public testing::Test {
 protected:
  StreamShardTest() { commit({shard_.creation()}, 1); }

  // Returns the rows of a change whose batch is made at that time.
  std::vector<kv::Mutation> change(const std::string& name, std::uint64_t time) {
    const std::uint64_t now = std::exchange(store_.version, time);
    std::vector<kv::Mutation> rows;
    shard_.append_change(new_change_id(tables_), 0, {name, 1}, rows);
    store_.version = now;
    return rows;
  }
  void commit(const std::vector<kv::Mutation>& rows, std::uint64_t version) {
    for (const kv::Mutation& row : rows) store_.values[row.key] = {*row.value, version};
  }
  std::string number_and_read() {
    EXPECT_TRUE(shard_.number_changes(Deadline::never()));
    std::string names;
    const auto page = shard_.read(std::nullopt, 10'000, Deadline::never());
    for (const StreamRecord& record : page->records) names += record.record;
    return names;
  }

  ManualClock clock_;
  StackPool stacks_;
  Scheduler scheduler_{clock_, stacks_};
  CountingChance chance_;
  ScannedStore store_;
  TableStore tables_{scheduler_, store_, chance_};
  StreamShard shard_{
      tables_, {.name = "abc", .id = Bytes(16, 'i'), .partitions = 1, .stream = Stream()}, 0};
};

TEST_F(StreamShardTest, AChangeAfterTheReadersTimeWaitsForThoseBeyondTheScan) {
  store_.version = 20;
  commit(change("a", 12), 15);
  commit(change("c", 10), 40);
  commit(change("b", 25), 30);
  EXPECT_EQ(number_and_read(), "abc");
}

TEST_F(StreamShardTest, AReaderWhoseClockIsBehindTakesTheLeadersTime) {
  store_.version = 5;
  commit(change("a", 10), 15);
  store_.before_get = [&] { store_.version = std::max<std::uint64_t>(store_.version, 15); };
  EXPECT_EQ(number_and_read(), "a");
}

TEST_F(StreamShardTest, TwoTransactionsWithOneVersionGetDifferentNumbers) {
  store_.version = 20;
  commit(change("a", 10), 15);
  commit(change("b", 11), 15);
  EXPECT_EQ(number_and_read(), "ab");
}

TEST_F(StreamShardTest, ABacklogOfSeveralScansKeepsItsOrder) {
  store_.version = 100'000;
  std::string expected;
  for (std::uint64_t i = 0; i < 4000; ++i) {
    const std::string name = std::to_string(i) + " ";
    // The first 1,500 were all made before any of them was committed, in the opposite order.
    commit(change(name, i < 1500 ? 2000 - i : 5000 + i - i % 7), 5000 + i);
    expected += name;
  }
  EXPECT_EQ(number_and_read(), expected);
}

TEST_F(StreamShardTest, TransactionsThatBeginLaterDoNotHoldUpAReader) {
  store_.version = 20;
  commit(change("a", 10), 15);
  // During every scan, one more transaction is made and prepared.
  store_.is_locked = [&](const kv::KeyRange& range) {
    return range.contains(change("x", ++store_.version).back().key);
  };
  EXPECT_EQ(number_and_read(), "a");
}

TEST_F(StreamShardTest, ASlowReaderDoesNotUndoTheWorkOfOthers) {
  store_.version = 20;
  commit(change("a", 10), 15);
  bool is_overtaken = false;
  store_.before_execute = [&] {
    if (std::exchange(is_overtaken, true)) return;
    commit(change("b", 16), 17);
    EXPECT_EQ(number_and_read(), "ab");
    EXPECT_TRUE(shard_.trim(kv::Timestamp(16), Deadline::never()));
  };
  EXPECT_TRUE(shard_.number_changes(Deadline::never()));
  ASSERT_EQ(shard_.read_bounds(Deadline::never())->last.version, 17u);
  EXPECT_EQ(number_and_read(), "b");
}

TEST_F(StreamShardTest, AFullDiskAcceptsNumberingAndTrimming) {
  store_.version = 20;
  store_.refuses = [](const kv::Batch& batch) { return !kv::frees_space(batch); };
  commit(change("a", 10), 15);
  EXPECT_EQ(number_and_read(), "a");
  EXPECT_TRUE(shard_.trim(kv::Timestamp(16), Deadline::never()));
  EXPECT_EQ(store_.values.size(), 1u);
}

}  // namespace
}  // namespace keelson::api::dynamodb
