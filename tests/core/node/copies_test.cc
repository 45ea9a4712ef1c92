// Copies of data directories beside their originals, and clusters that start from images.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "admin/run_node.h"
#include "core/base/protobuf_record.h"
#include "core/kv/spread.h"
#include "core/node/readiness.h"
#include "core/node/siblings.h"
#include "core/node/timeline.h"
#include "core/placement/checked_file.h"
#include "core/probe/probe.h"
#include "core/recovery/plan.h"
#include "core/recovery/recovery.h"
#include "scenarios/node/cluster/cluster.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::copies_test {

using namespace std::chrono_literals;
using Ids = std::vector<std::size_t>;

// Release 0.9.0 keeps these fields of the file SHAPE.
struct OldShape {
  std::uint64_t cluster = 0;
  std::uint64_t groups = 0;
  std::vector<Bytes> addresses;
};
constexpr auto wire_form(protobuf::Of<OldShape>) {
  using protobuf::field;
  return std::tuple(field(1, &OldShape::cluster), field(2, &OldShape::groups),
                    field(3, &OldShape::addresses));
}

// Node K runs on machine K, and its copy on machine 10 + K. The cluster has two groups.
class Site {
 public:
  explicit Site(std::size_t founders = 3) : choices_(1), world_(choices_), founders_(founders) {
    for (std::size_t number = 1; number <= 15; ++number) world_.add_machine(name(number));
    for (std::size_t number = 1; number <= founders; ++number) {
      NodeConfig config = flags(number);
      config.bootstrap = true;
      start(number, config);
    }
    run_for(2s);
  }
  ~Site() {
    for (const auto& each : world_.machines()) each->kill();
  }

  static std::string name(std::size_t number) { return fmt::format("m{}", number); }
  static Address address(std::size_t number) { return name(number) + ":7000"; }

  // --peers has the founders on the machines from `base` + 1 on, and the node itself.
  NodeConfig flags(std::size_t number, std::size_t base = 0) const {
    NodeConfig config = scenarios::scenario_config(0, 2);
    config.bootstrap = false;
    config.node_id = NodeId(number % 10);
    for (std::size_t id = 1; id <= founders_; ++id) config.peers[NodeId(id)] = address(base + id);
    config.peers[config.node_id] = config.raft_listen = address(number);
    config.s3_listen = config.dynamodb_listen = name(number) + ":0";
    config.sqs_listen = config.admin_listen = name(number) + ":0";
    config.asks_for_admission = number % 10 > founders_;
    return config;
  }

  void start(std::size_t number, const NodeConfig& config) {
    stop({number});
    machine(number).start([this, number, config](Env& own) {
      Watched network(*this, number, own.network);
      Env env{own.clock,   network,     own.disk,           own.random, own.scheduler,
              own.workers, own.process, own.stop_requested, own.log,    own.marks};
      CHECK(run_node(env, config, {.on_started = [&](Node& node) { nodes_[number] = &node; }}));
    });
  }
  void start(const Ids& numbers) {
    for (const std::size_t number : numbers) start(number, flags(number));
  }
  void stop(const Ids& numbers) {
    for (const std::size_t number : numbers) {
      nodes_.erase(number);
      machine(number).kill();
    }
  }
  void run_for(Duration span) { world_.run_for(span); }
  sim::Machine& machine(std::size_t number) { return world_.machine(name(number)); }
  sim::SimNetwork& network() { return world_.network(); }
  Node& node(std::size_t number) { return *nodes_.at(number); }

  void put_disk(std::size_t from, std::size_t to) {
    stop({to});
    machine(to).disk().fill(machine(from).disk().visible_content());
  }
  // Images wait on the machines of the copies.
  void copy(const Ids& numbers) {
    for (const std::size_t number : numbers) put_disk(number, 10 + number);
  }
  void restore(const Ids& numbers) {
    stop(numbers);
    for (const std::size_t number : numbers) put_disk(10 + number, number);
  }
  void replace_disk(std::size_t number) {
    put_disk(15, number);
    start({number});
  }
  // Restarts each other leader, until this node is elected.
  bool make_leader(std::size_t number) {
    for (int election = 0; election < 20; ++election) {
      const auto leader = node(number).raft().core(GroupId(0)).leader();
      if (leader == NodeId(number)) return true;
      if (leader) stop({leader->value});
      run_for(1s);
      if (leader) start({leader->value});
      run_for(1s);
    }
    return false;
  }
  // Each image has a write that the earlier ones lack.
  void copy_in_turn(const Ids& numbers) {
    for (const std::size_t number : numbers) {
      EXPECT_TRUE(write(1, "before " + name(number)));
      run_for(1s);
      copy({number});
    }
  }
  void make_shape_old(std::size_t number) {
    machine(number).start([](Env& env) {
      const placement::CheckedFile file{"SHAPE", "keelson shape 1\n"};
      const auto old =
          protobuf::decode_record<OldShape>(**file.read(env.disk, Deadline::never()), "shape");
      CHECK(file.write(env.disk, protobuf::encode_record(*old), Deadline::never()));
    });
    run_for(100ms);
  }

