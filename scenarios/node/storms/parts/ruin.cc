// The parts that damage every disk at the very end of a run, and leave no cluster.
#include <fmt/format.h>

#include <list>

#include "core/s3/store/records.h"
#include "core/storage/wal_format.h"
#include "scenarios/node/routines/routine.h"
#include "scenarios/node/storms/harm/disk_spots.h"
#include "scenarios/node/storms/harm/overwrites.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

class FinalDamage : public DrawnEpisode {
 protected:
  static constexpr const char* kUnfinished = "a client did not finish";

  FinalDamage(StormDraft& draft, const std::string& name) : DrawnEpisode(draft, name) {
    storm_.keep_all_nodes();
  }

  // Returns true if the cluster is whole again.
  bool follow_runbook(int rounds) {
    for (int round = 0; round < rounds; ++round) {
      sleep(milliseconds(500));
      if (!find_trouble(cluster_, storm_.group_count())) return true;
      operator_.follow_advice();
    }
    return false;
  }

  RepairOperator operator_{storm_, chance_};
};

// A client overwrites rows of several kinds, and all machines lose the
// logs that have those writes. An operator follows the runbook. The repair must end, and no answer
// may have an overwritten value, neither before the losses are accepted nor afterwards.
class LostLogs : public FinalDamage {
 public:
  explicit LostLogs(StormDraft& draft) : FinalDamage(draft, "cleaner") {}

