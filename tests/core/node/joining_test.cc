// Nodes that know little or the wrong thing about their cluster.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include "admin/run_node.h"
#include "core/node/readiness.h"
#include "scenarios/node/cluster/cluster.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

// n1 to n3 bootstrap a cluster of four groups.
class JoiningTest : public testing::Test {
 protected:
  JoiningTest() : choices_(1), world_(choices_) {
    for (std::size_t number = 1; number <= 5; ++number) world_.add_machine(name(number));
    for (std::size_t number = 1; number <= 3; ++number) start(number, founder());
    world_.run_for(2s);
  }
  ~JoiningTest() override {
    for (const auto& each : world_.machines()) each->kill();
  }

  static std::string name(std::size_t number) { return fmt::format("n{}", number); }
  static NodeConfig founder() { return scenarios::scenario_config(3, 4); }
  static NodeConfig knowing(std::map<NodeId, Address> peers, std::size_t groups = 1) {
    NodeConfig config = scenarios::scenario_config(0, groups);
    config.bootstrap = false;
    config.peers = std::move(peers);
    config.asks_for_admission = true;
    return config;
  }
  static NodeConfig joining(const Address& member) {
    NodeConfig config = knowing({});
    config.join = {member};
    return config;
  }

  // The node's id is its machine's number, unless the configuration has one.
  void start(std::size_t number, NodeConfig config) {
    if (config.node_id == NodeId()) config.node_id = NodeId(number);
    config.peers[config.node_id] = config.raft_listen = name(number) + ":7000";
    config.s3_listen = config.dynamodb_listen = name(number) + ":0";
    config.sqs_listen = config.admin_listen = name(number) + ":0";
    stop(number);
    world_.machine(name(number)).start([this, number, config](Env& env) {
      const auto ended =
          run_node(env, config, {.on_started = [&](Node& node) { nodes_[number] = &node; }});
      CHECK(!ended);
      nodes_.erase(number);
      failures_[number] = ended.error().message;
    });
  }
  void stop(std::size_t number) {
    nodes_.erase(number);
    failures_.erase(number);
    world_.machine(name(number)).kill();
  }
  void wipe(std::size_t number) {
    stop(number);
    world_.machine(name(number)).disk().wipe();
  }

  // The node is ready, has the cluster's groups, and is connected to all members.
  bool is_at_home(std::size_t number) {
    world_.run_for(5s);
    if (!nodes_.contains(number)) return false;
    Node& node = *nodes_.at(number);
    return node.readiness().is_machine_ready() && node.raft().groups().size() == 4 &&
           node.raft().reaches_all_members(GroupId(0));
  }
  bool is_member(std::size_t number) {
    return nodes_.at(2)->raft().core(GroupId(0)).configuration().find(NodeId(number)) != nullptr;
  }

  // Asks the leader that n2 knows, and leaves time for an election.
  void change(GroupId group, const raft::ConfigurationChange& what) {
    const std::size_t leader = nodes_.at(2)->raft().core(group).leader().value().value;
    world_.machine(name(leader)).spawn("test", [=, &raft = nodes_.at(leader)->raft()](Env& env) {
      const auto changed = raft.change_configuration(
          group, what, raft.core(group).configuration().index, Deadline::in(env.clock, 1s));
      EXPECT_TRUE(changed) << changed.error().message;
    });
    world_.run_for(2s);
  }

  sim::DiskContent take_disk(std::size_t number) {
    stop(number);
    return world_.machine(name(number)).disk().visible_content();
  }
  void put_disk(std::size_t number, const sim::DiskContent& content) {
    wipe(number);
    world_.machine(name(number)).disk().fill(content);
  }
  void write(std::size_t number, std::size_t count) {
    bool is_done = false;
    world_.machine(name(number)).spawn("test", [&](Env& env) {
      for (std::size_t i = 0; i < count; ++i) {
        kv::Batch batch{.token = env.random.identifier(),
                        .mutations = {{fmt::format("key {}", i), Bytes(200, 'v')}}};
        CHECK(nodes_.at(number)->coordinator().execute(batch, Deadline::in(env.clock, 10s)));
      }
      is_done = true;
    });
    ASSERT_TRUE(world_.run_until([&] { return is_done; }, world_.now() + 60s));
  }

  sim::Choices choices_;
  sim::World world_;
  std::map<std::size_t, Node*> nodes_;
  std::map<std::size_t, std::string> failures_;  // Why a node has ended by itself.
};

TEST_F(JoiningTest, OneAddressOfAnyMemberIsEnough) {
  start(4, joining("n2:7000"));
  EXPECT_TRUE(is_at_home(4));
  start(5, joining("n4:7000"));
  EXPECT_TRUE(is_at_home(5));
  wipe(1);
  start(1, joining("n5:7000"));
  EXPECT_TRUE(is_at_home(1));
  EXPECT_TRUE(nodes_.at(2)->raft().core(GroupId(3)).configuration().is_voter(NodeId(1)));
}

