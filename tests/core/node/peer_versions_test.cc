#include <gtest/gtest.h>

#include "core/node/peer_versions.h"
#include "core/raft/protocol_version.h"
#include "core/sqs/store/call.h"
#include "sim/disk/sim_disk.h"
#include "tests/core/node/world_of_nodes.h"

namespace keelson {
namespace {

TEST(PeerVersionsTest, APeerThatIsDownCountsWithItsLastVersion) {
  WorldOfNodes nodes;
  nodes.elect();
  sim::Machine& peer = nodes.cluster().machine(3);
  peer.kill();
  for (const bool is_new : {false, true, false}) {
    nodes.cluster().set_protocol_version(3, raft::kVersionOfStreams - (is_new ? 0 : 1));
    peer.restart();
    nodes.run_for(std::chrono::seconds(3));
    const auto takes_new_settings = [](Node& node) {
      return api::sqs::check_upgraded(node.queues(), "queue policies").has_value();
    };
    EXPECT_EQ(nodes.on(1, takes_new_settings), is_new);
    peer.kill();
    nodes.run_for(std::chrono::seconds(3));
    EXPECT_EQ(nodes.on(2, takes_new_settings), is_new);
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
      cluster.set_protocol_version(5, raft::kVersionOfStreams - (is_new ? 0 : 1));
      cluster.machine(5).restart();
      nodes.run_for(std::chrono::seconds(2));
      if (n1 != "is cut from it") {
        for (sim::Machine* const machine : cluster.machines()) machine->kill();
        if (n1 == "is wiped") cluster.machine(1).disk().fill({});
        for (const std::size_t number : {1, 2, 3, 4}) cluster.machine(number).restart();
        nodes.run_for(std::chrono::seconds(3));
      }
      EXPECT_EQ(cluster.node(1)->queues().options.is_upgraded(), is_new);
    }
  }
}

TEST(PeerVersionsTest, AFeedMayWaitForItsPolicyOnlyIfAllNodesCheckDeliveries) {
  WorldOfNodes nodes;
  nodes.elect();
  sim::Machine& peer = nodes.cluster().machine(3);
  for (const bool is_new : {false, true}) {
    peer.kill();
    nodes.cluster().set_protocol_version(3, kVersionOfCheckedDeliveries - (is_new ? 0 : 1));
    peer.restart();
    nodes.run_for(std::chrono::seconds(3));
    const auto may_wait = [](Node& node) {
      return node.queues().options.do_all_nodes_check_deliveries();
    };
    EXPECT_EQ(nodes.on(1, may_wait), is_new);
  }
}

}  // namespace
}  // namespace keelson
