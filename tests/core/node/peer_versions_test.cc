#include <gtest/gtest.h>

#include "core/node/peer_versions.h"
#include "core/raft/protocol_version.h"
#include "core/sqs/store/call.h"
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