// n1 is down while n4 joins, and then loses its state. It knows of n4 only because n4 connects to
// it.
TEST_F(JoiningTest, AFormerMemberWithoutItsStateFindsALeaderThatJoinedLater) {
  write(1, 50);
  world_.machine("n1").spawn("test", [this](Env&) { CHECK(nodes_.at(1)->raft().compact_now()); });
  world_.run_for(1s);
  sim::DiskContent disk = take_disk(1);
  start(4, knowing(founder().peers));
  world_.run_for(5s);
  for (const GroupId group : nodes_.at(4)->raft().groups()) {
    if (group != GroupId(0)) change(group, raft::AddLearner{NodeId(4), "n4:7000", {}});
    change(group, raft::Promote{NodeId(4)});
    for (const std::size_t number : {1, 3, 2}) change(group, raft::Remove{NodeId(number)});
  }
  stop(2);
  stop(3);
  std::erase_if(disk.files, [](const auto& file) { return file.first.starts_with("state/"); });
  put_disk(1, disk);
  start(1, founder());
  world_.run_for(5s);
  ASSERT_TRUE(nodes_.contains(1));
  Node& former = *nodes_.at(1);
  for (const GroupId group : nodes_.at(4)->raft().groups()) {
    ASSERT_TRUE(former.raft().core(group).needs_snapshot());
    ASSERT_EQ(former.raft().core(group).configuration().find(NodeId(4)), nullptr);
    ASSERT_EQ(former.coordinator().client().reachable_leader(group), NodeId(4));
  }
  write(1, 1);
}

TEST_F(JoiningTest, WrongFlagsDoNoHarmAtTheFirstStartOrTheNext) {
  const std::vector<NodeConfig> wrong = {
      knowing({{NodeId(3), "n3:7000"}}, 9),
      knowing({{NodeId(1), "n1:1"}, {NodeId(2), "n2:7000"}, {NodeId(3), "n1:7000"}}),
      knowing({{NodeId(7), "n3:7000"}})};
  for (const NodeConfig& config : wrong) {
    wipe(4);
    start(4, config);
    EXPECT_TRUE(is_at_home(4));
    start(4, config);
    EXPECT_TRUE(is_at_home(4));
  }
}

TEST_F(JoiningTest, MembersFindEachOtherWithoutTheirPeersFlag) {
  for (std::size_t number = 1; number <= 3; ++number) start(number, knowing({}));
  for (std::size_t number = 1; number <= 3; ++number) EXPECT_TRUE(is_at_home(number));
}

TEST_F(JoiningTest, TheNodeThatBootstrapsDecidesTheNumberOfGroups) {
  for (std::size_t number = 1; number <= 3; ++number) wipe(number);
  start(1, founder());
  start(2, scenarios::scenario_config(3, 1));
  start(3, scenarios::scenario_config(3, 7));
  for (std::size_t number = 1; number <= 3; ++number) EXPECT_TRUE(is_at_home(number));
}

TEST_F(JoiningTest, AWipedNodeWaitsForItsMemberAsLongAsItTakes) {
  wipe(1);
  stop(2);
  stop(3);
  start(1, joining("n3:7000"));
  world_.run_for(30s);
  EXPECT_FALSE(nodes_.contains(1));
  start(2, founder());
  start(3, founder());
  EXPECT_TRUE(is_at_home(1));
}

TEST_F(JoiningTest, ANodeIsAdmittedOnlyIfItAsksAndOnlyOnce) {
  NodeConfig shy = joining("n1:7000");
  shy.asks_for_admission = false;
  start(5, shy);
  start(4, joining("n1:7000"));
  ASSERT_TRUE(is_at_home(4));
  EXPECT_FALSE(is_member(5));
  EXPECT_FALSE(nodes_.at(5)->readiness().is_machine_ready());
  const std::size_t leader = nodes_.at(2)->coordinator().leader_hint().value_or(NodeId()).value;
  world_.machine(name(leader)).spawn("test", [&raft = nodes_.at(leader)->raft()](Env&) {
    const raft::LogIndex present = raft.core(GroupId(0)).configuration().index;
    CHECK(
        raft.change_configuration(GroupId(0), raft::Remove{NodeId(4)}, present, Deadline::never()));
  });
  world_.run_for(1s);
  start(4, joining("n1:7000"));
  world_.run_for(5s);
  EXPECT_FALSE(is_member(4));
}

TEST_F(JoiningTest, WithoutAUsableFileTheLogTellsTheGroups) {
  world_.machine("n1").spawn("test", [](Env& env) {
    CHECK(env.disk.remove("copies/SHAPE", Deadline::never()));
    const auto file = env.disk.open("SHAPE", OpenMode::existing, Deadline::never());
    CHECK(file && (*file)->pwrite("!", 20, Deadline::never()));
  });
  world_.run_for(1s);
  start(1, scenarios::scenario_config(3, 1));
  EXPECT_TRUE(is_at_home(1));
}