  bool write(std::size_t number, const std::string& key) {
    return on(number, [&](Node& at, Deadline deadline) {
      return at.coordinator().execute({.mutations = {{key, "value"}}}, deadline).has_value();
    });
  }
  bool has(std::size_t number, const std::string& key) {
    return on(number, [&](Node& at, Deadline deadline) {
      const GroupId group = at.coordinator().shards().group_of(key);
      const auto reply = at.coordinator().client().read(group, {.keys = {key}}, deadline);
      return reply && reply->values.at(0);
    });
  }
  bool follow_advice(std::size_t number) {
    return on(number, [](Node& at, Deadline deadline) {
      const recovery::Plan advice = recovery::plan(at.recovery().survey(deadline));
      return at.recovery().recover(advice.ids(), advice.silent, deadline).has_value();
    });
  }
  bool recover_only(std::size_t number, GroupId group) {
    return on(number, [group](Node& at, Deadline deadline) {
      return at.recovery().run({.groups = std::set{group}}, deadline).has_value();
    });
  }
  // Returns false unless one of these nodes leads the group, and the work succeeds there.
  bool at_leader(const Ids& numbers, GroupId group,
                 const std::function<bool(raft::RaftNode&, Deadline)>& work) {
    return std::ranges::any_of(numbers, [&](std::size_t number) {
      return node(number).coordinator().client().leads(group) &&
             on(number, [&](Node& at, Deadline deadline) { return work(at.raft(), deadline); });
    });
  }
  bool are_ready(const Ids& numbers) {
    run_for(4s);
    return std::ranges::all_of(
        numbers, [this](std::size_t number) { return node(number).readiness().is_node_ready(); });
  }
  // Counts the nodes that answer the leader probe with 200.
  std::ptrdiff_t leaders_among(const Ids& numbers) {
    return std::ranges::count_if(numbers, [this](std::size_t number) {
      return on(number, [](Node& at, Deadline deadline) {
        api::Probes probes(at.clock(), &at.siblings(), at.metrics(), {.listener = "test"});
        api::HttpRequest request;
        request.method = "GET";
        request.raw_path = "/healthz/leader";
        request.arrived = at.clock().now();
        return probes.handle(request, deadline).status == 200;
      });
    });
  }
  bool is_recovered(std::size_t number) {
    return !node(number).recovery().epochs().known().empty();
  }

  std::size_t calls_to_originals = 0;  // By copies.
  bool has_firewall = false;           // It stops those.
  Ids cut_from_m1;                     // These cannot dial it.

 private:
  class Watched : public Network {
   public:
    Watched(Site& site, std::size_t number, Network& network)
        : site_(site), number_(number), network_(network) {}

    Result<std::unique_ptr<Listener>> listen(const Address& at) override {
      return network_.listen(at);
    }
    Result<std::unique_ptr<Connection>> connect(const Address& to, Deadline deadline) override {
      if (number_ > 10 && to.size() == address(1).size()) {
        ++site_.calls_to_originals;
        if (site_.has_firewall) return Error{ErrorCode::unavailable, "refused"};
      }
      if (to == address(1) && std::ranges::count(site_.cut_from_m1, number_) > 0) {
        return Error{ErrorCode::unavailable, "refused"};
      }
      return network_.connect(to, deadline);
    }

   private:
    Site& site_;
    const std::size_t number_;
    Network& network_;
  };

  bool on(std::size_t number, const std::function<bool(Node&, Deadline)>& body) {
    std::optional<bool> result;
    machine(number).spawn(
        "test", [&](Env& env) { result = body(node(number), Deadline::in(env.clock, 3s)); });
    CHECK(world_.run_until([&] { return result.has_value(); }, world_.now() + 60s));
    return *result;
  }

  sim::Choices choices_;
  sim::World world_;
  const std::size_t founders_;
  std::map<std::size_t, Node*> nodes_;
};

TEST(CopiesTest, ACopyWithNewAddressesNeverDialsItsOriginal) {
  Site site;
  site.start({4});  // Only the log and SHAPE have its address.
  site.run_for(2s);
  for (const std::size_t id : {1, 3, 4}) {
    for (const std::string kind : {"all new", "only itself"}) {
      SCOPED_TRACE(fmt::format("n{}, {}", id, kind));
      site.copy({id});
      NodeConfig config = site.flags(10 + id, 10);
      if (kind == "only itself") config.peers = {{NodeId(id), Site::address(10 + id)}};
      for (int start = 0; start < 2; ++start) {
        site.start(10 + id, config);
        site.run_for(1s);
      }
      site.stop({10 + id});
      EXPECT_EQ(std::exchange(site.calls_to_originals, 0), 0U);
    }
  }
}

