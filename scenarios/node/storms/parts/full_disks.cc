// The parts in which the nodes must recover by themselves on disks that have no room for a second
// copy. They come after the workloads, whose writes would make the room a matter of luck.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "core/kv/command.h"
#include "core/kv/spread.h"
#include "core/state/state_room.h"
#include "scenarios/node/routines/vault.h"
#include "scenarios/node/storms/harm/disk_spots.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/parts/adders.h"
#include "scenarios/node/storms/parts/image_episode.h"
#include "scenarios/node/storms/parts/one_row.h"

namespace keelson::scenarios {

namespace {

// RemovalCosts: tells from the logs how much room a replica may need to save an entry's removals.
// Each of them may change two pages, and copy its value into the history (core/aws/bulk_removal.h).
class RemovalCosts {
 public:
  // Returns 0 for an entry that it has seen before.
  std::uint64_t note(GroupId group, const raft::Entry& entry) {
    if (entry.kind != raft::EntryKind::command || entry.index <= applied_[group]) return 0;
    applied_[group] = entry.index;
    const auto stamped = kv::decode_command(entry.data);
    return stamped
               ? std::visit([this](const auto& each) { return cost_of(each); }, stamped->command)
               : 0;
  }

 private:
  std::uint64_t cost_of(const auto& command) {
    std::uint64_t bytes = 0;
    if constexpr (requires { command.mutations; }) {
      for (const kv::Mutation& each : command.mutations) {
        std::size_t& size = sizes_[each.key];
        if (!each.value) bytes += 2 * (kv::kWalFrameBytes + size);
        size = each.value ? each.value->size() : 0;
      }
    }
    return bytes;
  }

  std::map<GroupId, raft::LogIndex> applied_;
  std::map<Bytes, std::size_t> sizes_;
};

// The ballast is most of each voter's database. Nodes are named by their numbers, from 1.
class FullDisks : public ImageEpisode {
 public:
  // A job may still delete what the workloads have left. The shipped reserve holds the largest such
  // batch, but the small one of these parts does not.
  void on_applied(GroupId group, const raft::Entry& entry) override {
    const std::uint64_t needed = removals_.note(group, entry);
    if (small_disks_.empty() || needed <= config().disk_reserve_bytes) return;
    reached("full disks: a job's batch was larger than the reserve");
    for (const NodeId node : small_disks_) disk(node).leave_free(disk(node).free_bytes() + needed);
  }

 protected:
  static constexpr std::size_t kRowBytes = Vault::kLargeBytes - 1;
  static constexpr std::size_t kBallastBytes = 200 << 10;
  static constexpr std::size_t kRows = kBallastBytes / kRowBytes;

  FullDisks(StormDraft& draft, const std::string& name)
      : ImageEpisode(draft, name), prefix_(kv::spread(name) + "ballast") {
    storm_.keep_all_nodes();
  }

  Bytes key_of(std::size_t row) const { return fmt::format("{}{:04}", prefix_, row); }

  void write_ballast() {
    await_voters();
    place_ = settle_row(*this, prefix_);
    std::vector<kv::Mutation> rows(kRows);
    for (std::size_t row = 0; row < kRows; ++row) rows[row] = {key_of(row), value_};
    write(rows);
    await_row(*this, place_, key_of(kRows - 1), value_, "a replica did not catch up");
    // The second save begins the -wal file anew, which has a copy of each page.
    for (int round = 0; round < 2; ++round) {
      extend_logs();
      for (const NodeId node : place_.voters) compact_fully(node);
    }
  }

  // An open snapshot keeps its pages in the -wal file, which then neither begins anew nor shrinks.
  void compact_fully(NodeId node) {
    achieve(node, "a healthy node did not close its snapshots", [this](Node& its, Deadline) {
      const auto has_snapshots = [&] { return its.state().sizes().open_snapshots > 0; };
      if (has_snapshots()) reached("full disks: a snapshot was still open");
      return !has_snapshots() && cluster().is_granted(its.raft().compact_now()) && !has_snapshots();
    });
  }

  void extend_logs() {
    for (GroupId group(0); group.value < storm_.group_count(); group = group.next()) {
      const auto append = [group](Node& node, Deadline end) {
        return node.coordinator()
            .client()
            .command(group, kv::CollectGarbage(), {}, end)
            .has_value();
      };
      achieve(kLeader, "a healthy cluster took no write", append, group);
    }
  }

  void leave_room(NodeId node, std::uint64_t percent_of_ballast) {
    disk(node).leave_free(config().disk_reserve_bytes + kBallastBytes * percent_of_ballast / 100);
    small_disks_.insert(node);
  }

  void enlarge_disks() {
    for (const NodeId node : nodes()) disk(node).set_capacity(std::nullopt);
    small_disks_.clear();
  }

