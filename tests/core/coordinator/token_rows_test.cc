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

  void restart_with_version(std::uint32_t version) {
    nodes_.cluster().machine(3).kill();
    nodes_.cluster().set_protocol_version(3, version);
    nodes_.cluster().start();
    nodes_.run_for(3s);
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

TEST_F(TokenRowsTest, CallsBesideAnOlderMemberAreKnownAfterItsUpgrade) {
  for (const std::string groups : {"11", "12"}) {
    const kv::Batch applied = put("a call that is applied in " + groups);
    const kv::Batch refused = put("a call that is refused in " + groups);
    restart_with_version(raft::kVersionOfDatedBatches - 1);
    place(groups);
    const std::uint64_t version = execute(applied).version;
    set("ka", "exists");
    EXPECT_EQ(execute(refused).source, Source::this_batch);
    set("ka", std::nullopt);
    for (const char* const later : {"22", "00"}) {
      place(later);
      EXPECT_EQ(execute(applied).version, version);
      const kv::BatchOutcome used_up = execute(refused);
      EXPECT_TRUE(!used_up.applied && used_up.source == Source::other_attempt);
      restart_with_version(raft::kProtocolVersionMax);
    }
  }
}

TEST_F(TokenRowsTest, AMemberThatIsDownCountsAsOlderAfterARestartOnlyIfItWas) {
  for (const bool is_older : {true, false}) {
    restart_with_version(raft::kVersionOfDatedBatches - (is_older ? 1 : 0));
    place("11");
    execute(put(is_older ? "a call beside an older member" : "a call after its upgrade"));
    nodes_.world().network().isolate(nodes_.cluster().machine(3));
    nodes_.cluster().machine(1).kill();
    nodes_.cluster().start();
    nodes_.run_for(5s);
    const Bytes call = "a call after the restart " + std::to_string(int{is_older});
    execute(put(call));
    nodes_.run_for(1s);
    const auto ring =
        nodes_.on(1, [](Node& node) { return *node.state().tokens(GroupId(1), 0, 99); });
    EXPECT_EQ(ring.back().token == call, is_older);
    nodes_.world().network().heal_all();
  }
}

TEST_F(TokenRowsTest, ANodeThatHasLeftOnlyTheDefaultGroupStillCountsAsOlder) {
  nodes_.cluster().set_protocol_version(3, raft::kVersionOfDatedBatches - 1);
  nodes_.cluster().machine(3).kill();
  nodes_.run_for(5s);
  nodes_.cluster().start();
  nodes_.run_for(2s);
  place("11");
  ASSERT_TRUE(nodes_.on(nodes_.elect(), [](Node& node) {
    return node.raft().change_configuration(GroupId(0), raft::Remove{NodeId(3)},
                                            node.raft().core(GroupId(0)).configuration().index,
                                            Deadline::in(node.clock(), 5s));
  }));
  nodes_.run_for(1s);
  const Bytes call = "a call beside a member of g1";
  execute(put(call));
  nodes_.run_for(1s);
  const auto read_ring = [](Node& node) { return *node.state().tokens(GroupId(1), 0, 99); };
  EXPECT_EQ(nodes_.on(1, read_ring).back().token, call);
}

// An older leader searches the rows for the bare token.
TEST_F(TokenRowsTest, ACallGetsARowWhenAMemberGoesBackOrTheOnlyVoterStops) {
  for (const std::size_t voters : {1, 2, 3}) {
    SCOPED_TRACE(voters);
    WorldOfNodes nodes(voters);
    const std::size_t leader = nodes.elect();
    sim::Machine& machine = nodes.cluster().machine(leader);
    const kv::Batch call = put("a call before the rollback");
    ASSERT_TRUE(nodes.on(leader, [&](Node& node) {
      return node.coordinator().execute(call, Deadline::in(node.clock(), 5s));
    }));
    const auto rows = [first = kv::own_token_key(call.token)](Node& node) {
      return node.state().scan(GroupId(0), first, kv::end_of(first), 9)->size();
    };
    nodes.run_for(1s);
    EXPECT_EQ(nodes.on(leader, rows), 0U);
    voters == 1 ? machine.request_stop() : machine.kill();
    nodes.run_for(5s);
    nodes.cluster().set_protocol_version(leader, raft::kVersionOfDatedBatches - 1);
    nodes.cluster().start();
    EXPECT_EQ(nodes.elect() == leader, voters == 1);
    nodes.run_for(1s);
    EXPECT_EQ(nodes.on(leader, rows), 1U);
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