TEST(CopiesTest, ACopyOfADirectoryWithoutStoredFlagsDoesNotReplaceAStoppedOriginal) {
  Site site;
  site.start({4});
  site.run_for(2s);
  for (const std::size_t id : {1, 3, 4}) {
    for (const bool names_only_itself : {false, true}) {
      SCOPED_TRACE(fmt::format("n{}, {}", id, names_only_itself));
      site.stop({id});
      site.copy({id});
      site.make_shape_old(10 + id);
      NodeConfig config = site.flags(10 + id, 10);
      if (names_only_itself) config.peers = {{NodeId(id), Site::address(10 + id)}};
      for (int start = 0; start < 2; ++start) {
        site.start(10 + id, config);
        site.run_for(2s);
        EXPECT_EQ(site.node(10 + id).withheld_addresses().size(), 3U);
      }
      site.stop({10 + id});
      site.start({id});
      EXPECT_TRUE(site.are_ready({1, 2, 3, 4}));
    }
  }
}

TEST(CopiesTest, AMovedFounderKeepsTheAddressesAndNeedsOneOfThem) {
  Site site(1);
  site.start({2, 3});
  site.run_for(2s);
  site.stop({1});
  site.copy({1});
  NodeConfig config = site.flags(11);
  for (int start = 0; start < 2; ++start) {
    site.start(11, config);
    site.run_for(2s);
    EXPECT_EQ(site.node(11).withheld_addresses(),
              (std::map<NodeId, Address>{{NodeId(2), "m2:7000"}, {NodeId(3), "m3:7000"}}));
  }
  config.peers[NodeId(2)] = "m2:7000";
  site.start(11, config);
  EXPECT_TRUE(site.are_ready({11, 2, 3}));
  EXPECT_TRUE(site.node(11).withheld_addresses().empty());
}

TEST(CopiesTest, NodesThatGetTheLogFromACopyDoNotDialItsOriginalEither) {
  Site site;
  site.copy({2});
  site.start({4});
  site.run_for(2s);
  site.copy({1});
  site.start(11, site.flags(11, 10));
  site.run_for(1s);
  ASSERT_TRUE(site.follow_advice(11));
  for (const std::size_t number : {12, 13, 15}) site.start(number, site.flags(number, 10));
  EXPECT_TRUE(site.are_ready({11, 12, 13, 15}));
  EXPECT_EQ(site.calls_to_originals, 0U);
}

TEST(CopiesTest, AnOutdatedButUnchangedPeersFlagStillWorks) {
  Site site;
  // Each node moves, and is told only its own new address.
  for (const std::size_t id : {1, 2, 3}) {
    site.stop({id});
    site.copy({id});
    site.start(10 + id, site.flags(10 + id));
    site.run_for(2s);
  }
  for (const bool is_upgrade : {false, true}) {
    site.stop({11, 12, 13});
    for (const std::size_t number : {11, 12, 13}) {
      if (is_upgrade) site.make_shape_old(number);
      site.start(number, site.flags(number));
      site.run_for(1s);
    }
    EXPECT_TRUE(site.are_ready({11, 12, 13})) << is_upgrade;
  }
}

TEST(CopiesTest, ACopyThatNamesTheOriginalsWaitsUntilItsOriginalIsGoneForGood) {
  for (const std::size_t id : {1, 3}) {
    SCOPED_TRACE(id);
    Site site;
    site.copy({id});
    site.run_for(1s);
    site.start(10 + id, site.flags(10 + id));
    site.run_for(2s);
    EXPECT_FALSE(site.follow_advice(10 + id));
    site.calls_to_originals = 0;
    site.run_for(2s);
    EXPECT_LE(site.calls_to_originals, 20U);  // Each peer once in an election timeout.
    site.stop({id});
    site.run_for(1s);
    site.start({id});
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
    EXPECT_FALSE(site.node(id).rollback().noticed_ms());
    site.stop({id});
    EXPECT_TRUE(site.are_ready({2, 10 + id}));
  }
}

TEST(CopiesTest, ARecoveredCopyThatReachesTheOriginalsDoesNoHarm) {
  // After many writes and a restart, the marks no longer show that the copy is older.
  for (const int writes : {0, 200}) {
    SCOPED_TRACE(writes);
    Site site;
    site.has_firewall = true;
    site.copy({1});
    site.start(11, site.flags(11));
    ASSERT_TRUE(site.write(2, "later"));
    site.run_for(3s);
    ASSERT_TRUE(site.follow_advice(11));
    for (int count = 0; count < writes; ++count) ASSERT_TRUE(site.write(11, "rehearsal"));
    site.has_firewall = false;
    site.stop({1});
    site.start(11, site.flags(11));
    site.run_for(5s);
    site.start({1});
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
    EXPECT_TRUE(site.has(1, "later"));
    EXPECT_FALSE(site.is_recovered(2));
    EXPECT_EQ(site.leaders_among({1, 2, 3}), 1);
  }
}