  // No other node has lost the rows of the page, and no write of another row touches it.
  void damage_page(NodeId node) {
    const auto is_spared = [this](const Bytes& key) {
      return key < key_of(kRows / 4) || key > key_of(kRows * 3 / 4) || damaged_.contains(key);
    };
    std::vector<Spot> spots = find_spots(disk(node), Structure::page, {});
    std::erase_if(spots, [&](const Spot& spot) {
      return spot.cost.rows.empty() || std::ranges::any_of(spot.cost.rows, is_spared);
    });
    if (spots.empty()) return;
    const Spot& aim = spots[chance_.choose(spots.size())];
    if (!draw_injury(chance_, spots, aim).inflict(disk(node))) return;
    excuse_ends_of(node);
    damaged_.insert(aim.cost.rows.begin(), aim.cost.rows.end());
  }

  // The node reads all its pages past the cache, as the scrub would.
  void scrub(NodeId node) {
    achieve(node, "a node did not start", [this](Node& its, Deadline) {
      if (const auto all = its.state().open_snapshot(place_.group)) (void)(*all)->check_rest(0);
      return true;
    });
  }

  void check_rows(std::size_t count) {
    std::vector<Bytes> keys;
    for (std::size_t row = 0; row < count; ++row) {
      const Bytes key = key_of(row);
      // A copy in an older image helps only if a log shows that it is current.
      if (!damaged_.contains(key) || !operator_.has_listed({key, key + '\0'})) keys.push_back(key);
    }
    achieve(kAnyNode, "after a recovery, rows cannot be read", [&](Node& node, Deadline deadline) {
      const auto rows = node.coordinator().get(keys, deadline);
      if (!rows) return false;
      const auto lost = std::ranges::count_if(
          *rows, [this](const auto& row) { return !row || row->value != value_; });
      require(lost == 0, "recovery", "lost rows",
              fmt::format("{} of {} rows are gone, which several disks had", lost, count));
      return true;
    });
  }

  const Bytes prefix_;
  const Bytes value_ = Bytes(kRowBytes, 'b');
  RowPlace place_;
  std::set<Bytes> damaged_;
  RepairOperator operator_{storm_, chance_};

 private:
  std::set<NodeId> small_disks_;
  RemovalCosts removals_;
};

// Each voter has another bad page. Whether or not a merge fits, the cluster must go on serving. On
// larger disks, the nodes must then repair everything without an operator.
class FullDamage : public FullDisks {
 public:
  explicit FullDamage(StormDraft& draft) : FullDisks(draft, "hoarder") {}

  void at_rest() override {
    write_ballast();
    const auto percent = pick<std::uint64_t>(chance_, {30, 30, 30, 100, 200, 350, 400, 400});
    for (const NodeId node : place_.voters) {
      damage_page(node);
      leave_room(node, percent + chance_.choose(50));
    }
    const std::uint64_t before = lives();
    for (const NodeId node : place_.voters) scrub(node);
    sleep(8 * timeout_);
    if (lives() == before) reached("full disks: damaged nodes went on serving");
    achieve(kAnyNode, "a repair on full disks has stopped a cluster that was serving",
            [this](Node& node, Deadline end) {
              return node.coordinator().get({key_of(0)}, end) &&
                     node.coordinator().execute({.mutations = {{prefix_, std::nullopt}}}, end);
            });
    enlarge_disks();
    await_voters();
    check_rows(kRows);
  }
};

// CopyCount: fails the run if nodes delete their replicas of a group until only one is left.
class CopyCount : public PartialObserver {
 public:
  explicit CopyCount(Storm& storm) : storm_(storm) { storm.add_observer(*this); }

  void watch(const RowPlace& place) {
    group_ = place.group;
    holders_ = {place.voters.begin(), place.voters.end()};
  }
  void stop() { group_.reset(); }
  // Counts the replicas that have begun the epoch, were deleted, or were replaced.
  std::size_t steps() const { return steps_; }

 private:
  NodeId node_on(const sim::Machine& machine) const {
    return storm_.cluster().id_of(storm_.cluster().number_of(machine));
  }
  void on_appointed(const sim::Machine&, GroupId group, const raft::Configuration&) override {
    if (group == group_) ++steps_;
  }
  void on_installed(const sim::Machine& machine, GroupId group, const raft::StateLabel&) override {
    if (group != group_) return;
    ++steps_;
    holders_.insert(node_on(machine));
  }
  void on_removed(const sim::Machine& machine, GroupId group) override {
    if (group != group_ || holders_.erase(node_on(machine)) == 0) return;
    ++steps_;
    storm_.context().report.reached("full disks: an image made room for a snapshot");
    if (holders_.size() >= 2) return;
    storm_.context().fail("recovery", "one copy is left",
                          fmt::format("{} has deleted the second last replica of {}",
                                      machine.name(), to_string(group)));
  }

