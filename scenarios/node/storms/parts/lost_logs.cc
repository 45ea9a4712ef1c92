// At the very end of a run, a client overwrites rows of several kinds, and all machines lose the
// logs that have those writes. An operator follows the runbook. The repair must end, and no answer
// may have an overwritten value, neither before the losses are accepted nor afterwards.
#include <fmt/format.h>

#include <list>

#include "core/storage/wal_format.h"
#include "scenarios/node/storms/harm/overwrites.h"
#include "scenarios/node/storms/harm/repair_operator.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

class LostLogs : public DrawnEpisode {
 public:
  explicit LostLogs(StormDraft& draft) : DrawnEpisode(draft, "cleaner") { storm_.keep_all_nodes(); }

  void at_rest() override {
    for (const Overwrite::Kind& kind : Overwrite::kinds()) {
      if (chance_.chance(400'000)) rows_.emplace_back(kind);
    }
    keep_rows_if(&Overwrite::write_first);
    operator_.compact_all();
    keep_rows_if(&Overwrite::write_second);
    sleep(milliseconds(300));
    lose_logs();
    if (follow_runbook()) {
      check_rows();
      await_repair();
      check_rows();
    }
    strike_until(FaultKind::crash_all, {}, "for good");
  }

 private:
  static constexpr const char* kUnfinished = "a client did not finish";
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

  bool follow_runbook() {
    for (int round = 0; round < 8; ++round) {
      sleep(milliseconds(500));
      if (!find_trouble(cluster_, storm_.group_count())) return true;
      operator_.follow_advice();
    }
    return false;
  }

  void await_repair() {
    for (int round = 0; round < 60; ++round) {
      operator_.accept_losses();
      sleep(milliseconds(300));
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

  RepairOperator operator_{storm_, chance_};
  std::list<Overwrite> rows_;
};

}  // namespace

void add_lost_logs(StormDraft& draft) {
  draft.add_episode<LostLogs>();
}

}  // namespace keelson::scenarios
