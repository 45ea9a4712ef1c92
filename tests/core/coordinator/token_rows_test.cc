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
  using Source = kv::BatchOutcome::Source;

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

  // A call is refused and then applied. It must get the second outcome after each move.
  void expect_first_outcomes(const std::vector<std::string>& places) {
    const std::string name = testing::PrintToString(places);
    SCOPED_TRACE(name);
    place(places.front());
    set("ka", "exists");
    ASSERT_FALSE(execute(put(name)).applied);
    set("ka", std::nullopt);
    const kv::BatchOutcome first = execute(put(name));
    ASSERT_TRUE(first.applied);
    set("kb", "newer");
    for (const std::string& groups : places) {
      place(groups);
      const kv::BatchOutcome again = execute(put(name));
      EXPECT_TRUE(again.applied) << groups;
      EXPECT_EQ(again.version, first.version) << groups;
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

TEST_F(TokenRowsTest, AFirstAttemptLearnsWhetherAnotherCameBeforeIt) {
  for (const std::string groups : {"11", "12"}) {
    const auto attempt = [&](const char* call, bool is_first) {
      kv::Batch batch = put(call + groups);
      batch.is_first_attempt = is_first;
      return execute(batch).source;
    };
    place(groups);
    EXPECT_EQ(attempt("twins", true), Source::this_batch);
    EXPECT_EQ(attempt("late", false), Source::this_batch);
    EXPECT_EQ(attempt("late", true), Source::other_attempt);
    for (const char* const later : {groups.c_str(), "00"}) {
      place(later);
      EXPECT_EQ(attempt("twins", true), Source::first_attempt) << groups << later;
      EXPECT_EQ(attempt("late", true), Source::first_attempt) << groups << later;
    }
  }
}

// 0.12.0 sends bare tokens until it has seen all members, and old directories hold them.
TEST_F(TokenRowsTest, ACallWithABareTokenIsKnownAfterMoves) {
  const kv::Batch applied = put("a call that is applied with a bare token");
  const kv::Batch refused = put("a call that is refused with a bare token");
  const auto send_bare = [&](const kv::Batch& batch) {
    return *nodes_.on(1, [&](Node& node) {
      return node.coordinator().client().execute(GroupId(1), batch, soon());
    });
  };
  place("11");
  const std::uint64_t version = send_bare(applied).version;
  set("ka", "exists");
  ASSERT_FALSE(send_bare(refused).applied);
  set("ka", std::nullopt);
  for (const char* const later : {"11", "22", "01"}) {
    place(later);
    EXPECT_EQ(execute(applied).version, version) << later;
    const kv::BatchOutcome used_up = execute(refused);
    EXPECT_TRUE(!used_up.applied && used_up.source == Source::other_attempt) << later;
  }
}

TEST_F(TokenRowsTest, AShardTakesOnlyTheTokensOfItsOwnCallsAndLeavesNoneBehind) {
  place("11");
  execute(put("call"));
  execute({.token = "own", .mutations = {{"ka1", "1"}}});
  place("12");
  EXPECT_EQ(token_rows(), 0U);
  for (const char* const groups : {"22", "00", "11", "22"}) {
    place(groups);
    nodes_.run_for(1s);
    EXPECT_EQ(token_rows(), 1U) << groups;
  }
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
  for (const char* const groups : {"12", "11"}) {
    place(groups);
    const auto versions = nodes_.on(1, [&](Node& node) {
      std::set<std::uint64_t> all;
      TaskGroup sendings(node.coordinator().scheduler());
      const auto send = [&] {
        all.insert(node.coordinator().execute(put(groups), soon())->version);
      };
      for (int i = 0; i < 3; ++i) sendings.spawn("sending", send);
      CHECK(sendings.join(Deadline::never()));
      return all;
    });
    EXPECT_EQ(versions.size(), 1U) << groups;
  }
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
