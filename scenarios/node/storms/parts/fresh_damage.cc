// A new value is damaged on every disk. Its only good copies are then in the logs in memory.
#include <algorithm>

#include "core/kv/spread.h"
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

class FreshDamage : public DrawnEpisode {
 public:
  static constexpr std::size_t kValueBytes = 2000;

  FreshDamage(Storm& storm, StormDraft& draft) : DrawnEpisode(storm, draft, "vandal") {}

  Turn turn() const override { return Turn::first; }

  // Other faults wait, because a restart would lose those copies.
  void play() override {
    const auto write = [this](Node& node, Deadline deadline) {
      return node.coordinator().execute({.mutations = {{key_, value_}}}, deadline).has_value();
    };
    if (!wait_up_to(std::chrono::seconds(1)) || !storm_.calm_down() ||
        !achieve_in_node(context_, cluster_, 0, "a healthy cluster took no write", write) ||
        !await_value("a replica did not catch up")) {
      return;
    }
    storm_.keep_all_nodes();
    for (const auto& [id, address] : storm_.config().peers)
      damage_copies(cluster_.machine(id.value).disk());
    if (await_value("a value was not repaired from the log in memory")) {
      storm_.rage_on(std::chrono::milliseconds(500));
    }
  }

 private:
  bool await_value(const char* otherwise) {
    const auto has_value = [this](Node& node, Deadline) {
      const GroupId group = node.coordinator().shards().group_of(key_);
      const auto rows = node.state().scan(group, key_, kv::end_of(key_), 1);
      return rows && rows->size() == 1 && rows->front().value.value == value_ &&
             node.state().make_durable().has_value();
    };
    for (std::size_t number = 1; number <= storm_.config().peers.size(); ++number) {
      if (!achieve_in_node(context_, cluster_, number, otherwise, has_value)) return false;
    }
    return true;
  }

  void damage_copies(sim::SimDisk& disk) {
    for (const auto& [path, content] : disk.visible_content().files) {
      const std::size_t at = content.rfind(value_);
      if (!path.starts_with("wal/") || at == Bytes::npos) continue;
      if (disk.harm_at(sim::HarmKind::flipped_bits, path, at + chance_.choose(kValueBytes), 1)) {
        context_.report.reached("damage: a new value was struck");
      }
    }
  }

  const Bytes key_ = kv::spread("fresh") + "fresh";  // No client reads it.
  const Bytes value_ = "fresh" + Bytes(kValueBytes, 'f');
};

}  // namespace

void add_fresh_damage(StormDraft& draft) {
  draft.allow_calm();
  draft.spare_durable_data();
  draft.configure([](NodeConfig& config) {
    config.body_bytes_least =
        std::min<std::uint64_t>(config.body_bytes_least, FreshDamage::kValueBytes);
    config.log_bytes_max = 16 << 20;
    config.wal_bytes_max = std::max(config.wal_bytes_max, 4 * config.log_bytes_max);
  });
  draft.add_episode<FreshDamage>();
}

}  // namespace keelson::scenarios
