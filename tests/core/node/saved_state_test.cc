// A node saves its state when it is idle and when it stops, so the log is not its only copy.
#include <gtest/gtest.h>

#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

class SavedStateTest : public testing::Test {
 protected:
  SavedStateTest() {
    nodes_.elect();
    nodes_.run_for(30s);  // Background jobs write a few rows after the first start.
  }

  void put() {
    ASSERT_TRUE(nodes_.on(1, [&](Node& node) {
      const Deadline deadline = Deadline::in(machine().clock(), 5s);
      return node.coordinator().execute({.mutations = {{"key", "value"}}}, deadline);
    }));
  }
  sim::Machine& machine() { return nodes_.cluster().machine(1); }
  std::uint64_t idle_saves() {
    const auto& counts = machine().marks().counts();
    const auto found = counts.find("raft: an idle node saved its state");
    return found == counts.end() ? 0 : found->second;
  }
  // Opens the state without the log.
  std::size_t saved_rows() {
    std::optional<std::size_t> rows;
    machine().start([&](Env& env) {
      const auto state = kv::StateStore::open(env, {}, Deadline::never());
      rows = (*state)->scan(GroupId(0), "key", "kez", 10)->size();
    });
    CHECK(nodes_.world().run_until([&] { return rows.has_value(); }, nodes_.world().now() + 10s));
    return *rows;
  }

  WorldOfNodes nodes_{1};
};

TEST_F(SavedStateTest, AnIdleNodeSavesOnce) {
  const std::uint64_t before = idle_saves();
  put();
  nodes_.run_for(60s);
  EXPECT_EQ(idle_saves(), before + 1);
  machine().kill();
  EXPECT_EQ(saved_rows(), 1U);
}

TEST_F(SavedStateTest, ABusyNodeDoesNotSaveForThis) {
  for (int i = 0; i < 10; ++i) {
    put();
    nodes_.run_for(1s);
  }
  machine().kill();
  EXPECT_EQ(saved_rows(), 0U);
}

TEST_F(SavedStateTest, AnOrderlyStopSaves) {
  put();
  const std::uint64_t before = idle_saves();
  machine().request_stop();
  ASSERT_TRUE(nodes_.world().run_until([&] { return !machine().is_running(); },
                                       nodes_.world().now() + 20s));
  EXPECT_EQ(idle_saves(), before);
  EXPECT_EQ(saved_rows(), 1U);
}

}  // namespace
}  // namespace keelson
