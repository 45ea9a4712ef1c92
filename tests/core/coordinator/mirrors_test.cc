// A bucket whose objects lie in another group than its record.
#include <gtest/gtest.h>

#include "core/s3/store/bucket_keys.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;
using Kind = kv::Condition::Kind;

class MirrorsTest : public testing::Test {
 protected:
  MirrorsTest() : nodes_(3, 3) {
    for (std::uint64_t group = 0; group < 3; ++group) nodes_.elect(GroupId(group));
    nodes_.run_for(2s);
    home_ = coordinator().group_of(bucket_);
    change(kv::SplitShard{object_});
    change(kv::MoveShard{object_, GroupId((home_.value + 1) % 3)});
  }

  kv::Coordinator& coordinator() { return nodes_.cluster().node(1)->coordinator(); }
  Deadline soon(std::size_t number = 1) {
    return Deadline::in(nodes_.cluster().machine(number).clock(), 5s);
  }
  void change(const kv::ShardChange& change) {
    ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
      kv::ShardDirectory& shards = node.coordinator().shard_directory();
      return shards.change(change, shards.map().version(), soon());
    }));
    nodes_.run_for(3s);
  }
  kv::BatchOutcome execute(std::size_t number, kv::Batch batch) {
    batch.token = "token " + std::to_string(++tokens_);
    auto outcome = nodes_.on(
        number, [&](Node& node) { return node.coordinator().execute(batch, soon(number)); });
    nodes_.run_for(100ms);  // Mirrors are added in the background.
    CHECK(outcome.has_value());
    return *std::move(outcome);
  }
  std::uint64_t set_bucket(const std::optional<Bytes>& value) {
    return execute(2, {.mutations = {{bucket_, value}}}).version;
  }
  kv::BatchOutcome put_if(const kv::Condition& condition) {
    return execute(1, {.conditions = {condition}, .mutations = {{object_, "body"}}});
  }
  std::optional<Bytes> read_bucket() {
    const auto values = nodes_.on(1, [&](Node& node) {
      return node.coordinator().get({bucket_, object_}, soon());
    });
    nodes_.run_for(100ms);
    CHECK(values.has_value());
    const auto& row = values->front();
    return row ? std::optional(row->value) : std::nullopt;
  }
  std::uint64_t count(const std::string& mark) {
    const auto& counts = nodes_.cluster().machine(1).marks().counts();
    return counts.contains(mark) ? counts.at(mark) : 0;
  }

  const Bytes bucket_ = api::s3::bucket_record_key("split");
  const Bytes object_ = api::s3::object_record_key("split", "key");
  WorldOfNodes nodes_;
  GroupId home_;
  int tokens_ = 0;
};

TEST_F(MirrorsTest, OnlyTheFirstPutAndGetAskBothGroups) {
  const std::uint64_t version = set_bucket("settings");
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(put_if({bucket_, Kind::version_is, version}).applied);
    EXPECT_TRUE(put_if({bucket_, Kind::exists}).applied);
    EXPECT_EQ(read_bucket(), "settings");
  }
  EXPECT_EQ(count("kv: a mirror decided a condition"), 5U);
  EXPECT_EQ(count("kv: a mirror was read"), 3U);
}

TEST_F(MirrorsTest, AChangeOnAnotherNodeBindsTheNextRequest) {
  const std::uint64_t version = set_bucket("old");
  ASSERT_TRUE(put_if({bucket_, Kind::version_is, version}).applied);
  set_bucket("new");
  EXPECT_EQ(read_bucket(), "new");
  EXPECT_FALSE(put_if({bucket_, Kind::version_is, version}).applied);
  set_bucket(std::nullopt);
  const kv::BatchOutcome refused = put_if({bucket_, Kind::exists});
  EXPECT_FALSE(refused.applied);
  EXPECT_EQ(refused.mutations.size(), 1U);
  EXPECT_EQ(read_bucket(), std::nullopt);
}

TEST_F(MirrorsTest, MirrorsAreRemovedAfterTheirBucketHasMoved) {
  set_bucket("old");
  ASSERT_EQ(read_bucket(), "old");
  const Bytes from = coordinator().shards().range_of(bucket_).from;
  change(kv::MoveShard{from, coordinator().group_of(object_)});
  set_bucket("new");
  change(kv::MoveShard{from, home_});
  EXPECT_EQ(read_bucket(), "new");
}

}  // namespace
}  // namespace keelson
