// The parts in which wall clocks step by hours or more.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "core/kv/command.h"
#include "scenarios/base/faults/calendar.h"
#include "scenarios/node/storms/parts/adders.h"

namespace keelson::scenarios {

namespace {

// The clocks of a minority of the machines step by hours or years, in both directions. The
// workloads check expiry by the true time.
class WrongClocks : public DrawnEpisode {
 public:
  explicit WrongClocks(StormDraft& draft) : DrawnEpisode(draft, "watchmaker") {
    // Two of three machines may never learn the date. They then refuse signatures and sessions, and
    // let no item expire.
    const bool needs_date = draft.access.keys || has("admin") || has("passing_days") ||
                            has("tours") || has("requests") || has("dynamodb_expiry") ||
                            has("table_jobs") || count_calendars(draft) > 0;
    if (needs_date && !has_rules_of_0_10()) storm_.keep_all_nodes();
  }

  // The steps fall into the other episodes. The last error stays until the run ends.
  void before_faults() override {
    const std::size_t machines = storm_.config().peers.size();
    const bool may_have_three = storm_.options().places_groups || has("member_changes");
    const std::size_t minority = may_have_three ? 1 : (machines - 1) / 2;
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

  // After the last damage, a machine with a wrong clock may be the only one that runs.
  void at_rest() override { has_majority_ = !has("lost_logs") && !has("ruin"); }

  // Retention, visibility, deduplication and streams all go by the stamps of the log.
  void on_applied(GroupId group, const raft::Entry& entry) override {
    if (!has_majority_ || entry.kind != raft::EntryKind::command) return;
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
    strike(FaultKind::step_wall_clock, siblings_of(id_of(machine + 1)), {}, step);
    if (storm_.latest_leader() == machine && error > Duration::zero()) {
      reached("clocks: the leader's was far ahead");
    }
  }

  std::map<std::size_t, Duration> errors_;  // By machine.
  bool has_majority_ = true;
};

// All clocks leap together. A workload that waits for dates chooses the leaps itself.
class PassingDays : public Episode {
 public:
  explicit PassingDays(StormDraft& draft) : draft_(draft) {}

  // A calendar has set the clocks to noon, but not those of the clients that were added after it.
  void before_faults() override {
    const std::int64_t noon = world_.machine("n1").clock().wall_ms();
    for (const auto& machine : world_.machines()) {
      const std::int64_t error = machine->clock().wall_ms() - noon;
      if (std::abs(error) > 60'000) machine->clock().step_wall(-error);
    }
  }

  void play() override {
    if (count_calendars(draft_) > 0 || draft_.has_rules_of_0_10) return;
    sim::ChoiceStream& chance = draft_.stream("days");
    for (auto leaps = 1 + chance.choose(3); leaps > 0; --leaps) {
      const std::chrono::milliseconds delay(chance.choose(2500));
      const std::int64_t ms = pick<int>(chance, {1, 2, 20}) * Calendar::kMsPerDay;
      world_.at(world_.now() + delay, [this, ms] {
        if (!draft_.made_storm->is_raging()) return;
        for (const auto& machine : world_.machines()) machine->clock().step_wall(ms);
      });
    }
  }

 private:
  StormDraft& draft_;
  sim::World& world_ = draft_.context.world;
};

}  // namespace

void add_wrong_clocks(StormDraft& draft) {
  draft.add_episode<WrongClocks>();
}

void add_passing_days(StormDraft& draft) {
  // A retry is recognized for minutes only, and these clients count on writes that act once.
  for (const char* const part :
       {"dynamodb_item", "dynamodb_bank", "dynamodb_append", "dynamodb_expiry", "item_jobs",
        "damage", "sqs_standard", "sqs_fifo", "topic_jobs", "redrive_jobs"}) {
    if (draft.has(part)) draft.access.may_retry = false;
  }
  draft.add_episode<PassingDays>();
}

std::size_t count_calendars(const StormDraft& draft) {
  constexpr std::string_view kCounting[] = {"s3_permissions", "s3_locks", "s3_expiry", "streams"};
  return std::ranges::count_if(kCounting, std::bind_front(&StormDraft::has, &draft));
}

}  // namespace keelson::scenarios
