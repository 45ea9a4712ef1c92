// One machine, or all, start from older images of their disks, while other faults go on.
#include <algorithm>
#include <map>

#include "core/node/readiness.h"
#include "scenarios/node/storms/parts/images.h"

namespace keelson::scenarios {

namespace {

class Restoring : public ImageEpisode {
 public:
  void after_healing() override {
    const auto has_rejoined = [this](std::size_t position) {
      const Node* const node = cluster_.node(position + 1);
      return node != nullptr && node->rollback().noticed_ms() &&
             node->groups_before_rollback().empty() && node->readiness().is_node_ready();
    };
    if (!is_restored_) return;
    await("rollback", "after faults ended, a restored machine did not rejoin",
          2 * storm_.options().liveness_bound,
          [&] { return std::ranges::all_of(victims_, has_rejoined); });
    reached(success_);
  }

 protected:
  Restoring(StormDraft& draft, const std::string& name, const char* success)
      : ImageEpisode(draft, name), success_(success) {}

  // Returns true once every node that has no image yet has seen a later state of these.
  bool take_images(const std::vector<std::size_t>& nodes) {
    if (!await_running(nodes) || storm_.nemesis().budget().harmed_count() > 0) return false;
    std::vector<Age> ages;
    for (const std::size_t node : nodes) {
      victims_.push_back(node);
      ages.push_back(age_of(node));
      restores_.push_back(storm_.take_image(node, ages.back().directory));
    }
    return holds_soon([&] { return have_peers_seen_more(victims_, ages); });
  }

  // Another episode may have wiped a disk meanwhile.
  bool are_disks_whole() {
    return !storm_.oracles().has_wiped() && storm_.nemesis().budget().harmed_count() == 0;
  }

  void restore(const FaultAction& outage) {
    const auto start = storm_.nemesis().strike_until(outage, "to start it from an older image");
    for (const auto& put_back : restores_) put_back();
    context_.world.ledger().injected("disk.rolled_back");
    context_.world.ledger().effective("disk.rolled_back");
    is_restored_ = true;
    storm_.keep_all_nodes();
    start();
    storm_.rage_on(4 * timeout_);
  }

 private:
  const char* const success_;
  std::vector<std::size_t> victims_;
  std::vector<std::function<void()>> restores_;
  bool is_restored_ = false;
};

class RestoredImage : public Restoring {
 public:
  explicit RestoredImage(StormDraft& draft)
      : Restoring(draft, "hypervisor", "rollback: a restored machine rejoined") {}

  void play() override {
    storm_.rage_on(std::chrono::seconds(1));
    sleep_up_to(timeout_);
    if (!take_images(machine_)) return;
    // The victim's promises matter most if one peer misses them, and the leader then goes down.
    if (chance_.chance(600'000)) {
      const FaultKind kind = chance_.chance(500'000) ? FaultKind::pause : FaultKind::isolate;
      strike(kind, {1 + chance_.choose(size())}, 3 * timeout_);
    }
    sleep_up_to(3 * timeout_);
    if (!are_disks_whole()) return;
    const auto leader = storm_.latest_leader();
    if (leader && chance_.chance(600'000)) strike(FaultKind::crash, {*leader + 1}, 4 * timeout_);
    restore({.kind = FaultKind::crash, .targets = {machine_[0]}});
  }

 private:
  const std::vector<std::size_t> machine_ =
      with_siblings(draw_victim(storm_.config().peers.size()));
};

// A backup tool takes one image after the other, while clients write. The last is taken when its
// machine has every applied entry, and the power fails at that moment. So no write is given up: the
// nodes must recover without an operator, and all oracles go on.
class ClusterImages : public Restoring {
 public:
  explicit ClusterImages(StormDraft& draft)
      : Restoring(draft, "snapshotter", "rollback: a cluster went on from its images") {}

  void play() override {
    const std::size_t count = cluster_.size();
    const std::size_t newest = draw_victim(count);
    if (count == 1) return;
    // Most faults would keep the machines from seeing each other's later states.
    calm_down();
    for (std::size_t turn = 1; turn < count; ++turn) {
      if (!take_images({(newest + turn) % count})) return;
    }
    storm_.rage_on(2 * timeout_);
    const auto has_all = [&] { return has_every_applied_entry(newest); };
    sleep_up_to(2 * timeout_);
    if (!holds_by(now() + 4 * timeout_, has_all) || !are_disks_whole()) return;
    // The older images must wait for a voter that starts late.
    const std::size_t late = chance_.choose(count);
    if (chance_.chance(400'000)) strike(FaultKind::crash, {late + 1}, 4 * timeout_);
    restore({.kind = FaultKind::crash_all, .targets = {}});
  }

  Turn turn() const override { return Turn::last; }

  void on_applied(GroupId group, const raft::Entry& entry) override {
    applied_[group] = std::max(applied_[group], {entry.index, entry.term});
  }

 private:
  bool has_every_applied_entry(std::size_t node) const {
    return std::ranges::all_of(applied_, [&](const auto& last) {
      return storm_.oracles().raft().has_stored(cluster_.id_of(node + 1), last.first, last.second);
    });
  }

  std::map<GroupId, raft::LogStart> applied_;
};

}  // namespace

void add_restored_image(StormDraft& draft) {
  draft.add_episode<RestoredImage>();
}

void add_cluster_images(StormDraft& draft) {
  draft.allow_calm();
  draft.add_episode<ClusterImages>();
}

}  // namespace keelson::scenarios