// n1 is recovered from an older image. The others return, and have a leader before they reach it.
void supersede(Site& site, const Ids& others, bool is_one_follower) {
  site.copy({1});
  for (int count = 0; count < 20; ++count) ASSERT_TRUE(site.write(1, "before"));
  site.run_for(1s);
  site.stop(others);
  site.restore({1});
  site.start({1});
  site.run_for(1s);
  ASSERT_TRUE(site.follow_advice(1));
  ASSERT_TRUE(site.write(1, "after"));
  site.cut_from_m1 = others;
  site.start(others);
  site.run_for(3s);
  ASSERT_EQ(site.leaders_among(others), 1);
  const std::size_t follower = site.node(2).coordinator().is_leader() ? 3 : 2;
  std::erase_if(site.cut_from_m1,
                [&](std::size_t each) { return !is_one_follower || each == follower; });
  site.run_for(2s);
}

TEST(SuccessorsTest, AnOldMajorityThatHasReachedALaterEpochServesNoMore) {
  for (const Ids& others : {Ids{2, 3}, {2, 3, 4, 5}}) {
    for (const bool is_one_follower : {false, true}) {
      SCOPED_TRACE(fmt::format("{} others, {}", others.size(), is_one_follower));
      Site site(others.size() + 1);
      supersede(site, others, is_one_follower);
      EXPECT_EQ(site.leaders_among({1}), 1);
      for (int start = 0; start < 2; ++start) {
        EXPECT_EQ(site.leaders_among(others), 0);
        EXPECT_FALSE(site.write(2, "stale"));
        EXPECT_FALSE(site.has(3, "before"));
        EXPECT_EQ(site.node(others.back()).successors(), std::set{NodeId(1)});
        site.stop({1});
        site.start(others);
        site.run_for(3s);
      }
    }
  }
}

TEST(SuccessorsTest, TheOnlyVoterFailsItsProbeToo) {
  Site site(1);
  site.start({2});
  site.run_for(2s);
  site.copy({2});
  for (int count = 0; count < 20; ++count) ASSERT_TRUE(site.write(1, "before"));
  site.run_for(1s);
  site.stop({1});
  site.restore({2});
  site.start({2});
  site.run_for(1s);
  ASSERT_TRUE(site.follow_advice(2));
  site.start({1});
  site.run_for(2s);
  EXPECT_EQ(site.leaders_among({1}), 0);
  EXPECT_EQ(site.leaders_among({2}), 1);
}

TEST(SuccessorsTest, AnOperatorChoosesEitherSide) {
  for (const std::string way : {"empties the old", "empties n1", "recovers n2"}) {
    SCOPED_TRACE(way);
    Site site;
    supersede(site, {2, 3}, /*is_one_follower=*/false);
    const Ids emptied = way == "empties the old" ? Ids{2, 3}
                        : way == "empties n1"    ? Ids{1}
                                                 : Ids{1, 3};
    site.stop(emptied);
    if (way == "recovers n2") {
      EXPECT_FALSE(site.follow_advice(2)) << "it has just reached n1, which may still serve";
      site.run_for(2s);
      ASSERT_TRUE(site.follow_advice(2));
      site.run_for(1s);
      EXPECT_EQ(site.leaders_among({2}), 1);
    }
    for (const std::size_t number : emptied) site.replace_disk(number);
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
    EXPECT_EQ(site.leaders_among({1, 2, 3}), 1);
    EXPECT_EQ(site.has(3, "after"), way == "empties the old");
    EXPECT_EQ(site.has(1, "before"), way != "empties the old");
  }
}

TEST(SuccessorsTest, ANodeThatHasMissedTheChoiceStopsNoOther) {
  Site site(5);
  supersede(site, {2, 3, 4, 5}, /*is_one_follower=*/false);
  site.stop({5});
  site.replace_disk(1);
  ASSERT_TRUE(site.are_ready({1, 2, 3, 4}));
  site.stop({1});
  site.start({5});
  site.run_for(3s);
  EXPECT_EQ(site.leaders_among({2, 3, 4}), 1);
}

// The first key lies in g0, and the second in g1.
const std::string kLow = "later";
const std::string kHigh = "\xF0later";

// The others write a key while n1 is away, and then stop.
void leave_n1_behind(Site& site, const Ids& others, const std::string& key) {
  ASSERT_TRUE(site.write(1, "before"));
  site.run_for(1s);
  site.stop({1});
  site.run_for(2s);
  ASSERT_TRUE(site.write(2, key));
  site.run_for(1s);
  site.stop(others);
  site.start({1});
  site.run_for(1s);
}

void recover_behind(Site& site, const Ids& others, const std::string& key) {
  leave_n1_behind(site, others, key);
  ASSERT_TRUE(site.follow_advice(1));
  ASSERT_TRUE(site.write(1, "after"));
}