  void at_rest() override {
    for (const Overwrite::Kind& kind : Overwrite::kinds()) {
      if (chance_.chance(400'000)) rows_.emplace_back(kind);
    }
    keep_rows_if(&Overwrite::write_first);
    operator_.compact_all();
    keep_rows_if(&Overwrite::write_second);
    sleep(milliseconds(300));
    lose_logs();
    if (later_.chance(600'000)) outdate_plan();
    if (follow_runbook(/*rounds=*/8)) {
      check_rows();
      await_repair();
      check_rows();
    }
    strike_until(FaultKind::crash_all, {}, "for good");
  }

 private:
  static constexpr Duration kBound = std::chrono::seconds(120);

  void keep_rows_if(bool (Overwrite::*step)(ClusterClient&)) {
    as_client(kUnfinished, kBound, [this, step](ClusterClient& client) {
      rows_.remove_if([&](Overwrite& row) { return !(row.*step)(client); });
    });
  }

  void lose_logs() {
    std::vector<std::function<void()>> starts(cluster_.first_nodes());
    for (std::size_t node = 0; node < starts.size(); ++node) {
      starts[node] = strike_until(FaultKind::kill, {node + 1}, "while its log is erased");
    }
    for (std::size_t node = 0; node < cluster_.size(); ++node) {
      storm_.excuse_ends_of(node);
      sim::SimDisk& disk = cluster_.machine(node + 1).disk();
      const sim::DiskContent content = disk.visible_content();
      for (const auto& [path, bytes] : content.files) {
        // A segment that ends with its header has nothing to lose.
        constexpr std::size_t kHeaderBytes = storage::wal_format::kSegmentHeaderBytes;
        if (!path.ends_with(".log") || bytes.find_first_not_of('\0', kHeaderBytes) == Bytes::npos) {
          continue;
        }
        (void)disk.harm_at(sim::HarmKind::zeroed_sector, path, 0, bytes.size());
      }
    }
    for (const auto& start : starts) start();
  }

  // The operator reads the plan, and the disks get worse before the order.
  void outdate_plan() {
    for (int round = 0; round < 6 && !has_lost_pages_; ++round) {
      sleep(milliseconds(300));
      has_lost_pages_ = operator_.read_plan_for_later();
    }
    for (int left = has_lost_pages_ ? 3 : 0; left > 0; --left) lose_pages_of_one_row();
  }

  void lose_pages_of_one_row() {
    std::optional<Bytes> row;
    for (std::size_t node = 0; node < cluster_.size(); ++node) {
      sim::SimDisk& disk = cluster_.machine(node + 1).disk();
      std::vector<Spot> pages = find_spots(disk, Structure::page, {});
      std::erase_if(pages, [](const Spot& page) { return page.cost.rows.empty(); });
      if (!row && !pages.empty()) row = *pages[later_.choose(pages.size())].cost.rows.rbegin();
      for (const Spot& page : pages) {
        if (row && page.cost.rows.contains(*row))
          (void)Injury{page, sim::HarmKind::zeroed_sector}.inflict(disk);
      }
    }
  }

  void await_repair() {
    for (int round = 0; round < 60; ++round) {
      operator_.accept_losses();
      sleep(milliseconds(300));
      // The repair may be the first to meet a lost page.
      if (has_lost_pages_ && find_trouble(cluster_, storm_.group_count()))
        operator_.follow_advice();
      const JsonText state(ask_admin(1 + storm_.core().front(), {.target = kRecoveryRoute}).body);
      const std::string stage = state.text("/repair/state");
      if (stage == "done" || stage == "none") return;
    }
    fail("damage", "a repair does not end", "the repair after a recovery does not end");
  }

  void check_rows() {
    if (operator_.has_warned_of_old_values()) return;
    as_client(kUnfinished, kBound, [this](ClusterClient& client) {
      for (Overwrite& row : rows_) {
        reached("damage: a row was read after the loss of its last write");
        if (!row.shows_first(client)) continue;
        fail("damage", "an old value",
             fmt::format("{} has its overwritten value again, and no recovery has said so",
                         row.name()));
      }
    });
  }

  sim::ChoiceStream& later_ = stream("storm/cleaner/later-damage");
  std::list<Overwrite> rows_;
  bool has_lost_pages_ = false;
};

// All machines lose power in a checkpoint, and any of their bytes are
// damaged. Last copies are not spared, so any read may fail. But none may give an old value, or
// hide a loss.
class Ruin : public FinalDamage {
 public:
  explicit Ruin(StormDraft& draft)
      : FinalDamage(draft, "wrecker"),
        may_have_chunks_(draft.has("small_chunks") || draft.has("changing_settings")) {}

  void at_rest() override {
    as_client(kUnfinished, kBound, [this](ClusterClient& client) { write(client, 1, 'o'); });
    operator_.compact_all();
    as_client(kUnfinished, kBound, [this](ClusterClient& client) { write(client, 3, 'n'); });
    std::vector<std::function<void()>> starts(cluster_.first_nodes());
    for (std::size_t node = 0; node < starts.size(); ++node)
      starts[node] = crash_in_checkpoint(node);
    for (std::size_t node = 0; node < cluster_.size(); ++node) damage(node);
    for (const auto& start : starts) start();
    follow_runbook(/*rounds=*/6);
    as_client(kUnfinished, kBound, [this](ClusterClient& client) { read(client); });
    strike_until(FaultKind::crash_all, {}, "for good");
  }

 private:
  static constexpr const char* kBucket = "ruin";
  static constexpr std::size_t kObjects = 24;
  static constexpr Duration kBound = std::chrono::seconds(30);

  void write(ClusterClient& client, std::size_t step, char filling) {
    while (!client.create_bucket(kBucket).is_done()) client.sleep_for(milliseconds(50));
    for (std::size_t number = 0; number < kObjects; number += step) {
      const std::string name = std::to_string(number);
      const Bytes& value = values_[name] = Bytes(450, filling);
      if (!client.put_object(kBucket, name, value).is_done()) unknown_.insert(name);
    }
  }

  // Returns a function that starts the machine again.
  std::function<void()> crash_in_checkpoint(std::size_t node) {
    if (begin_checkpoint(context_, cluster_, node + 1))
      reached("ruin: power was lost in a checkpoint");
    unwind_if_failed();
    return strike_until(FaultKind::crash, {node + 1}, "while its disk is damaged");
  }

  void damage(std::size_t node) {
    sim::SimDisk& disk = cluster_.machine(node + 1).disk();
    storm_.excuse_ends_of(node);
    for (auto left = 1 + chance_.rarely(300'000, 3); left > 0; --left) {
      const auto structure = pick<Structure>(
          chance_, {Structure::other, Structure::other, Structure::page, Structure::log});
      std::vector<Spot> spots = find_spots(disk, structure, {});
      // Only this file can complete the checkpoint.
      if (structure == Structure::other && !chance_.chance(400'000)) {
        std::erase_if(spots, [](const Spot& spot) { return spot.path != "state/state.db-wal"; });
      }
      if (spots.empty()) continue;
      const Spot& aim = spots[chance_.choose(spots.size())];
      (void)draw_injury(chance_, spots, aim).inflict(disk);
    }
  }

  void read(ClusterClient& client) {
    const sim::TrueTime limit = now() + std::chrono::seconds(3);
    for (const auto& [name, value] : values_) {
      if (now() > limit) return;
      const auto reply = client.get_object(kBucket, name);
      if (!reply.is_done() || unknown_.contains(name)) continue;
      reached("ruin: an object was read");
      const Bytes key = api::s3::object_record_key(kBucket, name);
      // The repair removes an object whose bucket or chunks are lost, and chunks lie anywhere.
      kv::KeyRange needed{key, key + '\0'};
      if (!reply.value) needed = may_have_chunks_ ? kv::KeyRange() : keys_of(kBucket);
      if (reply.value == value || operator_.has_listed(needed)) continue;
      context_.fail(
          "damage", reply.value ? "an old value" : "a silent loss",
          fmt::format("{}/{} lacks its last write, and no recovery has said so", kBucket, name));
    }
  }

  const bool may_have_chunks_;
  std::map<std::string, Bytes> values_;
  std::set<std::string> unknown_;  // A write of these objects may take effect at any time.
};

}  // namespace

void add_lost_logs(StormDraft& draft) {
  draft.add_episode<LostLogs>();
}

void add_ruin(StormDraft& draft) {
  if (draft.has("lost_logs")) return;  // That part leaves no cluster to ruin.
  draft.add_episode<Ruin>();
}

}  // namespace keelson::scenarios
