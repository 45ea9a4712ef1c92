// ImageEpisode: an episode that takes images of disks. Nodes are named by their positions, from 0.
#pragma once

#include <algorithm>
#include <functional>
#include <vector>

#include "scenarios/node/storms/built_in_script.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

class ImageEpisode : public DrawnEpisode {
 protected:
  using DrawnEpisode::DrawnEpisode;

  // A mark lacks a batch that is being synced, and the seals and cuts of a node by itself.
  static constexpr std::uint64_t kUntoldBatches = 8;

  // How far the log of an image has come.
  struct Age {
    Incarnation directory;
    std::uint64_t batches_max;
  };

  // Lets the storm go on for up to ten election timeouts.
  bool holds_soon(const std::function<bool()>& condition) {
    for (int look = 0; look < 100 && !condition(); ++look) {
      sleep(timeout_ / 10);
    }
    return condition();
  }
  bool await_running(const std::vector<std::size_t>& nodes) {
    const auto runs = [this](std::size_t node) { return cluster_.node(node + 1) != nullptr; };
    return holds_soon([&] { return std::ranges::all_of(nodes, runs); });
  }

  // REQUIRES: the node runs.
  Age age_of(std::size_t node) const {
    const auto text = cluster_.machine(node + 1).disk().read_visible("IDENTITY");
    return {storage::decode_identity(text.value_or(""))->incarnation,
            cluster_.node(node + 1)->marks().own().synced + kUntoldBatches};
  }

  // This is the assumption of docs/claim.md. Any peer may lose power, and be the first to connect.
  bool have_peers_seen_more(const std::vector<std::size_t>& imaged,
                            const std::vector<Age>& ages) const {
    for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
      if (std::ranges::count(imaged, peer) > 0) continue;
      const auto file = cluster_.machine(peer + 1).disk().read_durable(raft::PeerMarks::kPath);
      auto marks = raft::PeerMarks::decode(file.value_or(""));
      for (const Age& age : ages) {
        if (marks[age.directory].synced <= age.batches_max) return false;
      }
    }
    return true;
  }

  const Duration timeout_ = storm_.config().election_timeout;
};

}  // namespace keelson::scenarios
