// One fiber stalls at one of its waits, while the rest of its node goes on. That finds code which
// checks something, waits, and goes on without a second look. A pause cannot, because it stops the
// fibers that would change what was checked.
// Tested by tests/scenarios/storm_parts_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/base/source_line.h"
#include "scenarios/base/words.h"
#include "scenarios/node/storms/built_in_script.h"
#include "scenarios/node/storms/parts/adders.h"
#include "scenarios/node/workloads/operator.h"

namespace keelson::scenarios {

namespace {

class Stalls : public DrawnEpisode {
 public:
  explicit Stalls(StormDraft& draft) : DrawnEpisode(draft, "stalls") {
    // A run that pauses no node may demand every answer in time.
    if (storm_.options().profile.on_per_thousand[std::to_underlying(FaultKind::pause)] == 0) return;
    for (std::size_t node = 0; node < size(); ++node) {
      cluster_.machine(node + 1).watch_waits(std::bind_front(&Stalls::at_wait, this, node));
    }
  }

 private:
  using Milliseconds = std::chrono::milliseconds;

  // A place where fibers of one name wait. Its stalls are spaced by time and not by count, so a
  // rare wait is struck as often as a frequent one.
  struct Wait {
    sim::ChoiceStream* chance = nullptr;  // It is null if the run leaves this wait alone.
    sim::TrueTime rests_until;
  };

  // All requests wait for these fibers, so a run that stalls many of them does little else.
  static bool serves_all(std::string_view fiber) {
    constexpr auto kShared = std::to_array<std::string_view>(
        {"raft loop", "applier", "log writer", "peer session", "peer writer", "http accept"});
    return std::ranges::contains(kShared, fiber);
  }

  // A probe must wait for no other fiber, not even for a job that holds a lock.
  static bool may_delay_probes(std::string_view fiber) {
    constexpr auto kOnItsWay =
        std::to_array<std::string_view>({"main", "http connection", "drain listener"});
    return serves_all(fiber) || std::ranges::contains(kOnItsWay, fiber);
  }

  // The name of a stream has no line, so that most edits of a file leave a stored run as it is.
  Wait& find_wait(const std::string& fiber, std::string_view file, int line) {
    const auto known = waits_.find(std::tie(line, file, fiber));
    if (known != waits_.end()) return known->second;
    sim::ChoiceStream& chance = stream(fmt::format("storm/stalls/{} in {}", fiber, file));
    chance.begin_item();
    const bool is_struck = chance.chance(serves_all(fiber) ? 40'000 : 350'000);
    return waits_[{line, file, fiber}] = {.chance = is_struck ? &chance : nullptr,
                                          .rests_until = now()};
  }

  void at_wait(std::size_t node, SourceLine site) {
    if (!storm_.may_fibers_stall()) return;
    // Builds differ in the folders of their paths.
    const std::string_view path = site.file;
    const std::string_view file = path.substr(path.rfind('/') + 1);
    const std::string& fiber = Fiber::current()->name();
    Wait& wait = find_wait(fiber, file, site.line);
    sim::Machine& machine = cluster_.machine(node + 1);
    if (wait.chance == nullptr || now() < wait.rests_until || machine.clock().is_frozen()) return;

    wait.chance->begin_item();
    const Duration span = Milliseconds(pick<int>(*wait.chance, {0, 60, 250, 250, 600, 1500}));
    wait.rests_until = now() + span + Milliseconds(pick<int>(*wait.chance, {400, 100, 0}));
    if (span == Duration()) return;
    reached("stalls: a fiber stalled at a wait");
    world().trace().remark(fmt::format("n{}: the fiber '{}' stalls at {}:{} for {}", node + 1,
                                       fiber, file, site.line, say(span)));
    // An operator that stalls cannot say when its handover has ended.
    if (fiber == kFiberOfHandover) storm_.claim().handed_over(cluster_.id_of(node + 1));
    if (!storm_.is_raging()) reached("stalls: a fiber stalled in a recovery or a backup");
    for (const sim::TrueTime end = now() + span; now() < end && storm_.may_fibers_stall();) {
      if (may_delay_probes(fiber)) storm_.nemesis().note_disturbance(node);
      storm_.oracles().watch().note_stall(node + 1);
      machine.scheduler().sleep_for(Milliseconds(30));
    }
  }

  std::map<std::tuple<int, std::string_view, std::string>, Wait, std::less<>> waits_;
};

}  // namespace

void add_stalls(StormDraft& draft) {
  draft.add_episode<Stalls>();
}

}  // namespace keelson::scenarios
