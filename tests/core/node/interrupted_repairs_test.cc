// A node's state is in a condition that only an ill-timed fault leaves behind.
#include <gtest/gtest.h>

#include "core/state/set_aside_state.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/damage_fixture.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// A removal cuts the log and deletes the state. The test puts the state's files back, as a crash
// would that loses only the deletion.
TEST(InterruptedRepairsTest, AStartDeletesTheStateOfAGroupThatTheNodeHasLeft) {
  const GroupId group(0);
  WorldOfNodes nodes(4);
  const std::size_t leader = nodes.elect();
  const std::size_t leaver = leader % 4 + 1;
  sim::Machine& machine = nodes.cluster().machine(leaver);
  const auto comes_to_have_state = [&](bool wanted) {
    const auto is_so = [&] {
      Node* const node = nodes.cluster().node(leaver);
      return node != nullptr && (node->state().label(group).index > raft::LogIndex()) == wanted;
    };
    return nodes.world().run_until(is_so, nodes.world().now() + 20s);
  };
  const auto cut_log = [&] {
    return nodes.on(leaver, [](Node& node) { return node.raft().compact_now().has_value(); });
  };
  ASSERT_TRUE(comes_to_have_state(true));
  ASSERT_TRUE(cut_log());
  const sim::DiskContent before = machine.disk().visible_content();

  ASSERT_TRUE(nodes.on(leader, [&](Node& node) {
    const Deadline soon = Deadline::in(nodes.cluster().machine(leader).clock(), 5s);
    return node.coordinator().execute({.mutations = {{"key", "value"}}}, soon).has_value();
  }));
  nodes.run_for(500ms);  // The node applies the write, so its log will be cut behind the old state.
  ASSERT_TRUE(nodes.on(leader, [&](Node& node) {
    return node.raft().change_configuration(
        group, raft::Remove{NodeId(leaver)}, node.raft().core(group).configuration().index,
        Deadline::in(nodes.cluster().machine(leader).clock(), 5s));
  }));
  ASSERT_TRUE(comes_to_have_state(false));
  ASSERT_TRUE(cut_log());
  machine.kill();

  sim::DiskContent torn = machine.disk().visible_content();
  const auto is_of_state = [](const auto& file) { return file.first.starts_with("state/"); };
  std::erase_if(torn.files, is_of_state);
  for (const auto& file : before.files) {
    if (is_of_state(file)) torn.files.insert(file);
  }
  machine.disk().fill(torn);
  machine.restart();
  EXPECT_TRUE(comes_to_have_state(false));
  EXPECT_TRUE(machine.marks().counts().contains(
      "raft: a start deleted a state that its log cannot continue"));
}

// Every use of a state fails while its files are renamed, and such a failure ends the node.
TEST(InterruptedRepairsTest, ASecondFailureLetsTheNodeSetItsStateAside) {
  WorldOfNodes nodes;
  const std::size_t follower = nodes.elect() % 3 + 1;
  sim::Machine& machine = nodes.cluster().machine(follower);
  for (const ErrorCode code : {ErrorCode::corrupt, ErrorCode::io_error}) {
    nodes.begin_on(follower, [code](Node& node) {
      node.raft().end_with_damaged_state({code, "a test"});
    });
  }
  ASSERT_TRUE(
      nodes.world().run_until([&] { return !machine.is_running(); }, nodes.world().now() + 20s));
  EXPECT_FALSE(machine.disk().read_visible("state/state.db").has_value());
}

// A new database is in the cache, so no damage of its files strikes at a known moment. The test
// gives the store the result of such a write instead.
TEST(InterruptedRepairsTest, ARecoveryThatWritesToADamagedStateGoesOnWithAnother) {
  scenarios::DamageBench bench(1);
  bench.put_many("small", 20, 400);
  bench.settle();
  bench.stop();
  bench.erase(1, "state/state.db-wal", 0, 32);
  bench.cluster.start();
  const sim::Machine& machine = bench.cluster.nodes().machine(1);
  const std::uint64_t process = machine.incarnation();
  auto& set_aside = bench.cluster.nodes().node(1)->state().set_aside_state();
  ASSERT_TRUE(set_aside.is_kept());
  (void)set_aside.note_write(Result<void>(Error{ErrorCode::corrupt, "a test"}));
  ASSERT_TRUE(bench.heals());
  EXPECT_GT(machine.incarnation(), process);
  bench.cluster.read_all(bench.all_objects(), "");
}

}  // namespace
}  // namespace keelson