TEST_F(JoiningTest, ANamesakeOfALiveMemberIsRefusedForGood) {
  for (std::size_t real = 1; real <= 3; ++real) {
    for (std::size_t asked = 1; asked <= 3; ++asked) {
      SCOPED_TRACE(fmt::format("a second n{} asks n{}", real, asked));
      const ClusterIdentity cluster = nodes_.at(real)->cluster();
      NodeConfig namesake = joining(name(asked) + ":7000");
      namesake.node_id = NodeId(real);
      wipe(4);
      start(4, namesake);
      world_.run_for(1s);
      EXPECT_NE(failures_[4].find(name(real) + " is running elsewhere"), std::string::npos);
      stop(real);
      start(4, namesake);  // A service manager does this.
      world_.run_for(1s);
      EXPECT_NE(failures_[4].find("is running elsewhere"), std::string::npos);
      start(real, founder());
      ASSERT_TRUE(is_at_home(real));
      EXPECT_EQ(nodes_.at(real)->cluster(), cluster);
    }
  }
}

// The members still have connections to the process that has lost its power.
TEST_F(JoiningTest, AMemberThatReturnsAtOnceWithANewDiskIsNoNamesake) {
  for (std::size_t number = 1; number <= 3; ++number) {
    nodes_.erase(number);
    world_.machine(name(number)).crash();
    wipe(number);
    start(number, founder());
    EXPECT_TRUE(is_at_home(number)) << failures_[number];
  }
}

TEST_F(JoiningTest, ARequestToBootstrapIsLostWithTheDisk) {
  NodeConfig waiting = founder();
  waiting.bootstrap = false;
  const auto start_all_anew = [&] {
    for (std::size_t number = 1; number <= 3; ++number) wipe(number);
    for (std::size_t number = 1; number <= 3; ++number) start(number, waiting);
    world_.run_for(5s);
    EXPECT_TRUE(nodes_.empty());
  };
  start_all_anew();
  world_.machine("n1").spawn("operator", [](Env& env) {
    CHECK(env.disk.open(kBootstrapRequest, OpenMode::create, Deadline::never()));
  });
  EXPECT_TRUE(is_at_home(2));
  start_all_anew();
}

// n4 keeps its directory of the first cluster while n1 to n3 bootstrap a second one.
TEST_F(JoiningTest, OnlyAYoungerClusterWithTheFlagYields) {
  start(4, joining("n2:7000"));
  ASSERT_TRUE(is_at_home(4));
  stop(4);
  const sim::DiskContent first = take_disk(1);
  for (std::size_t number = 1; number <= 3; ++number) wipe(number);
  for (std::size_t number = 1; number <= 3; ++number) start(number, founder());
  ASSERT_TRUE(is_at_home(3));
  start(5, joining("n2:7000"));
  ASSERT_TRUE(is_at_home(5));
  start(4, joining("n2:7000"));
  world_.run_for(2s);
  EXPECT_TRUE(nodes_.contains(4));
  NodeConfig kept = founder();
  kept.bootstrap = false;
  for (std::size_t number = 1; number <= 3; ++number) {
    EXPECT_NE(failures_[number].find("is older"), std::string::npos);
    start(number, kept);
  }
  EXPECT_TRUE(is_at_home(3));
  // n5 calls n1 as its member, and the first cluster has never had n5. But that one is older.
  put_disk(1, first);
  start(1, founder());
  world_.run_for(5s);
  EXPECT_EQ(nodes_.size(), 5U);
}

TEST_F(JoiningTest, AFollowerWhoseDiskWasRolledBackCatchesUpWithoutAnElection) {
  // With the short log, the follower needs a snapshot.
  for (const std::uint64_t log_bytes_max : {16 << 20, 1 << 10}) {
    NodeConfig config = scenarios::scenario_config(3, 1);
    config.log_bytes_max = log_bytes_max;
    for (std::size_t number = 1; number <= 3; ++number) wipe(number);
    for (std::size_t number = 1; number <= 3; ++number) start(number, config);
    world_.run_for(2s);
    const std::size_t leader = nodes_.at(1)->coordinator().leader_hint().value_or(NodeId()).value;
    const std::size_t follower = leader % 3 + 1;
    const raft::Raft& core = nodes_.at(leader)->raft().core(GroupId(0));
    const raft::Term term = core.current_term();
    const sim::DiskContent earlier = take_disk(follower);
    start(follower, config);
    write(leader, 50);
    world_.run_for(2s);
    const raft::LogIndex written = core.commit_index();
    put_disk(follower, earlier);
    start(follower, config);
    world_.run_for(3s);
    EXPECT_GE(nodes_.at(follower)->raft().last_applied(GroupId(0)), written) << log_bytes_max;
    EXPECT_EQ(core.current_term(), term);
  }
}

}  // namespace
}  // namespace keelson
