// The leader is replaced without knowing it. Random faults seldom put the claim to the test: a
// leader that is cut off gives up before the others elect a new one. Here it cannot notice in time,
// because it is paused or its clock stops. Then several clients probe each of its listeners.
#include "scenarios/node/storms/parts/drawn_episode.h"

namespace keelson::scenarios {

namespace {

class LeaderReplacement : public DrawnEpisode {
 public:
  void play() override {
    for (int round = 0; round < 2; ++round) {
      // The fault falls anywhere between two heartbeats, and into rounds that are under way.
      if (!wait_up_to(timeout_)) return;
      const auto has_leader = [this] {
        leader_ = storm_.latest_leader().value_or(0);
        return cluster_.leader_of(GroupId(0)) == leader_ + 1;
      };
      if (cluster_.size() < 2 || !context_.run_until(has_leader, now() + 4 * timeout_)) return;
      const sim::TrueTime end = replace();
      if (!context_.run_until(std::max(now(), end + timeout_))) return;
    }
  }

 protected:
  using DrawnEpisode::DrawnEpisode;

  // Returns the time at which its faults end.
  virtual sim::TrueTime replace() = 0;

  void strike(FaultKind kind, std::vector<std::size_t> targets, sim::TrueTime until) {
    storm_.nemesis().strike(
        {.kind = kind, .duration = until - now(), .targets = std::move(targets)});
  }
  void strike_machine(FaultKind kind, sim::TrueTime until) {
    for (const std::size_t node : with_siblings(leader_)) strike(kind, {node}, until);
  }

  // The leader hears no replies any more, so the order is still under way when it is replaced.
  void give_last_order() {
    Operator* const human = storm_.member_operator();
    const auto& operations = storm_.options().operations;
    if (!operations || !chance_.chance(800'000)) return;
    if (operations->transfers_per_thousand > 0 && chance_.choose(3) > 0)
      return human->order_transfer();
    if (operations->changes_membership) human->order_change();
  }

  // Returns false if no other node has become leader by then.
  bool probe_when_replaced(sim::TrueTime limit) {
    const auto is_replaced = [this] { return storm_.latest_leader() != leader_; };
    if (context_.report.failed() || !context_.run_until(is_replaced, limit)) return false;
    context_.report.reached("stale leader: it was replaced unawares");
    storm_.probes().send_burst(leader_ + 1);
    return true;
  }

  const Duration timeout_ = storm_.config().election_timeout;
  std::size_t leader_ = 0;
};

class UnawareLeader : public LeaderReplacement {
 public:
  UnawareLeader(Storm& storm, StormDraft& draft)
      : LeaderReplacement(storm, draft, "usurper"),
        may_stop_clocks_(
            !draft.needs(kRunningClocks) &&
            (storm.config().lease == Duration::zero() || storm.options().broken_clocks)) {}

 private:
  sim::TrueTime replace() override {
    const sim::TrueTime end = now() + timeout_ * static_cast<std::int64_t>(3 + chance_.choose(2));
    // The links come back after the leader does, with it, or before it.
    const sim::TrueTime cut_end =
        end + timeout_ / 2 * (1 - static_cast<std::int64_t>(chance_.choose(3)));
    strike(FaultKind::cut_receives, {leader_}, cut_end);
    give_last_order();
    // Its last messages may or may not arrive.
    if (!wait_up_to(std::chrono::milliseconds(2))) return end;
    strike(FaultKind::cut_sends, {leader_}, cut_end);
    const bool stops_clock = chance_.chance(600'000) && may_stop_clocks_;
    strike_machine(stops_clock ? FaultKind::freeze_clock : FaultKind::pause, end);
    (void)probe_when_replaced(end);
    return end;
  }

  const bool may_stop_clocks_;
};

// The followers echo one last round, and then elect another leader. Their echoes arrive when new
// probes wait at the old leader, and before it hears of its successor.
class LateReplies : public LeaderReplacement {
 public:
  LateReplies(Storm& storm, StormDraft& draft) : LeaderReplacement(storm, draft, "delayer") {}

 private:
  sim::TrueTime replace() override {
    const sim::TrueTime release =
        now() + timeout_ * static_cast<std::int64_t>(8 + chance_.choose(6)) / 4;
    const sim::TrueTime end = release + timeout_ / 4;
    strike_machine(FaultKind::freeze_clock, end);
    strike(FaultKind::cut_receives, {leader_}, release);
    storm_.probes().send_burst(leader_ + 1);  // These probes begin the last round.
    give_last_order();
    if (!context_.run_for(timeout_ / 3)) return end;
    strike(FaultKind::cut_sends, {leader_}, end);
    if (!probe_when_replaced(release)) return end;
    context_.report.reached("stale leader: replies were held across an election");
    strike(FaultKind::cut_one_way, {storm_.latest_leader().value_or(0), leader_}, end);
    return end;
  }
};

}  // namespace

// A lease rests on a running clock, so a clock stops only without leases, or with broken_clocks.
void add_replaced_leader(StormDraft& draft) {
  if (!draft.options.broken_clocks && draft.stream("leases").chance(500'000))
    draft.options.leases = false;
  draft.add_episode<UnawareLeader>();
}

void add_late_replies(StormDraft& draft) {
  if (!draft.options.broken_clocks) draft.options.leases = false;
  draft.add_episode<LateReplies>();
}

}  // namespace keelson::scenarios
