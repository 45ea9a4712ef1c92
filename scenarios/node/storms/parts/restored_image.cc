// A machine starts from an older image of its disks, while other faults go on.
#include <algorithm>

#include "core/node/readiness.h"
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

class RestoredImage : public DrawnEpisode {
 public:
  RestoredImage(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "hypervisor") {}

  void play() override {
    storm_.rage_on(std::chrono::seconds(1));
    const auto runs = [this](std::size_t node) { return cluster_.node(node + 1) != nullptr; };
    if (!wait_up_to(timeout_) || !await([&] { return std::ranges::all_of(victims_, runs); }))
      return;
    if (storm_.nemesis().budget().harmed_count() > 0) return;
    for (const std::size_t node : victims_) take_image(node);
    if (!await([this] { return have_all_peers_seen_more(); })) return;
    // The victim's promises matter most if one peer misses them, and the leader then goes down.
    if (chance_.chance(600'000)) {
      const FaultKind kind = chance_.chance(500'000) ? FaultKind::pause : FaultKind::isolate;
      strike(kind, chance_.choose(cluster_.size()), 3 * timeout_);
    }
    // Another episode may have wiped a disk meanwhile.
    if (!wait_up_to(3 * timeout_) || storm_.oracles().has_wiped()) return;
    if (storm_.nemesis().budget().harmed_count() > 0) return;
    const auto leader = storm_.latest_leader();
    if (leader && chance_.chance(600'000)) strike(FaultKind::crash, *leader, 4 * timeout_);
    restore();
  }

  void after_healing() override {
    const auto has_rejoined = [this](std::size_t position) {
      const Node* const node = cluster_.node(position + 1);
      return node != nullptr && node->rollback().noticed_ms() &&
             node->groups_before_rollback().empty() && node->readiness().is_node_ready();
    };
    if (is_restored_ &&
        context_.demand("rollback", "after faults ended, a restored machine did not rejoin",
                        2 * storm_.options().liveness_bound,
                        [&] { return std::ranges::all_of(victims_, has_rejoined); })) {
      context_.report.reached("rollback: a restored machine rejoined");
    }
  }

 private:
  struct Image {
    Incarnation directory;
    std::uint64_t batches_max;
    std::function<void()> restore;
  };

  bool await(const std::function<bool()>& condition) {
    for (int look = 0; look < 100 && !condition(); ++look) {
      if (!context_.run_for(timeout_ / 10)) return false;
    }
    return condition();
  }

  void strike(FaultKind kind, std::size_t node, Duration duration) {
    storm_.nemesis().strike({.kind = kind, .duration = duration, .targets = {node}});
  }

  void take_image(std::size_t node) {
    // The mark lacks a batch that is being synced, and the seals and cuts of a node by itself.
    constexpr std::uint64_t kUntold = 8;
    const auto text = cluster_.machine(node + 1).disk().read_visible("IDENTITY");
    const Incarnation directory = storage::decode_identity(text.value_or(""))->incarnation;
    const std::uint64_t synced = cluster_.node(node + 1)->marks().own().synced;
    auto restore = storm_.take_image(node, directory);
    images_.push_back({directory, synced + kUntold, std::move(restore)});
  }

  // This is the assumption of docs/claim.md. Any peer may lose power, and be the first to connect.
  bool have_all_peers_seen_more() const {
    for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
      if (std::ranges::count(victims_, peer) > 0) continue;
      const auto file = cluster_.machine(peer + 1).disk().read_durable(raft::PeerMarks::kPath);
      auto marks = raft::PeerMarks::decode(file.value_or(""));
      for (const Image& image : images_) {
        if (marks[image.directory].synced <= image.batches_max) return false;
      }
    }
    return true;
  }

  void restore() {
    const auto start = storm_.nemesis().strike_until(
        {.kind = FaultKind::crash, .targets = {victims_[0]}}, "to start it from an older image");
    for (const Image& image : images_) image.restore();
    context_.world.ledger().injected("disk.rolled_back");
    context_.world.ledger().effective("disk.rolled_back");
    is_restored_ = true;
    storm_.keep_all_nodes();
    start();
    storm_.rage_on(4 * timeout_);
  }

  const Duration timeout_ = storm_.config().election_timeout;
  const std::vector<std::size_t> victims_ =
      with_siblings(chance_.choose(storm_.config().peers.size()));
  std::vector<Image> images_;
  bool is_restored_ = false;
};

}  // namespace

void add_restored_image(StormDraft& draft) {
  draft.add_episode<RestoredImage>();
}

}  // namespace keelson::scenarios