TEST(HoldsTest, AMachineKeepsItsWritesAcrossRestartsOfBothSides) {
  for (const Ids& returning : {Ids{2, 3}, {3}}) {
    Site site;
    recover_behind(site, {2, 3}, kHigh);
    for (int start = 0; start < 3; ++start) {
      site.start(returning);
      site.run_for(3s);
      EXPECT_EQ(site.node(3).kept_groups(), (std::set{GroupId(0), GroupId(1)}));
      EXPECT_EQ(site.node(3).successors(), std::set{NodeId(1)});
      EXPECT_FALSE(site.is_recovered(3));
      EXPECT_EQ(site.leaders_among(returning), 0);
      EXPECT_FALSE(site.write(3, "stale"));
      EXPECT_EQ(site.leaders_among({1}), 1);
      EXPECT_TRUE(site.write(1, "after"));
      EXPECT_TRUE(site.node(1).parted_peers().empty());
      site.start({1});
    }
  }
}

TEST(HoldsTest, AnOperatorChoosesEitherSide) {
  for (const std::string way : {"empties the old", "empties n1", "recovers n2"}) {
    SCOPED_TRACE(way);
    Site site;
    recover_behind(site, {2, 3}, kLow);
    site.start({2, 3});
    site.run_for(2s);
    if (way == "recovers n2") {
      site.stop({1});
      site.run_for(2s);
      ASSERT_TRUE(site.follow_advice(2));
    }
    for (const std::size_t number : way == "empties the old" ? Ids{2, 3} : Ids{1})
      site.replace_disk(number);
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
    EXPECT_EQ(site.leaders_among({1, 2, 3}), 1);
    EXPECT_EQ(site.has(3, "after"), way == "empties the old");
    EXPECT_EQ(site.has(1, kLow), way != "empties the old");
  }
}

TEST(HoldsTest, AMachineWithOnlyTheNodesOwnWritesRejoins) {
  Site site;
  recover_behind(site, {2, 3}, kv::spread("s3") + "s3/time");
  site.start({2, 3});
  EXPECT_TRUE(site.are_ready({1, 2, 3}));
  EXPECT_TRUE(site.node(2).successors().empty());
  EXPECT_TRUE(site.has(2, "after"));
}

TEST(HoldsTest, AMachineKeepsChunksWhoseObjectMayLieInAnotherGroup) {
  Site site;
  recover_behind(site, {2, 3}, kv::spread("bucket") + "s3/chunk/bucket/0");
  site.start({2, 3});
  site.run_for(3s);
  EXPECT_EQ(site.node(2).successors(), std::set{NodeId(1)});
  EXPECT_FALSE(site.is_recovered(2));
}

TEST(HoldsTest, AGroupThatWasNotRecoveredKeepsItsVoters) {
  Site site;
  leave_n1_behind(site, {2, 3}, kLow);
  ASSERT_TRUE(site.recover_only(1, GroupId(0)));
  site.start({2, 3});
  site.run_for(4s);
  EXPECT_EQ(site.node(2).kept_groups(), std::set{GroupId(0)});
  EXPECT_TRUE(site.write(1, kHigh));
  for (const std::size_t number : {2, 3}) {
    site.replace_disk(number);
    EXPECT_TRUE(site.are_ready({1, number}));
  }
  EXPECT_TRUE(site.has(3, kHigh));
}

TEST(HoldsTest, ANodeThatReachesOnlyTheOldSideStopsToo) {
  Site site(5);
  recover_behind(site, {2, 3, 4, 5}, kLow);
  site.cut_from_m1 = {3, 4, 5};
  site.start({2});
  site.run_for(2s);
  site.stop({1});
  site.start({3, 4, 5});
  site.run_for(3s);
  EXPECT_EQ(site.leaders_among({2, 3, 4, 5}), 0);
  EXPECT_FALSE(site.write(4, "stale"));
  site.cut_from_m1 = {};
  site.replace_disk(1);
  EXPECT_TRUE(site.are_ready({1, 2, 3, 4, 5}));
  EXPECT_TRUE(site.has(1, kLow));
}

TEST(HoldsTest, AHoldThatACrashHasKeptEndsIfTheNodeHasEnteredItsEpoch) {
  Site site;
  recover_behind(site, {2, 3}, kv::spread("s3") + "s3/time");
  site.start({3});
  ASSERT_TRUE(site.are_ready({1, 3}));
  const raft::Raft& founder = site.node(1).raft().core(GroupId(0));
  const Hold waiting{NodeId(1),    founder.incarnation(), raft::epoch_of(founder.current_term()),
                     {GroupId(0)}, /*keeper=*/{},         /*is_first_hand=*/true};
  site.stop({3});
  site.machine(3).start([&](Env& env) {
    Timeline timeline(env);
    ASSERT_TRUE(timeline.open(Deadline::never()));
    EXPECT_TRUE(timeline.hold(waiting));
    env.scheduler.sleep_for(500ms);  // It stores the hold meanwhile.
  });
  site.run_for(1s);
  site.start({3});
  EXPECT_TRUE(site.are_ready({3}));
  EXPECT_TRUE(site.node(3).successors().empty());
}

