// What adapters are promised of versions and of writes, on nodes whose clocks differ.
#include <gtest/gtest.h>

#include <map>

#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t kGroupCount = 4;

class VersionsTest : public testing::Test {
 protected:
  VersionsTest() : nodes_(3, kGroupCount) {
    for (std::uint64_t group = 0; group < kGroupCount; ++group) nodes_.elect(GroupId(group));
    nodes_.cluster().machine(1).clock().set_wall_offset(-700);
    nodes_.cluster().machine(2).clock().set_wall_offset(700);
    nodes_.run_for(1s);
  }

  // A version, and the time of the node that has asked for it before and after.
  struct Written {
    kv::Timestamp before, version, after;
  };
  Written write(std::size_t number, const Bytes& key) {
    return nodes_.on(number, [&](Node& node) {
      kv::Coordinator& store = node.coordinator();
      const kv::Timestamp before = store.now();
      const auto outcome = store.execute({.token = key, .mutations = {{key, Bytes("v")}}},
                                         Deadline::in(store.scheduler().clock(), 5s));
      CHECK(outcome.has_value() && outcome->applied);
      return Written{before, kv::Timestamp(outcome->version), store.now()};
    });
  }

  WorldOfNodes nodes_;
};

TEST_F(VersionsTest, WhatIsExecutedIsNotBeforeTheTimeOfTheNodeThatAsks) {
  for (std::size_t round = 0; round < 5; ++round) {
    for (std::size_t number = 1; number <= 3; ++number) {
      for (char spread = 1; spread < 120; spread = static_cast<char>(spread + 17)) {
        const Written written =
            write(number, Bytes(1, spread) + std::to_string(round * 3 + number));
        EXPECT_GE(written.version, written.before);
        EXPECT_GE(written.after, written.version);
      }
    }
    const std::size_t leader = nodes_.leader(GroupId(1));
    (void)nodes_.on(leader, [&](Node& node) {
      return node.raft().transfer_leadership(
          GroupId(1), std::nullopt, Deadline::in(node.coordinator().scheduler().clock(), 2s));
    });
    nodes_.run_for(200ms);
  }
}

TEST_F(VersionsTest, TimeGoesOnWhereNothingIsLedOrAsked) {
  kv::Timestamp before[3];
  const auto time_of = [&](std::size_t i) {
    return nodes_.cluster().node(i + 1)->coordinator().now();
  };
  for (std::size_t i = 0; i < 3; ++i) before[i] = time_of(i);
  nodes_.run_for(10s);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_GT(kv::ms_of(time_of(i)), kv::ms_of(before[i]) + 8000) << "n" << i + 1;
    EXPECT_GT(kv::ms_of(before[i]), 0);
  }
}

TEST_F(VersionsTest, EachNodeHearsOfWhatItsReplicasApply) {
  struct Heard : kv::WriteListener {
    void on_write(BytesView key, const kv::VersionedValue* value) override {
      versions[Bytes(key)] = value == nullptr ? 0 : value->version;
    }
    void on_replaced() override {}
    std::map<Bytes, std::uint64_t> versions;
  } heard[3];
  for (std::size_t i = 0; i < 3; ++i) {
    nodes_.cluster().node(i + 1)->coordinator().set_write_listener(&heard[i]);
    EXPECT_TRUE(nodes_.cluster().node(i + 1)->coordinator().hears_of("key"));
  }
  const Written written = write(1, "key");
  nodes_.run_for(1s);
  for (std::size_t i = 0; i < 3; ++i) {
    EXPECT_EQ(heard[i].versions["key"], written.version.value);
    nodes_.cluster().node(i + 1)->coordinator().set_write_listener(nullptr);
  }
}

}  // namespace
}  // namespace keelson
