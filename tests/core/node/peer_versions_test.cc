#include <gtest/gtest.h>

#include "core/node/cluster_shape.h"
#include "core/raft/protocol_version.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

std::uint32_t version_of(bool is_new) {
  return is_new ? raft::kProtocolVersionMax : raft::kProtocolVersionMin;
}

std::uint32_t stored_version(WorldOfNodes& nodes, std::size_t number) {
  const ClusterIdentity cluster = nodes.cluster().node(number)->cluster();
  std::optional<std::uint32_t> version;
  nodes.cluster().machine(number).spawn("reader", [&](Env& env) {
    version = read_shape(env, cluster, Deadline::never())->lowest_version;
  });
  CHECK(nodes.world().run_until([&] { return version.has_value(); },
                                nodes.world().now() + std::chrono::seconds(1)));
  return *version;
}

TEST(PeerVersionsTest, APeerThatIsDownCountsWithItsLastVersion) {
  WorldOfNodes nodes;
  nodes.elect();
  sim::Machine& peer = nodes.cluster().machine(3);
  peer.kill();
  for (const bool is_new : {false, true, false}) {
    nodes.cluster().set_protocol_version(3, version_of(is_new));
    peer.restart();
    nodes.run_for(std::chrono::seconds(3));
    EXPECT_EQ(stored_version(nodes, 1), version_of(is_new));
    peer.kill();
    nodes.run_for(std::chrono::seconds(3));
    EXPECT_EQ(stored_version(nodes, 2), version_of(is_new));
  }
}

TEST(PeerVersionsTest, TheLowestVersionOutlastsRestartsAndReachesNodesThatMissedIt) {
  for (const bool is_new : {false, true}) {
    for (const std::string n1 : {"restarts", "was down", "is wiped", "is cut from it"}) {
      SCOPED_TRACE(n1);
      WorldOfNodes nodes(5);
      scenarios::Cluster& cluster = nodes.cluster();
      nodes.run_for(std::chrono::seconds(2));
      if (n1 == "was down") cluster.machine(1).kill();
      cluster.reroute([&](std::size_t from, const Address& to) {
        const bool is_cut = (from == 1 && to == "n5:7000") || (from == 5 && to == "n1:7000");
        return is_cut && n1 == "is cut from it" ? "n1:1" : to;
      });
      cluster.machine(5).kill();
      cluster.set_protocol_version(5, version_of(is_new));
      cluster.machine(5).restart();
      nodes.run_for(std::chrono::seconds(2));
      if (n1 != "is cut from it") {
        for (sim::Machine* const machine : cluster.machines()) machine->kill();
        if (n1 == "is wiped") cluster.machine(1).disk().fill({});
        for (const std::size_t number : {1, 2, 3, 4}) cluster.machine(number).restart();
        nodes.run_for(std::chrono::seconds(3));
      }
      EXPECT_EQ(stored_version(nodes, 1), version_of(is_new));
    }
  }
}

}  // namespace
}  // namespace keelson