TEST(HoldsTest, ASupersededMachineDoesNotKeepTheLeadOfAHealthyDefaultGroup) {
  Site site(5);
  const Ids all{1, 2, 3, 4, 5};
  const GroupId small(1);
  for (const NodeId id : {NodeId(4), NodeId(5)}) {
    ASSERT_TRUE(site.at_leader(all, small, [&](raft::RaftNode& raft, Deadline deadline) {
      const raft::LogIndex now = raft.core(small).configuration().index;
      return raft.change_configuration(small, raft::Remove{id}, now, deadline).has_value();
    }));
    site.run_for(2s);
  }
  recover_behind(site, {2, 3}, kHigh);
  site.start({2});
  site.run_for(2s);
  ASSERT_EQ(site.node(2).kept_groups(), std::set{small});
  ASSERT_TRUE(site.at_leader({1, 4, 5}, GroupId(0), [](raft::RaftNode& raft, Deadline deadline) {
    return raft.transfer_leadership(GroupId(0), NodeId(2), deadline).has_value();
  }));
  site.stop({4});
  site.run_for(2s);
  EXPECT_EQ(site.leaders_among({1, 5}), 1);
  EXPECT_TRUE(site.write(1, kLow)) << "g0 needs the vote of n2";
}

TEST(HoldsTest, ASecondRecoveryDoesNotHideTheFirst) {
  Site site;
  recover_behind(site, {2, 3}, kLow);
  site.replace_disk(2);
  ASSERT_TRUE(site.are_ready({1, 2}));
  site.stop({1});
  site.run_for(2s);
  ASSERT_TRUE(site.follow_advice(2));
  site.start({3});
  site.run_for(3s);
  EXPECT_EQ(site.node(3).successors(), std::set{NodeId(2)});
  EXPECT_FALSE(site.is_recovered(3));
}

TEST(HoldsTest, NoRecoveryOfTheOtherSideOverwritesAKeptReplica) {
  Site site;
  recover_behind(site, {2, 3}, kLow);
  site.replace_disk(2);
  site.start({3});
  ASSERT_TRUE(site.are_ready({1, 2}));
  site.stop({1});
  site.run_for(2s);
  EXPECT_FALSE(site.follow_advice(2));
  EXPECT_FALSE(site.is_recovered(3));
  site.stop({3});
  EXPECT_TRUE(site.follow_advice(2));
}

TEST(ImagesTest, TheNodesGoOnFromTheNewestImageOnceEveryVoterAnswers) {
  for (const Ids& order : {Ids{1, 2}, {2, 1}, {3, 2, 1}, {2, 3, 1}, {5, 1, 4, 2, 3}}) {
    for (const std::size_t late : {order.front(), order.back()}) {
      SCOPED_TRACE(fmt::format("{} voters, n{} is late", order.size(), late));
      Site site(order.size());
      site.copy_in_turn(order);
      site.restore(order);
      site.start(order);
      site.stop({late});
      site.run_for(3s);
      EXPECT_FALSE(site.is_recovered(order[late == order[1] ? 0 : 1]));
      site.start({late});
      EXPECT_TRUE(site.are_ready(order));
      EXPECT_TRUE(site.has(1, "before " + Site::name(order.back())));
      EXPECT_TRUE(site.node(1).resumed_from_ms());
    }
  }
}

TEST(ImagesTest, ALearnerWithTheNewestImageLosesNothingWheneverItStarts) {
  for (const Duration delay : {1s, 5s}) {
    Site site;
    site.start({4});
    site.run_for(2s);
    site.copy_in_turn({1, 2, 3, 4});
    site.restore({1, 2, 3, 4});
    site.start({1, 2, 3});
    site.run_for(delay);
    site.start({4});
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
    const bool is_in_time = delay == 1s;
    EXPECT_EQ(site.has(1, "before m4"), is_in_time);
    EXPECT_EQ(site.is_recovered(4), is_in_time);
    EXPECT_EQ(site.node(1).parted_peers().empty(), is_in_time);
  }
}

