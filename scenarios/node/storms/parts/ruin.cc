// At the very end of a run, all machines lose power in a checkpoint, and any of their bytes are
// damaged. Last copies are not spared, so any read may fail. But none may give an old value, or
// hide a loss.
#include <fmt/format.h>

#include <algorithm>

#include "core/s3/store/records.h"
#include "scenarios/node/routines/routine.h"
#include "scenarios/node/storms/harm/disk_spots.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

class Ruin : public DrawnEpisode {
 public:
  explicit Ruin(StormDraft& draft)
      : DrawnEpisode(draft, "wrecker"),
        may_have_chunks_(draft.has("small_chunks") || draft.has("changing_settings")) {
    storm_.keep_all_nodes();
  }

  void at_rest() override {
    as_client(kUnfinished, kBound, [this](ClusterClient& client) { write(client, 1, 'o'); });
    operator_.compact_all();
    as_client(kUnfinished, kBound, [this](ClusterClient& client) { write(client, 3, 'n'); });
    std::vector<std::function<void()>> starts(cluster_.first_nodes());
    for (std::size_t node = 0; node < starts.size(); ++node)
      starts[node] = crash_in_checkpoint(node);
    for (std::size_t node = 0; node < cluster_.size(); ++node) damage(node);
    for (const auto& start : starts) start();
    for (int round = 0; round < 6; ++round) {
      sleep(std::chrono::milliseconds(500));
      if (!find_trouble(cluster_, storm_.group_count())) break;
      operator_.follow_advice();
    }
    as_client(kUnfinished, kBound, [this](ClusterClient& client) { read(client); });
    strike_until(FaultKind::crash_all, {}, "for good");
  }

 private:
  static constexpr const char* kBucket = "ruin";
  static constexpr std::size_t kObjects = 24;
  static constexpr const char* kUnfinished = "a client did not finish";
  static constexpr Duration kBound = std::chrono::seconds(30);

  void write(ClusterClient& client, std::size_t step, char filling) {
    while (!client.create_bucket(kBucket).is_done())
      client.sleep_for(std::chrono::milliseconds(50));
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
  RepairOperator operator_{storm_, chance_};
  std::map<std::string, Bytes> values_;
  std::set<std::string> unknown_;  // A write of these objects may take effect at any time.
};

}  // namespace

void add_ruin(StormDraft& draft) {
  if (draft.has("lost_logs")) return;  // That part leaves no cluster to ruin.
  draft.add_episode<Ruin>();
}

}  // namespace keelson::scenarios
