// One replica has a wrong row under right checksums, as after a bit has flipped in memory. Only the
// scrub's comparison with the majority can find that.
#include <fmt/format.h>

#include <algorithm>

#include "core/kv/spread.h"
#include "core/storage/sqlite_database.h"
#include "core/storage/sqlite_files.h"
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

class WrongRow : public DrawnEpisode {
 public:
  WrongRow(Storm& storm, StormDraft& draft)
      : DrawnEpisode(storm, draft, "forger"), has_tight_disk_(draft.has("tight_disk")) {}

  Turn turn() const override { return Turn::first; }

  // Other faults wait, because a wrong replica that sends a snapshot would win the vote.
  void play() override {
    const auto write = [this](Node& node, Deadline deadline) {
      return node.coordinator().execute({.mutations = {{key_, kRight}}}, deadline).has_value();
    };
    if (!wait_up_to(std::chrono::seconds(1)) || !storm_.calm_down() || !write_ballast() ||
        !achieve_in_node(context_, cluster_, 0, "a healthy cluster took no write", write) ||
        !await_right_rows("a replica did not catch up")) {
      return;
    }
    const std::size_t victim = chance_.choose(storm_.config().peers.size());
    storm_.excuse_ends_of(victim);
    storm_.keep_all_nodes();
    if (!change_row(victim) || !tighten_disk(victim) ||
        !await_right_rows("the scrub did not repair a wrong row"))
      return;
    context_.report.reached("damage: the majority outvoted a wrong row");
    // Other damage may follow.
    if (!context_.demand("damage", "a node did not get its new state", std::chrono::seconds(20),
                         [&] { return storm_.oracles().is_whole(victim); })) {
      return;
    }
    storm_.rage_on(std::chrono::milliseconds(500));
  }

 private:
  static constexpr const char* kRight = "right";

  static constexpr std::size_t kBallastRows = 12, kBytesOfBallastRow = 32 << 10;

  bool write_ballast() {
    for (std::size_t row = 0; has_tight_disk_ && row < kBallastRows; ++row) {
      const auto write = [key = fmt::format("{}-{}", key_, row)](Node& node, Deadline deadline) {
        return node.coordinator()
            .execute({.mutations = {{key, Bytes(kBytesOfBallastRow, 'b')}}}, deadline)
            .has_value();
      };
      if (!achieve_in_node(context_, cluster_, 0, "a healthy cluster took no write", write))
        return false;
    }
    return true;
  }

  // The new state does not fit beside the wrong one. Workloads may fill even the room that the old
  // state leaves, so an operator adds space later.
  bool tighten_disk(std::size_t victim) {
    if (!has_tight_disk_) return true;
    sim::SimDisk& disk = cluster_.machine(victim + 1).disk();
    disk.leave_free(kBytesOfBallastRow * (kBallastRows - chance_.choose(kBallastRows / 2)));
    const bool has_held = context_.run_for(std::chrono::seconds(3));
    disk.set_capacity(std::nullopt);
    return has_held;
  }

  bool await_right_rows(const char* otherwise) {
    const auto has_row = [this](Node& node, Deadline) {
      const GroupId group = node.coordinator().shards().group_of(key_);
      const auto rows = node.state().scan(group, key_, kv::end_of(key_), 1);
      return rows && rows->size() == 1 && rows->front().value.value == kRight &&
             node.state().make_durable().has_value();
    };
    for (std::size_t number = 1; number <= storm_.config().peers.size(); ++number) {
      if (!achieve_in_node(context_, cluster_, number, otherwise, has_row)) return false;
    }
    return true;
  }

  bool change_row(std::size_t victim) {
    const auto end_outage = storm_.nemesis().strike_until(
        {.kind = FaultKind::kill, .targets = {victim}}, "while one of its rows changes");
    // The node's own machine would repeat this program at its restart, so a copy is changed.
    sim::SimDisk& disk = cluster_.machine(victim + 1).disk();
    client_.disk().fill(disk.visible_content());
    client_.start([this](Env& env) {
      const auto files = SqliteFiles::open(env.disk, "state/state.db", SqliteFiles::Purpose::use,
                                           env.random.identifier(), Deadline::never());
      const std::string sql =
          fmt::format("UPDATE kv SET value=x'00' WHERE key=x'{}'", to_hex(key_));
      CHECK((*SqliteDatabase::open(**files, {}))->execute(sql.c_str()).has_value());
    });
    if (!context_.run_until([this] { return !client_.is_running(); }, sim::TrueTime::end()))
      return false;
    disk.fill(client_.disk().visible_content());
    end_outage();
    return true;
  }

  const bool has_tight_disk_;
  const Bytes key_ = kv::spread("decoy") + "decoy";  // No client reads it.
};

}  // namespace

void add_wrong_row(StormDraft& draft) {
  draft.allow_calm();
  draft.spare_durable_data();
  draft.configure(
      [](NodeConfig& config) { config.scrub_interval = std::chrono::milliseconds(400); });
  if (draft.has("tight_disk")) {
    draft.configure([](NodeConfig& config) {
      config.snapshot_chunk_bytes = std::max<std::size_t>(config.snapshot_chunk_bytes, 32 << 10);
    });
  }
  draft.add_episode<WrongRow>();
}

}  // namespace keelson::scenarios
