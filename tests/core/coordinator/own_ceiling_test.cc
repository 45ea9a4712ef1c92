// Groups go on while the default group is down (core/coordinator/timestamps.h).
#include <gtest/gtest.h>

#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// Five nodes. n1 was the only voter of the default group, and is dead.
class OwnCeilingTest : public testing::Test {
 protected:
  static constexpr GroupId kGroup{1};

  OwnCeilingTest() : nodes_(5, 2) {
    CHECK(nodes_.elect() == 1);
    nodes_.run_for(2s);
    for (std::uint64_t id = 2; id <= 5; ++id) {
      CHECK(nodes_.on(1, [id](Node& node) {
        const raft::LogIndex index = node.raft().core(GroupId(0)).configuration().index;
        return node.raft().change_configuration(GroupId(0), raft::Demote{NodeId(id)}, index,
                                                Deadline::never());
      }));
    }
    nodes_.run_for(1s);
    kill(1);
  }

  void kill(std::size_t number) {
    nodes_.cluster().machine(number).kill();
    nodes_.run_for(2s);
  }

  template <typename Ask>
  auto ask_leader(Ask ask) {
    const std::size_t leader = nodes_.leader(kGroup);
    const Deadline deadline = Deadline::in(nodes_.cluster().machine(leader).clock(), 1s);
    return nodes_.on(leader,
                     [&](Node& node) { return ask(node.coordinator().client(), deadline); });
  }

  // Returns the version of a write, or 0 if it fails.
  kv::Timestamp write() {
    const auto outcome = ask_leader([](kv::GroupClient& client, Deadline deadline) {
      return client.execute(kGroup, {.mutations = {{"key", "value"}}}, deadline);
    });
    return kv::Timestamp(outcome ? outcome->version : 0);
  }

  WorldOfNodes nodes_;
};

TEST_F(OwnCeilingTest, WritesGoOnForAMinuteAndTimeKeepsItsRate) {
  const kv::Timestamp first = write();
  kv::Timestamp last = first;
  for (int second = 1; second <= 58; ++second) {
    nodes_.run_for(1s);
    if (second == 30) kill(nodes_.leader(kGroup));
    const kv::Timestamp next = write();
    ASSERT_GT(next, last) << "second " << second;
    last = next;
  }
  EXPECT_GT(last, first + 55s);
  EXPECT_LT(last, first + 65s);
  nodes_.cluster().start();
  nodes_.run_for(3s);
  EXPECT_GT(write(), last);
}

TEST_F(OwnCeilingTest, ANodeWithoutAShardMapDoesNotGuessOne) {
  const std::size_t wiped = nodes_.leader(kGroup) == 5 ? 4 : 5;
  kill(wiped);
  nodes_.cluster().machine(wiped).disk().wipe();
  nodes_.cluster().machine(wiped).restart();
  nodes_.run_for(3s);
  const auto get = [&](std::size_t number) {
    const Deadline deadline = Deadline::in(nodes_.cluster().machine(number).clock(), 1s);
    return nodes_.on(number,
                     [&](Node& node) { return node.coordinator().get({"\xff"}, deadline); });
  };
  EXPECT_TRUE(get(2));
  EXPECT_FALSE(get(wiped));
  nodes_.cluster().start();
  nodes_.run_for(3s);
  EXPECT_TRUE(get(wiped));
}

TEST_F(OwnCeilingTest, ANewLeaderWritesAfterEverySnapshotThatWasRead) {
  const kv::Timestamp snapshot = write() + 30s;
  ASSERT_TRUE(ask_leader([snapshot](kv::GroupClient& client, Deadline deadline) {
    return client.read(kGroup, {.keys = {"key"}, .at = snapshot}, deadline);
  }));
  kill(nodes_.leader(kGroup));
  EXPECT_GT(write(), snapshot);
}

}  // namespace
}  // namespace keelson