  Storm& storm_;
  std::optional<GroupId> group_;
  std::set<NodeId> holders_;
  std::size_t steps_ = 0;
};

// The voters start from images that all have the ballast. Either some images have a bad page, or
// one disk is lost at any step of the recovery. An operator may be needed then.
class FullImages : public FullDisks {
 public:
  explicit FullImages(StormDraft& draft) : FullDisks(draft, "archivist") {}

  void at_rest() override {
    write_ballast();
    const NodeId newest = draw_voter();
    for (const NodeId node : place_.voters) {
      if (node != newest && !take_image(node)) return;
    }
    // Then only snapshots can bring the older images up to date.
    if (chance_.chance(600'000)) compact(newest);
    const bool has_damage = chance_.chance(250'000);
    start_from_images(has_damage);
    std::size_t rows = kRows;
    if (has_damage) {
      for (const NodeId node : place_.voters) scrub(node);
    } else {
      if (await_drawn_step()) {
        // A node gives up none of only two copies to make room, and waits for an operator instead.
        if (place_.voters.size() == 2) enlarge_disks();
        write({{key_of(rows++), value_}});
      }
      wipe_machine(chance_.chance(500'000) ? draw_voter() : newest);
    }
    sleep_up_to(8 * timeout_);
    enlarge_disks();
    await_voters([this] { operator_.follow_advice(); });
    copies_.stop();
    check_rows(rows);
    reached("full disks: a cluster went on from its images");
  }

 private:
  NodeId draw_voter() { return place_.voters[chance_.choose(place_.voters.size())]; }

  bool take_image(NodeId node) {
    const std::vector<std::size_t> positions = with_siblings(number_of(node) - 1);
    if (!await_running(positions)) return false;
    std::vector<Age> ages;
    for (const std::size_t position : positions) {
      imaged_.push_back(position);
      ages.push_back(age_of(position));
      directories_[position] = ages.back().directory;
      restores_.push_back(storm_.take_image(position, ages.back().directory));
    }
    for (std::uint64_t batch = 0; batch <= kUntoldBatches; ++batch) extend_logs();
    return holds_soon([&] { return have_peers_seen_more(imaged_, ages); });
  }

  void start_from_images(bool has_damage) {
    const auto start = strike_until(FaultKind::crash_all, {}, "to start it from an older image");
    for (const auto& put_back : restores_) put_back();
    for (const NodeId node : place_.voters) {
      if (has_damage && !chance_.chance(300'000)) damage_page(node);
      leave_room(node, 30 + chance_.choose(50));
    }
    copies_.watch(place_);
    start();
  }

  // Returns true if the step is the first write of the new epoch, which the caller makes.
  bool await_drawn_step() {
    if (!chance_.chance(600'000)) return true;
    const std::uint64_t step = chance_.choose(5);
    holds_by(now() + 12 * timeout_, [&] { return copies_.steps() >= step; });
    sleep_up_to(step == 0 ? 3 * timeout_ : timeout_ / 20);
    return false;
  }

  // The claim assumes that a peer tells each image of its rollback, and this may be the only one.
  void wipe_machine(NodeId node) {
    await("rollback", "an image did not notice its rollback", storm_.options().liveness_bound,
          [this] {
            return std::ranges::all_of(directories_, [this](const auto& old) {
              return cluster_.node(old.first + 1) != nullptr &&
                     age_of(old.first).directory != old.second;
            });
          });
    copies_.stop();  // The only other voter may have to make room, or the group could never commit.
    const auto start = strike_until(FaultKind::crash, node, "while its disk is replaced");
    for (const NodeId sibling : siblings_of(node)) disk(sibling).wipe();
    start();
  }

  CopyCount copies_{storm_};
  std::vector<std::size_t> imaged_;
  std::map<std::size_t, Incarnation> directories_;  // The images have these.
  std::vector<std::function<void()>> restores_;
};

void prepare_for_ballast(StormDraft& draft) {
  draft.spare_durable_data();
  draft.configure([](NodeConfig& config) {
    // The ballast lies in pages, and takes few chunks that are small beside it.
    config.body_bytes_least = std::max<std::uint64_t>(config.body_bytes_least, Vault::kLargeBytes);
    config.snapshot_chunk_bytes = 8 << 10;
    // The reserve holds a transaction, or a segment of the log, as the shipped one does.
    config.disk_reserve_bytes = 96 << 10;
    config.wal_segment_bytes = std::min<std::uint64_t>(config.wal_segment_bytes, 64 << 10);
    config.state_wal_bytes_limit = 32 << 10;
    config.bootstrap_wait = std::chrono::milliseconds(100);  // A wiped node hears of the cluster.
  });
}

}  // namespace

void add_full_damage(StormDraft& draft) {
  prepare_for_ballast(draft);
  draft.add_episode<FullDamage>();
}

void add_full_images(StormDraft& draft) {
  prepare_for_ballast(draft);
  draft.add_episode<FullImages>();
}

}  // namespace keelson::scenarios
