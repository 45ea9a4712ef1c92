// The clocks of a minority of the machines step by hours or years, in both directions. The
// workloads are not told, so they check expiry by the true time.
#include <fmt/format.h>

#include <map>

#include "core/kv/command.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

class WrongClocks : public DrawnEpisode {
 public:
  explicit WrongClocks(StormDraft& draft) : DrawnEpisode(draft, "watchmaker") {}

  // The steps fall into the other episodes. The last error stays until the run ends.
  void before_faults() override {
    const std::size_t machines = storm_.config().peers.size();
    const std::size_t minority = storm_.options().places_groups ? 1 : (machines - 1) / 2;
    const std::size_t first = chance_.choose(machines);
    sim::TrueTime at = now();
    for (std::uint64_t steps = 2 + chance_.choose(6); steps > 0; --steps) {
      at = at + std::chrono::milliseconds(chance_.choose(800));
      const std::size_t machine = (first + chance_.choose(minority)) % machines;
      const std::chrono::hours size(pick<int>(chance_, {0, 2, 5 * 24, 400 * 24, 3000 * 24}));
      const Duration error = chance_.chance(400'000) ? -size : size;
      context_.world.at(at, [this, machine, error] { set_error(machine, error); });
    }
  }

  // Retention, visibility, deduplication and streams all go by the stamps of the log.
  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (entry.kind != raft::EntryKind::command) return;
    const auto stamped = kv::decode_command(entry.data);
    if (!stamped) return;
    // Other faults move every clock by minutes.
    const std::chrono::milliseconds ahead(kv::ms_of(stamped->stamp.at) - client_.clock().wall_ms());
    if (ahead < std::chrono::hours(1)) return;
    context_.fail("true time", "the log is ahead",
                  fmt::format("entry {} of {} is stamped {} s after the true time",
                              entry.index.value, to_string(group), ahead.count() / 1000));
  }

 private:
  void set_error(std::size_t machine, Duration error) {
    const Duration step = error - errors_[machine];
    if (!storm_.is_raging() || step == Duration::zero()) return;
    errors_[machine] = error;
    for (const std::size_t node : with_siblings(machine)) {
      strike(FaultKind::step_wall_clock, {node + 1}, {}, step);
    }
    if (storm_.latest_leader() == machine && error > Duration::zero()) {
      reached("clocks: the leader's was far ahead");
    }
  }

  std::map<std::size_t, Duration> errors_;  // By machine.
};

}  // namespace

void add_wrong_clocks(StormDraft& draft) {
  draft.add_episode<WrongClocks>();
}

}  // namespace keelson::scenarios
