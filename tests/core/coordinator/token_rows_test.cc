// A batch that is repeated acts once, wherever its keys have gone since.
#include "core/coordinator/token_rows.h"

#include <gtest/gtest.h>

#include <string>

#include "core/runtime/task_group.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// A batch checks the key "ka" and writes the key "kb". Each is in a shard of its own.
class TokenRowsTest : public testing::Test {
 protected:
  TokenRowsTest() : nodes_(3, 3) {
    for (std::uint64_t group = 0; group < 3; ++group) nodes_.elect(GroupId(group));
    nodes_.run_for(2s);
    for (const char* const key : {"ka", "kb", "kc"}) change(kv::SplitShard{key});
  }

  kv::Coordinator& coordinator() { return nodes_.cluster().node(1)->coordinator(); }
  Deadline soon() { return Deadline::in(nodes_.cluster().machine(1).clock(), 5s); }
  void change(const kv::ShardChange& change) {
    const std::uint64_t before = coordinator().shards().version();
    ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
      return node.coordinator().shard_directory().change(change, before, soon());
    }));
    ASSERT_TRUE(nodes_.world().run_until(
        [&] { return coordinator().shards().version() > before && !coordinator().shards().move(); },
        nodes_.world().now() + 20s));
  }
  // Takes the digits of the two keys' groups.
  void place(const std::string& groups) {
    for (const auto& [key, digit] : {std::pair("ka", groups[0]), std::pair("kb", groups[1])}) {
      const GroupId group(digit - '0');
      if (coordinator().group_of(key) != group) change(kv::MoveShard{key, group});
    }
  }
  kv::BatchOutcome execute(const kv::Batch& batch) {
    return *nodes_.on(1, [&](Node& node) { return node.coordinator().execute(batch, soon()); });
  }
  void set(const Bytes& key, const std::optional<Bytes>& value) {
    execute({.mutations = {{key, value}}});
  }
  Bytes written() {
    return nodes_.on(
        1, [&](Node& node) { return node.coordinator().get({"kb"}, soon())->front()->value; });
  }
  static kv::Batch put(const std::string& token) {
    return {.token = token,
            .conditions = {{"ka", kv::Condition::Kind::absent}},
            .mutations = {{"kb", token}},
            .may_be_repeated = true};
  }
  std::size_t token_rows() {
    return nodes_.on(1, [](Node& node) {
      std::size_t count = 0;
      for (const GroupId group : node.raft().groups())
        count += node.state().scan(group, kv::kTokenRows, kv::end_of(kv::kTokenRows), 1000)->size();
      return count;
    });
  }

  // One batch is applied and one is refused. Both must get the same outcomes after each move.
  void expect_first_outcomes(const std::vector<std::string>& places) {
    const std::string name = testing::PrintToString(places);
    SCOPED_TRACE(name);
    place(places.front());
    const kv::BatchOutcome first = execute(put(name));
    ASSERT_TRUE(first.applied);
    set("ka", "exists");
    ASSERT_FALSE(execute(put("refused " + name)).applied);
    set("ka", std::nullopt);
    set("kb", "newer");
    for (const std::string& groups : places) {
      place(groups);
      const kv::BatchOutcome again = execute(put(name));
      EXPECT_TRUE(again.applied) << groups;
      EXPECT_EQ(again.version, first.version) << groups;
      EXPECT_FALSE(execute(put("refused " + name)).applied) << groups;
      EXPECT_EQ(written(), "newer") << groups;
    }
  }

  WorldOfNodes nodes_;
};

TEST_F(TokenRowsTest, ARepeatedBatchGetsItsFirstOutcomeAfterMovesSplitsAndMerges) {
  expect_first_outcomes({"00", "11", "22", "00"});
  expect_first_outcomes({"11", "12", "02", "00"});
  expect_first_outcomes({"12", "11"});
  expect_first_outcomes({"12", "22", "01"});
}

TEST_F(TokenRowsTest, TokensMoveWhileANodeIsDown) {
  nodes_.cluster().machine(3).kill();
  nodes_.run_for(3s);
  expect_first_outcomes({"11", "22", "20"});
}

TEST_F(TokenRowsTest, ALeaderFindsTheRowsAfterARestart) {
  place("11");
  execute(put("first"));
  set("kb", "newer");
  place("22");
  nodes_.run_for(5s);  // The idle nodes save their rows.
  for (std::size_t number = 1; number <= 3; ++number) nodes_.cluster().machine(number).kill();
  nodes_.cluster().start();
  nodes_.elect(GroupId(2));
  EXPECT_TRUE(execute(put("first")).applied);
  EXPECT_EQ(written(), "newer");
}

TEST_F(TokenRowsTest, SendingsAtTheSameTimeActOnce) {
  place("12");
  const auto versions = nodes_.on(1, [&](Node& node) {
    std::set<std::uint64_t> all;
    TaskGroup sendings(node.coordinator().scheduler());
    for (int i = 0; i < 3; ++i) {
      sendings.spawn("sending",
                     [&] { all.insert(node.coordinator().execute(put("one"), soon())->version); });
    }
    CHECK(sendings.join(Deadline::never()));
    return all;
  });
  EXPECT_EQ(versions.size(), 1U);
}

TEST_F(TokenRowsTest, RowsAreRemovedAfterTheirTimeAndOldTokensStayBehind) {
  place("11");
  execute(put("moved"));
  place("20");
  execute(put("across"));
  nodes_.run_for(2s);
  EXPECT_GT(token_rows(), 1U);
  for (const auto& machine : nodes_.world().machines()) machine->clock().step_wall(900'000);
  nodes_.run_for(5s);
  EXPECT_EQ(token_rows(), 0U);
  set("ka", "exists");
  place("10");
  EXPECT_EQ(token_rows(), 0U);
}

}  // namespace
}  // namespace keelson