// The recovery has surveyed the others, and waits for the slow disk of n2.
TEST(ImagesTest, ALearnerWithTheNewestImageThatConnectsDuringTheRecoveryTakesPart) {
  Site site;
  site.start({4});
  site.run_for(2s);
  site.copy_in_turn({1, 2, 3, 4});
  site.restore({1, 2, 3, 4});
  site.start({1, 2, 3});
  site.run_for(1s);
  for (int step = 0; step < 10'000 && !site.is_recovered(1); ++step) site.run_for(1ms);
  site.machine(2).disk().slow_down(50ms);
  site.start({4});
  site.run_for(2s);
  site.machine(2).disk().slow_down(0ms);
  site.run_for(5s);
  EXPECT_TRUE(site.are_ready({1, 2, 3, 4}));
  EXPECT_TRUE(site.has(1, "before m4"));
}

TEST(ImagesTest, ALateLearnerThatHasNoLaterWriteRejoins) {
  Site site;
  site.start({4});
  site.run_for(2s);
  site.copy_in_turn({1, 2, 3});
  site.run_for(3s);
  site.restore({1, 2, 3});
  site.stop({4});
  site.start({1, 2, 3});
  site.run_for(5s);
  ASSERT_TRUE(site.write(1, "since"));
  site.start({4});
  EXPECT_TRUE(site.are_ready({1, 2, 3, 4}));
  EXPECT_TRUE(site.has(4, "since"));
}

TEST(ImagesTest, AnEmptyDiskAmongTheImagesNeedsAnOperator) {
  Site site;
  site.copy_in_turn({1, 2});
  site.restore({1, 2, 3});
  site.start({1, 2, 3});
  site.run_for(5s);
  EXPECT_FALSE(site.is_recovered(1));
  EXPECT_EQ(site.node(1).obstacle_to_resuming(), "n3 has lost its disk, or the end of its log");
}

// n4 joins after the images, and is not restored.
void restore_without_n4(Site& site, bool are_of_one_moment) {
  are_of_one_moment ? site.copy({1, 2, 3}) : site.copy_in_turn({1, 2, 3});
  site.start({4});
  site.run_for(2s);
  for (int count = 0; count < 100; ++count) ASSERT_TRUE(site.write(1, "abandoned"));
  site.run_for(1s);
  site.stop({4});
  site.restore({1, 2, 3});
  site.start({1, 2, 3});
  ASSERT_TRUE(site.are_ready({1, 2, 3}));
  ASSERT_TRUE(site.write(1, "since"));
}

TEST(ImagesTest, AMachineFromBeforeTheRestoreTakesNoVoteAlsoAfterARestart) {
  for (const bool are_of_one_moment : {true, false}) {
    SCOPED_TRACE(are_of_one_moment);
    Site site;
    restore_without_n4(site, are_of_one_moment);
    for (const Ids& started : {Ids{4}, {1, 2, 3}}) {
      site.start(started);
      EXPECT_TRUE(site.are_ready({1, 2, 3}));
      EXPECT_TRUE(site.has(2, "since"));
      EXPECT_FALSE(site.node(3).rollback().noticed_ms());
      EXPECT_EQ(site.node(1).parted_peers(), std::vector{NodeId(4)});
      EXPECT_FALSE(site.is_recovered(4));
    }
  }
}

// A recovery from images has no forks, so only the refusal saves this machine's writes.
TEST(ImagesTest, AMachineFromBeforeTheRestoreDoesNotGetInByAHold) {
  for (const bool is_first_hand : {false, true}) {
    SCOPED_TRACE(is_first_hand);
    Site site;
    restore_without_n4(site, /*are_of_one_moment=*/false);
    // The logs outgrow what n4 recalls of them, so it is no witness.
    for (int count = 0; count < 200; ++count) ASSERT_TRUE(site.write(1, "since"));
    site.start({1, 2, 3});
    ASSERT_TRUE(site.are_ready({1, 2, 3}));
    site.machine(4).start([is_first_hand](Env& env) {
      Timeline own(env);
      own.hold({NodeId(5), Incarnation(5), raft::Epoch(1), {GroupId(1)}, {}, is_first_hand});
      env.scheduler.sleep_for(100ms);
      Timeline of_peer(env);
      (void)of_peer.hear(own.news(), [](NodeId) { return false; });
      EXPECT_EQ(of_peer.holds().size(), 1U);
      EXPECT_FALSE(of_peer.judges_for_itself());
      EXPECT_EQ(own.judges_for_itself(), is_first_hand);
    });
    site.run_for(1s);
    site.start({4});
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
    EXPECT_FALSE(site.is_recovered(4));
    EXPECT_EQ(site.node(1).parted_peers(), std::vector{NodeId(4)});
  }
}

// Only one of the two nodes has a log that the first attempt has begun.
TEST(ImagesTest, EveryNodeLearnsOfTheFirstAttemptWhicheverNewsComesFirst) {
  const recovery::ResumePoint first{raft::Epoch(1025), {}, kv::Timestamp(40)};
  const recovery::ResumePoint second{raft::Epoch(2049), {}, kv::Timestamp(900)};
  const auto is_at_hand = [](NodeId) { return true; };
  Site site(1);
  site.machine(2).start([&](Env& env) {
    for (const bool is_news_first : {false, true}) {
      Timeline begun(env);
      Timeline behind(env);
      CHECK(begun.store_point(first, {}) && behind.store_point(first, {}));
      CHECK(behind.store_point(second, {}));
      if (is_news_first) (void)begun.hear(behind.news(), is_at_hand, {first.epoch});
      env.scheduler.sleep_for(100ms);
      CHECK(begun.store_point(second, {first.epoch}));
      (void)behind.hear(begun.news(), is_at_hand);
      EXPECT_EQ(last_stamp_for(begun.resumed(), raft::Epoch()), first.last_stamp);
      EXPECT_EQ(last_stamp_for(behind.resumed(), raft::Epoch()), first.last_stamp);
    }
  });
  site.run_for(1s);
  EXPECT_FALSE(site.machine(2).is_running());
}

TEST(ImagesTest, AMachineFromBeforeTheRestoreDoesNotGetInThroughAReplacedDisk) {
  for (const bool are_of_one_moment : {true, false}) {
    for (const std::string n4 : {"runs", "starts with it", "starts last", "waits for all"}) {
      SCOPED_TRACE(fmt::format("one moment: {}, n4 {}", are_of_one_moment, n4));
      Site site;
      restore_without_n4(site, are_of_one_moment);
      if (n4 == "runs" || n4 == "waits for all") site.start({4});
      site.run_for(2s);
      if (n4 != "runs") site.stop({4});
      for (const std::size_t number : n4 == "waits for all" ? Ids{3, 2, 1} : Ids{1}) {
        site.replace_disk(number);
        if (n4 == "starts with it") site.start({4});
        ASSERT_TRUE(site.are_ready({1, 2, 3}));
      }
      ASSERT_TRUE(site.make_leader(1));
      const auto log_of_n4 = [&] { return site.node(4).raft().core(GroupId(0)).last_log_term(); };
      if (n4 == "starts last" || n4 == "waits for all") site.start({4});
      EXPECT_TRUE(site.are_ready({1, 2, 3}));
      EXPECT_TRUE(site.has(2, "since"));
      EXPECT_FALSE(site.node(4).raft().core(GroupId(0)).leader());
      EXPECT_LT(log_of_n4(), site.node(1).raft().core(GroupId(0)).last_log_term());
      EXPECT_EQ(site.is_recovered(2), !are_of_one_moment);
      EXPECT_EQ(site.node(1).parted_peers(), std::vector{NodeId(4)});
    }
  }
}

TEST(ImagesTest, TheRefusalOfAnOldDiskDoesNotKeepOutItsImage) {
  for (const bool are_of_one_moment : {true, false}) {
    SCOPED_TRACE(are_of_one_moment);
    Site site;
    are_of_one_moment ? site.copy({1, 2, 3}) : site.copy_in_turn({1, 2, 3});
    for (int count = 0; count < 100; ++count) ASSERT_TRUE(site.write(1, "abandoned"));
    site.run_for(1s);
    site.put_disk(3, 14);
    site.restore({1, 2, 3});
    site.start({1, 2, 3});
    ASSERT_TRUE(site.are_ready({1, 2, 3}));
    ASSERT_TRUE(site.write(1, "since"));
    site.run_for(1s);
    site.stop({3});
    site.copy({3});
    site.put_disk(14, 3);
    site.start({3});
    EXPECT_TRUE(site.are_ready({1, 2}));
    EXPECT_EQ(site.node(1).parted_peers(), std::vector{NodeId(3)});
    site.restore({3});
    site.start({3});
    EXPECT_TRUE(site.are_ready({1, 2, 3}));
  }
}

TEST(ImagesTest, ANodeThatWasDownWhileADiskWasReplacedRejoins) {
  Site site(5);
  site.stop({5});
  site.replace_disk(1);
  ASSERT_TRUE(site.are_ready({1, 2, 3, 4}));
  ASSERT_TRUE(site.make_leader(1));
  site.start({5});
  EXPECT_TRUE(site.are_ready({1, 2, 3, 4, 5}));
  EXPECT_TRUE(site.node(1).parted_peers().empty());
}

TEST(ImagesTest, NoRecoveryChoosesBetweenTwoTimelines) {
  Site site;
  restore_without_n4(site, /*are_of_one_moment=*/true);
  site.stop({1, 2, 3});
  for (const std::size_t number : {4, 1, 2, 3}) {  // Each meets n4 before it has served.
    site.start({number});
    site.run_for(2s);
  }
  EXPECT_FALSE(site.is_recovered(1));
  EXPECT_NE(site.node(1).obstacle_to_resuming().find("two timelines"), std::string::npos);
  site.stop({4});
  EXPECT_TRUE(site.are_ready({1, 2, 3}));
  EXPECT_TRUE(site.has(2, "since"));
}

TEST(ImagesTest, AnOperatorGivesUpTheLastWriteOfADeposedLeader) {
  Site site;
  ASSERT_TRUE(site.make_leader(1));
  ASSERT_TRUE(site.write(1, "acknowledged"));
  site.network().isolate(site.machine(1));
  ASSERT_FALSE(site.write(1, "unanswered"));
  site.run_for(3s);  // The others elect a leader, which writes nothing.
  site.copy({1, 2});
  site.network().heal_all();
  site.run_for(5s);
  site.copy({3});
  site.restore({1, 2, 3});
  site.start({1, 2, 3});
  site.run_for(5s);
  EXPECT_FALSE(site.is_recovered(1));
  EXPECT_TRUE(site.node(1).obstacle_to_resuming().contains("n3 and n1 are of two timelines"))
      << site.node(1).obstacle_to_resuming();
  ASSERT_TRUE(site.follow_advice(1));
  EXPECT_TRUE(site.are_ready({1, 2, 3}));
  EXPECT_TRUE(site.has(1, "acknowledged"));
  EXPECT_FALSE(site.has(1, "unanswered"));
}

}  // namespace keelson::copies_test
