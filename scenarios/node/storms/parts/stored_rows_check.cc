// At rest, the rows on the disks must show that every job has finished (oracles/stored_rows.h).
#include <fmt/format.h>

#include <algorithm>

#include "core/kv/command.h"
#include "scenarios/node/oracles/stored_rows.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

class StoredRowsCheck : public DrawnEpisode {
 public:
  explicit StoredRowsCheck(StormDraft& draft) : DrawnEpisode(draft, "inspector") {
    storm_.keep_all_nodes();  // The clock of a dead node would hold the log's time back.
  }

  void on_applied(GroupId, const raft::Entry& entry) override {
    if (entry.kind != raft::EntryKind::command) return;
    if (const auto stamped = kv::decode_command(entry.data))
      latest_ = std::max(latest_, stamped->stamp.at);
  }

  // Time leaps, so that decisions, old versions and old messages are due for removal at once.
  void at_rest() override {
    storm_.probes().stop();
    stored_.forgotten_before = latest_;
    for (const auto& machine : context_.world.machines()) machine->clock().step_wall(1'800'000);
    // Queues are swept once a minute. Small pages take longer, so the time counts from the last
    // removal of a row.
    sim::TrueTime limit;
    std::size_t fewest_rows = SIZE_MAX;
    std::optional<StrayRow> stray;
    do {
      sleep(std::chrono::milliseconds(500));
      read_rows();
      std::size_t rows = 0;
      for (const auto& [group, its] : stored_.groups) rows += its.size();
      if (rows < fewest_rows) limit = now() + std::chrono::seconds(80);
      fewest_rows = std::min(fewest_rows, rows);
      stray = find_stray_row(stored_);
    } while (stray && now() < limit);
    if (!stray) return reached("all protocols: no stray row was stored");
    context_.fail("stored rows", stray->kind,
                  fmt::format("{} in a cluster at rest: {}", stray->kind, stray->where));
  }

 private:
  void read_rows() {
    for (GroupId group(0); group.value < storm_.group_count(); group = group.next()) {
      const auto read = [this, group](Node& node, Deadline) {
        if (!node.raft().has_group(group) || !node.coordinator().client().leads(group))
          return false;
        auto rows = node.state().scan_with_lost(group, {}, {}, SIZE_MAX);
        if (!rows) return false;
        stored_.groups[group] = *std::move(rows);
        stored_.cluster = node.cluster();
        return true;
      };
      achieve(kAnyNode, "a group had no leader", read);
    }
  }

  kv::Timestamp latest_;
  StoredRows stored_;
};

}  // namespace

void add_stored_rows(StormDraft& draft) {
  draft.add_episode<StoredRowsCheck>();
}

}  // namespace keelson::scenarios
