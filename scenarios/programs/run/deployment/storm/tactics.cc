// Tested by tests/scenarios/programs/test_tactics.py.
#include "scenarios/programs/run/deployment/storm/tactics.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "scenarios/programs/description/storm_fit.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

// The period should be a little longer than an election, whose length is unknown.
Duration draw_rolling_period(sim::ChoiceStream& stream, const System& system) {
  // A file that names the fault, or says how dense faults are, has planned its own storm.
  if (!system.has_fault("isolate") || system.has_named_fault("isolate") || system.fault_every)
    return {};
  constexpr std::int64_t kPercentOfLongest[] = {0, 8, 12, 16, 20, 25, 35, 50, 70};
  const std::int64_t percent =
      kPercentOfLongest[stream.rarely(250'000, std::size(kPercentOfLongest))];
  if (percent == 0) return {};
  return std::max(system.shortest_fault, system.longest_fault * percent / 100);
}

}  // namespace

Tactics draw_tactics(sim::Choices& choices, const System& system, const RunSettings& settings) {
  const auto stream = [&](const char* name) -> sim::ChoiceStream& {
    return choices.stream(stream_name(sim::StreamKind::tactics, name));
  };
  Tactics tactics;
  // Linux itself adds 50 us of timer slack, and the time to wake up.
  constexpr Duration kSlack = std::chrono::microseconds(100);
  if (!settings.control.name.empty())
    return {.shortest_sleep = kSlack, .shortest_calm_sleep = kSlack};
  if (system.faults.empty()) return tactics;
  const StormFit& fit = settings.fit;
  if (system.script.empty() && !fit.skips_random_faults) {
    tactics.prefers_roles = stream("roles").chance(750'000);
    constexpr std::uint32_t kFollowUps[] = {0, 500'000, 0, 900'000};
    tactics.follow_ups_per_million = sim::pick(stream("follow"), kFollowUps);
    tactics.rolling_period = draw_rolling_period(stream("rolling"), system);
  }
  tactics.aims_at_quorums = draw_aim_at_quorums(system, fit, choices);
  if (system.has_own_history && (fit.forces_failovers || fit.has_tour)) {
    tactics.drives_workloads = stream("workloads").chance(1'000'000);
  }
  tactics.reorders_connections = stream("order").chance(750'000);
  if (tactics.reorders_connections && system.script.empty() && system.has_fault("pause") &&
      system.machines.size() >= 3) {
    tactics.pauses_after_broadcasts = stream("broadcast").chance(750'000);
  }
  tactics.aims_at_calls = !system.occasional_faults.empty() && !fit.skips_random_faults &&
                          stream("calls").chance(333'333);
  // One late or lost vote spoils a whole round around a quorum.
  const std::uint32_t rarer = tactics.aims_at_quorums ? 4 : 1;
  if (!tactics.aims_at_calls && system.shortest_fault == Duration::zero() &&
      system.has_fault("pause") && std::ranges::count(system.occasional_faults, kAimedPark) > 0) {
    tactics.parks_briefly = stream("parks").chance(250'000 / rarer);
  }
  if (system.has_fault("reset_connections") &&
      std::ranges::count(system.occasional_faults, kAimedReset) > 0) {
    tactics.aims_at_requests = stream("requests").chance(500'000 / rarer);
  }
  if (system.has_fault(kPreemption) && !system.has_named_fault(kPreemption)) {
    tactics.skips_preemption = stream("no_preemption").chance(750'000);
  }
  if (system.has_named_fault(kPreemption) || tactics.skips_preemption) {
    tactics.slows_places = stream("places").chance(tactics.skips_preemption ? 166'666 : 500'000);
    tactics.skips_preemption |= tactics.slows_places;
  }
  // Long sleeps slow a program down, which the file must allow.
  if (system.has_fault("slow_machine") &&
      choices.stream(stream_name(sim::StreamKind::long_sleeps)).chance(875'000)) {
    tactics.shortest_sleep = std::chrono::milliseconds(1);
  }
  if (choices.stream(stream_name(sim::StreamKind::timer_slack)).chance(875'000))
    tactics.shortest_calm_sleep = kSlack;
  tactics.shortest_sleep = std::max(tactics.shortest_sleep, tactics.shortest_calm_sleep);
  return tactics;
}

void RollingIsolation::start(Duration period) {
  period_ = period;
  if (period > Duration::zero() && roles_.size() >= 3) take_turn(0);
}

void RollingIsolation::take_turn(std::int64_t turn) {
  if (nemesis_.is_over()) return;
  world_.at(world_.now() + period_, [this, turn] { take_turn(turn + 1); });
  // The choice 0 spares all machines. No weight is 0, so that a replay can name any.
  std::vector<std::uint32_t> weights(1 + roles_.size(), 100);
  weights[0] = 20;
  if (const auto leader = roles_.leader()) weights[1 + *leader] = 200;
  if (last_) weights[1 + *last_] = 1;
  const std::uint64_t choice = world_.choices()
                                   .stream(stream_name(sim::StreamKind::rolling_isolation, turn))
                                   .choose_weighted(weights);
  last_.reset();
  if (choice == 0) return;
  last_ = choice - 1;
  nemesis_.strike({.kind = scenarios::FaultKind::isolate,
                   .at = period_ * turn,
                   .duration = period_,
                   .targets = {choice - 1}});
}

FollowUps::FollowUps(sim::World& world, const scenarios::Nemesis& nemesis,
                     const scenarios::FaultProfile& profile, Strike strike)
    : world_(world),
      nemesis_(nemesis),
      profile_(profile),
      strike_(std::move(strike)),
      slot_(std::max<Duration>(profile.election_timeout / 2, std::chrono::milliseconds(1))),
      recovery_(profile.election_timeout * 4) {}

void FollowUps::start(std::uint32_t per_million) {
  per_million_ = per_million;
  const bool has_kind =
      std::ranges::any_of(profile_.on_per_thousand, [](std::uint32_t each) { return each > 0; });
  if (per_million > 0 && has_kind) draw_slot(0);
}

void FollowUps::note(const scenarios::FaultAction& action) {
  kind_ = action.kind;
  length_ = action.duration;
  ends_ = world_.now() + action.duration;
  recovered_ = ends_ + recovery_;
}

void FollowUps::draw_slot(std::int64_t slot) {
  if (nemesis_.is_over()) return;
  world_.at(world_.now() + slot_, [this, slot] { draw_slot(slot + 1); });
  if (nemesis_.is_held()) return;
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::follow_up, slot));
  if (!stream.chance(chance_per_million())) return;
  const auto kind = static_cast<scenarios::FaultKind>(stream.choose_weighted(weights_of_kinds()));
  const Duration offset = slot_ / 1000 * static_cast<std::int64_t>(stream.choose(1000));
  world_.at(world_.now() + offset, [this, kind, &stream] { strike_(kind, stream); });
}

// The fault itself and the recovery each get half of the follow-ups. The least is not 0, so that a
// replay can strike in any slot.
std::uint32_t FollowUps::chance_per_million() const {
  if (world_.now() >= recovered_) return 1;
  const std::int64_t slots = (world_.now() < ends_ ? length_ : recovery_) / slot_;
  return static_cast<std::uint32_t>(
      std::max<std::int64_t>(per_million_ / 2 / std::max<std::int64_t>(slots, 1), 1));
}

// A follow-up repeats the last fault, takes a machine out, or is of a kind that this run has had.
std::vector<std::uint32_t> FollowUps::weights_of_kinds() const {
  using enum scenarios::FaultKind;
  std::vector<std::uint32_t> weights(scenarios::kFaultKinds, 1);
  const auto add = [&](scenarios::FaultKind kind, std::uint32_t weight) {
    weights[static_cast<std::size_t>(kind)] += weight;
  };
  add(kind_, 400);
  for (const auto kind : {crash, kill, pause, isolate}) add(kind, 150);
  for (const auto& [kind, count] : nemesis_.begun()) add(kind, 50);
  for (std::size_t kind = 0; kind < weights.size(); ++kind) {
    if (profile_.on_per_thousand[kind] == 0) weights[kind] = 0;
  }
  return weights;
}

void Targeting::note(const scenarios::FaultAction& action) {
  if (!action.targets.empty()) last_struck_ = action.targets[0];
}

scenarios::FaultAction Targeting::aimed(scenarios::FaultAction action, const Preference& preference,
                                        sim::ChoiceStream& stream) const {
  if (action.targets.empty() || roles_.size() < 2) return action;
  // No weight is 0, so that a replay can name any machine.
  constexpr std::uint32_t kScale = 1000;
  std::vector<std::uint32_t> weights(1 + roles_.size(), 1);
  weights[0] += preference.drawn * kScale;
  const auto prefer = [&](std::optional<std::size_t> node, std::uint32_t weight) {
    weights[node ? 1 + *node : 0] += weight * kScale;
  };
  const std::optional<std::size_t> started = roles_.last_started();
  prefer(roles_.leader(), preference.leader);
  prefer(roles_.former_leader(), preference.former_leader);
  prefer(started && roles_.is_recovering(*started) ? started : std::nullopt, preference.recovering);
  prefer(last_struck_, preference.last_struck);
  const std::uint64_t choice = stream.choose_weighted(weights);
  if (choice == 0) return action;
  const std::size_t node = choice - 1;
  std::replace(action.targets.begin() + 1, action.targets.end(), node, action.targets[0]);
  action.targets[0] = node;
  return action;
}

}  // namespace keelson::programs
