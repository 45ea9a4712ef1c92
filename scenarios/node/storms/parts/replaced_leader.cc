// The leader is replaced without knowing it. Random faults seldom put the claim to the test: a
// leader that is cut off gives up before the others elect a new one. Here it cannot notice in time,
// because it is paused or its clock stops. Then several clients probe each of its listeners.
#include <fmt/format.h>

#include "scenarios/node/storms/parts/adders.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

// `replace` gets the leader, and returns the time at which its faults end.
template <sim::TrueTime (*replace)(BuiltInScript&, NodeId leader)>
void replace_twice(BuiltInScript& s) {
  const Duration timeout = s.config().election_timeout;
  for (int round = 0; round < 2; ++round) {
    // The fault falls anywhere between two heartbeats, and into rounds that are under way.
    s.sleep_up_to(timeout);
    const auto has_leader = [&] { return s.leader_of(GroupId(0)) == s.latest_leader(); };
    if (s.size() < 2 || !s.holds_by(s.now() + 4 * timeout, has_leader)) return;
    s.sleep_until(replace(s, s.latest_leader()) + timeout);
  }
}

// The leader hears no replies any more, so the order is still under way when it is replaced.
void give_last_order(BuiltInScript& s) {
  Operator* const human = s.storm().member_operator();
  const auto& operations = s.storm_options().operations;
  if (!operations || !s.choices().chance(800'000)) return;
  if (operations->transfers_per_thousand > 0 && s.choices().choose(3) > 0)
    return human->order_transfer();
  if (operations->changes_membership) human->order_change();
}

// Returns false if no other node has become leader by then.
bool probe_when_replaced(BuiltInScript& s, NodeId leader, sim::TrueTime limit) {
  const std::size_t position = s.number_of(leader) - 1;
  if (!s.holds_by(limit, [&] { return s.storm().latest_leader() != position; })) return false;
  s.reached("stale leader: it was replaced unawares");
  s.send_probes(leader);
  return true;
}

sim::TrueTime replace_unawares(BuiltInScript& s, NodeId leader) {
  const Duration timeout = s.config().election_timeout;
  const sim::TrueTime end =
      s.now() + timeout +
      s.vary_span(timeout * static_cast<std::int64_t>(2 + s.choices().choose(2)));
  // The links come back after the leader does, with it, or before it.
  const sim::TrueTime cut_end =
      end + timeout / 2 * (1 - static_cast<std::int64_t>(s.choices().choose(3)));
  s.strike(FaultKind::cut_receives, leader, cut_end - s.now());
  give_last_order(s);
  // Its last messages may or may not arrive.
  s.sleep_up_to(std::chrono::milliseconds(2));
  s.strike(FaultKind::cut_sends, leader, cut_end - s.now());
  const bool has_no_lease = s.config().lease == Duration::zero();
  const bool spares_clock = s.has_rules_of_0_10() && s.has("s3_permissions");
  const bool stops_clock = s.choices().chance(600'000) && !spares_clock &&
                           (has_no_lease || s.storm_options().broken_clocks);
  s.strike(stops_clock ? FaultKind::freeze_clock : FaultKind::pause, s.siblings_of(leader),
           end - s.now());
  probe_when_replaced(s, leader, end);
  return end;
}

// The followers echo one last round, and then elect another leader. Their echoes arrive when new
// probes wait at the old leader, and before it hears of its successor.
sim::TrueTime replace_with_late_replies(BuiltInScript& s, NodeId leader) {
  const Duration timeout = s.config().election_timeout;
  const sim::TrueTime release =
      s.now() + timeout +
      s.vary_span(timeout * static_cast<std::int64_t>(4 + s.choices().choose(6)) / 4);
  const sim::TrueTime end = release + timeout / 4;
  s.strike(FaultKind::freeze_clock, s.siblings_of(leader), end - s.now());
  s.strike(FaultKind::cut_receives, leader, release - s.now());
  s.send_probes(leader);  // These probes begin the last round.
  give_last_order(s);
  s.sleep(timeout / 3);
  s.strike(FaultKind::cut_sends, leader, end - s.now());
  if (!probe_when_replaced(s, leader, release)) return end;
  s.reached("stale leader: replies were held across an election");
  s.strike(FaultKind::cut_one_way, {s.latest_leader(), leader}, end - s.now());
  return end;
}

// A firewall resets and refuses the connections between a running leader and some of its followers.
// To them it looks as if the leader's process were gone.
class FalseRefusals : public DrawnEpisode {
 public:
  explicit FalseRefusals(StormDraft& draft) : DrawnEpisode(draft, "firewall") {}

  // With one group and no other fault, nothing else can move the lead.
  void before_faults() override {
    if (storm_.group_count() > 1) return;
    sleep(timeout_);
    const auto leader = cluster_.leader_of(GroupId(0));
    if (!leader || storm_.config().peers.size() < 3) return;
    const std::size_t reigns = storm_.claim().reigns().size();
    const std::size_t follower =
        (*leader + chance_.choose(cluster_.size() - 1)) % cluster_.size() + 1;
    refuse(*leader, {follower}, timeout_);
    sleep(timeout_);
    reached("false refusals: one follower was refused");
    require(storm_.claim().reigns().size() == reigns, "liveness", "leader disturbed",
            fmt::format("n{} refused only n{}, and was replaced", *leader, follower));
  }

  // Clients still reach the old leader, so the oracles of leases, reads and probes judge this.
  void play() override {
    for (int round = 0; round < 3; ++round) {
      sleep_up_to(2 * timeout_);
      const std::size_t leader = storm_.latest_leader().value_or(0) + 1;
      std::vector<std::size_t> followers;
      for (std::size_t node = 1; node <= cluster_.size(); ++node) {
        if (node != leader && !chance_.chance(200'000)) followers.push_back(node);
      }
      refuse(leader, followers, vary_span(timeout_ * sim::pick(chance_, {4, 1, 2, 8}) / 4));
    }
  }

 private:
  void refuse(std::size_t leader, const std::vector<std::size_t>& followers, Duration span) {
    const sim::TrueTime end = now() + span;
    for (const std::size_t follower : followers) {
      set_refusals(leader, follower, kAll);
      network_.reset_connections(cluster_.machine(leader), cluster_.machine(follower), kAll);
    }
    const auto is_replaced = [&] { return storm_.latest_leader() != leader - 1; };
    if (holds_by(end, is_replaced)) {
      reached("false refusals: a running leader was replaced");
      storm_.probes().send_burst(leader);
    }
    sleep_until(end);
    for (const std::size_t follower : followers) set_refusals(leader, follower, 0);
  }

  void set_refusals(std::size_t one, std::size_t other, std::uint32_t per_million) {
    for (const auto& [from, to] : {std::pair(one, other), std::pair(other, one)}) {
      sim::LinkConditions link = network_.conditions(cluster_.machine(from), cluster_.machine(to));
      link.refuse_per_million = per_million;
      network_.set_conditions(cluster_.machine(from), cluster_.machine(to), link);
    }
  }

  static constexpr std::uint32_t kAll = 1'000'000;

  sim::SimNetwork& network_ = context_.world.network();
  const Duration timeout_ = storm_.config().election_timeout;
};

}  // namespace

// A lease rests on a running clock, so a clock stops only without leases, or with broken_clocks.
void add_replaced_leader(StormDraft& draft) {
  if (!draft.options.broken_clocks && draft.stream("leases").chance(500'000))
    draft.options.leases = false;
  draft.add_script("usurper", Episode::Turn::together, replace_twice<replace_unawares>);
}

void add_late_replies(StormDraft& draft) {
  if (!draft.options.broken_clocks) draft.options.leases = false;
  draft.add_script("delayer", Episode::Turn::together, replace_twice<replace_with_late_replies>);
}

// A follower must go by its leader's setting, so some nodes do without the others' leases.
void add_false_refusals(StormDraft& draft) {
  const std::uint64_t without_leases = draft.stream("own_leases").rarely(500'000, 32);
  draft.flags.emplace_back([without_leases](NodeConfig& config) {
    if ((without_leases >> (config.node_id.value % 5) & 1) != 0) config.lease = Duration::zero();
  });
  draft.add_episode<FalseRefusals>();
}

}  // namespace keelson::scenarios
