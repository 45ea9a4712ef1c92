// The faults of disks are in nemesis_disks.cc.
// Tested by tests/scenarios/faults/nemesis_test.cc.
#include "scenarios/faults/nemesis.h"

#include <fmt/format.h>

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "sim/disk/sim_disk.h"
#include "sim/network/sim_network.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

// How soon a supervisor starts a process that has ended by itself.
constexpr Duration kSupervisorDelay = 100ms;
// How long a crash loop leaves the machine without power.
constexpr Duration kCrashLoopDown = 10ms;

}  // namespace

Nemesis::Nemesis(sim::World& world, NemesisTargets targets, FaultPlan plan)
    : world_(world),
      targets_(std::move(targets)),
      plan_(std::move(plan)),
      states_(targets_.nodes.size()),
      budget_(targets_.nodes.size(),
              targets_.harmed_most.value_or(FaultBudget::minority_of(targets_.nodes.size())),
              [this](std::size_t position) { return is_whole(position); },
              targets_.replica_groups) {
  for (const FaultAction& action : plan_.actions) {
    CHECK(is_valid(action, targets_.nodes.size()));
  }
  for (std::size_t position = 0; position < targets_.nodes.size(); ++position) {
    node(position).set_on_ended([this, position](sim::EndReason reason, const std::string& why) {
      node_ended(position, reason, why);
    });
  }
}

Nemesis::~Nemesis() {
  for (sim::Machine* const machine : targets_.nodes) machine->set_on_ended({});
}

void Nemesis::start() {
  began_ = world_.now();
  set_conditions();
  for (const FaultAction& action : plan_.actions) {
    later_even_if_over(action.at, [this, action] {
      if (!over_ && !is_held()) begin(settle_targets(action));
    });
  }
  schedule_slots(plan_.slots);
  if (plan_.strike_leaders_per_thousand > 0) watch_for_leaders(0);
}

void Nemesis::prolong(Duration until) {
  if (plan_.draw_later) schedule_slots(static_cast<std::size_t>(until / plan_.slot));
}

// Schedules those of the first `count` slots that are new, unless they have begun already.
void Nemesis::schedule_slots(std::size_t count) {
  while (scheduled_slots_ < count) {
    const std::size_t slot = scheduled_slots_++;
    const Duration begins = plan_.slot * static_cast<std::int64_t>(slot);
    if (began_ + begins < world_.now()) continue;
    later_even_if_over(began_ + begins - world_.now(), [this, slot, begins] {
      if (over_ || is_held()) return;
      const auto action = plan_.draw_later(slot);
      if (!action) return;
      CHECK(is_valid(*action, states_.size()));
      later(action->at - begins, [this, action = *action] { begin(settle_targets(action)); });
    });
  }
}

// Looks every millisecond whether somebody new leads.
void Nemesis::watch_for_leaders(std::uint64_t seen) {
  CHECK(targets_.leader != nullptr);
  const auto leader = targets_.leader();
  const std::uint64_t now_seen =
      !leader ? seen : targets_.leaders_seen ? targets_.leaders_seen() : *leader + 1;
  if (now_seen != seen) {
    sim::ChoiceStream& chance = world_.choices().stream("storm/strike");
    chance.begin_item();
    if (chance.chance(plan_.strike_leaders_per_thousand * 1000)) strike_leader(*leader);
  }
  later(1ms, [this, now_seen] { watch_for_leaders(now_seen); });
}

void Nemesis::strike_leader(std::size_t leader) {
  sim::ChoiceStream& chance = world_.choices().stream("storm/strike");
  const Duration step = plan_.election_timeout / 100;
  // Half of them at once, before anybody has an entry of theirs.
  const bool at_once = chance.chance(500'000);
  const Duration delay = at_once ? Duration::zero()
                                 : step * static_cast<std::int64_t>(chance.choose(40));
  FaultAction action;
  action.kind = chance.chance(900'000) ? FaultKind::isolate : FaultKind::crash;
  action.duration = step * static_cast<std::int64_t>(50 + chance.choose(350));
  action.targets = {leader};
  later(delay, [this, action] { strike(action); });
}

void Nemesis::set_conditions() {
  const Conditions& conditions = plan_.conditions;
  world_.network().set_conditions(conditions.links);
  for (std::size_t position = 0; position < targets_.nodes.size(); ++position) {
    node(position).disk().set_conditions(conditions.disks);
    if (position >= conditions.clocks.size()) continue;
    const NodeClock& clock = conditions.clocks[position];
    if (clock.drift_ppm != 0) node(position).clock().set_drift_ppm(clock.drift_ppm);
    if (clock.wall_offset_ms != 0) node(position).clock().set_wall_offset(clock.wall_offset_ms);
  }
}

void Nemesis::strike(const FaultAction& action) {
  CHECK(is_valid(action, states_.size()));
  if (!over_ && !is_held()) begin(action);
}

void Nemesis::hold(Duration span) {
  CHECK(plan_.strike_leaders_per_thousand == 0);
  if (over_) return;
  ++holds_;
  held_until_ = std::max(held_until_, world_.now() + span);
  undo_all();
  // The clocks have kept their conditions.
  later(held_until_ - world_.now(), [this] {
    world_.network().set_conditions(plan_.conditions.links);
    for (sim::Machine* const machine : targets_.nodes) {
      machine->disk().set_conditions(plan_.conditions.disks);
    }
  });
}

void Nemesis::heal_everything() {
  over_ = true;
  undo_all();
}

void Nemesis::undo_all() {
  on_links_.clear();
  world_.network().heal_all();
  world_.network().set_conditions({});
  disturbances_.end_all(world_.now());
  for (std::size_t position = 0; position < states_.size(); ++position) mend(position);
  world_.trace().note("nemesis: everything is healed");
}

void Nemesis::heal_core(const std::vector<std::size_t>& core) {
  CHECK(core.size() * 2 > states_.size());
  for (std::size_t position = 0; position < states_.size(); ++position) {
    const bool is_left_out = std::find(core.begin(), core.end(), position) == core.end();
    if (!is_left_out) continue;
    states_[position].is_dead = true;
    node(position).crash();
  }
  heal_everything();
  for (std::size_t position = 0; position < states_.size(); ++position) {
    if (states_[position].is_dead) disturbances_.begin(node(position).name(), world_.now());
  }
}

void Nemesis::part(std::size_t one, std::size_t other) {
  CHECK(over_ && one != other);
  world_.trace().note(fmt::format("nemesis: n{} and n{} are parted", one + 1, other + 1));
  cut(node(one), node(other));
  cut(node(other), node(one));
}

void Nemesis::mend(std::size_t position) {
  NodeState& state = states_[position];
  sim::Machine& machine = node(position);
  state.under_way.clear();
  state.kept_down = 0;
  state.is_down = false;
  machine.resume();
  machine.set_slowness(0ms);
  machine.disk().heal();
  machine.disk().set_conditions({});
  start_if_free(position);
}

void Nemesis::later_even_if_over(Duration span, std::function<void()> action) {
  world_.at(world_.now() + span, [presence = std::weak_ptr(presence_), action = std::move(action)] {
    if (!presence.expired()) action();
  });
}

void Nemesis::later(Duration span, std::function<void()> action) {
  later_even_if_over(span, [this, holds = holds_, action = std::move(action)] {
    if (!over_ && holds == holds_) action();
  });
}

FaultAction Nemesis::settle_targets(FaultAction action) const {
  if (!action.aims_at_leader || !targets_.leader) return action;
  const std::optional<std::size_t> leader = targets_.leader();
  if (!leader) return action;
  const auto found = std::find(action.targets.begin(), action.targets.end(), *leader);
  if (found != action.targets.end()) {
    std::swap(*found, action.targets.front());
  } else {
    action.targets.front() = *leader;
  }
  return action;
}

void Nemesis::begin(const FaultAction& action) {
  ++begun_[action.kind];
  std::vector<std::string> names;
  for (const sim::Machine* const machine : targets_.nodes) names.push_back(machine->name());
  // The note has the time of the trace, and the target is settled by now.
  FaultAction noted = action;
  noted.at = Duration(world_.now().ns);
  noted.aims_at_leader = false;
  world_.trace().note("nemesis: " + describe(noted, names));
  if (targets_.before_begin) targets_.before_begin(action);
  End end = begin_on_links(action);
  if (!end) end = begin_on_process(action);
  if (!end) end = begin_on_disks(action);
  if (!end) end = begin_on_parts(action);
  later(action.duration, [this, action, end = std::move(end)] {
    if (targets_.before_end) targets_.before_end(action);
    end();
  });
}

// --- links ---

Nemesis::End Nemesis::begin_on_links(const FaultAction& action) {
  switch (action.kind) {
    case FaultKind::swizzle: swizzle(action); return [] {};
    case FaultKind::reset_connections: reset_connections(action); return [] {};
    case FaultKind::cut_clients:
      cut_clients(action.targets[0], true);
      return [this, position = action.targets[0]] { cut_clients(position, false); };
    case FaultKind::hold_and_release:
    case FaultKind::clog: {
      const sim::Machine& from = node(action.targets[0]);
      const sim::Machine& to = node(action.targets[1]);
      if (action.kind == FaultKind::clog) {
        (void)first_on_link(LinkFault::clog, from, to);
        world_.network().clog(from, to, action.amount);
        return [this, &from, &to] {
          if (last_on_link(LinkFault::clog, from, to)) world_.network().clog(from, to, 0ms);
        };
      }
      (void)first_on_link(LinkFault::hold, from, to);
      world_.network().hold(from, to);
      return [this, &from, &to] {
        if (last_on_link(LinkFault::hold, from, to)) world_.network().release(from, to);
      };
    }
    default: break;
  }
  const auto own_links = links_cut_by(action);
  if (own_links.empty()) return nullptr;
  const auto links = between_machines(own_links);
  for (const auto& [from, to] : links) cut(node(from), node(to));
  return [this, links] {
    for (const auto& [from, to] : links) heal(node(from), node(to));
  };
}

std::vector<std::pair<std::size_t, std::size_t>> Nemesis::links_cut_by(
    const FaultAction& action) const {
  std::vector<std::pair<std::size_t, std::size_t>> links;
  const std::size_t count = targets_.nodes.size();
  // Two nodes are cut from each other where `separates` says so.
  const auto cut_where = [&](auto separates) {
    for (std::size_t from = 0; from < count; ++from) {
      for (std::size_t to = 0; to < count; ++to) {
        if (from != to && separates(from, to)) links.emplace_back(from, to);
      }
    }
  };
  const std::vector<std::size_t>& targets = action.targets;
  const auto rank = [&](std::size_t position) {
    return static_cast<std::size_t>(std::find(targets.begin(), targets.end(), position) -
                                    targets.begin());
  };
  switch (action.kind) {
    case FaultKind::partition:
      cut_where([&](std::size_t from, std::size_t to) {
        return (rank(from) < action.others) != (rank(to) < action.others);
      });
      break;
    case FaultKind::isolate:
      cut_where([&](std::size_t from, std::size_t to) {
        return from == targets[0] || to == targets[0];
      });
      break;
    case FaultKind::cut_sends:
      cut_where([&](std::size_t from, std::size_t) { return from == targets[0]; });
      break;
    case FaultKind::cut_receives:
      cut_where([&](std::size_t, std::size_t to) { return to == targets[0]; });
      break;
    case FaultKind::cut_one_way: links.emplace_back(targets[0], targets[1]); break;
    case FaultKind::ring:
      cut_where([&](std::size_t from, std::size_t to) {
        const std::size_t step = (to + count - from) % count;
        return step != 1 && step != count - 1;
      });
      break;
    case FaultKind::bridge:
      cut_where([&](std::size_t from, std::size_t to) {
        if (from == targets[0] || to == targets[0]) return false;
        return (rank(from) <= count / 2) != (rank(to) <= count / 2);
      });
      break;
    default: break;
  }
  return links;
}

std::vector<std::size_t> Nemesis::with_siblings(std::size_t position) const {
  const std::size_t machines = states_.size() / targets_.cores;
  std::vector<std::size_t> all;
  for (position %= machines; position < states_.size(); position += machines) {
    all.push_back(position);
  }
  return all;
}

// Returns the links of all siblings for each link between two machines. Siblings stay connected.
std::vector<std::pair<std::size_t, std::size_t>> Nemesis::between_machines(
    std::vector<std::pair<std::size_t, std::size_t>> links) const {
  if (targets_.cores == 1) return links;
  std::set<std::pair<std::size_t, std::size_t>> all;
  for (const auto& [one, other] : links) {
    if (with_siblings(one) == with_siblings(other)) continue;
    for (const std::size_t from : with_siblings(one)) {
      for (const std::size_t to : with_siblings(other)) all.emplace(from, to);
    }
  }
  return {all.begin(), all.end()};
}

// The links of one node go one by one in the first half, in the order of the targets, and come back
// in the second, in the order of the nodes.
void Nemesis::swizzle(const FaultAction& action) {
  const std::size_t hub = action.targets[0];
  std::vector<std::size_t> others;
  for (const std::size_t position : action.targets) {
    if (position != hub) others.push_back(position);
  }
  if (others.empty()) return;
  const Duration step = action.duration / static_cast<std::int64_t>(2 * others.size());
  Duration at = 0ms;
  const auto both_ways = [this, hub](std::size_t other, bool is_cut) {
    if (is_cut) {
      cut(node(hub), node(other));
      cut(node(other), node(hub));
    } else {
      heal(node(hub), node(other));
      heal(node(other), node(hub));
    }
  };
  for (const std::size_t other : others) {
    later(at, [both_ways, other] { both_ways(other, true); });
    at += step;
  }
  std::sort(others.begin(), others.end());
  for (const std::size_t other : others) {
    at += step;
    later(at, [both_ways, other] { both_ways(other, false); });
  }
}

void Nemesis::reset_connections(const FaultAction& action) {
  const sim::Machine& victim = node(action.targets[0]);
  constexpr std::uint32_t kAll = 1'000'000;
  for (std::size_t other = 0; other < states_.size(); ++other) {
    if (other == action.targets[0]) continue;
    if (action.others % 2 == 1) {
      world_.network().reset_connections(victim, node(other), kAll);
    } else {
      world_.network().reset_one_side(victim, node(other), kAll);
    }
  }
}

void Nemesis::cut_clients(std::size_t position, bool on) {
  const sim::Machine& machine = node(position);
  for (sim::Machine* const client : targets_.clients) {
    if (on) {
      disturbances_.begin_link(machine.name(), client->name(), world_.now());
      cut(*client, machine);
      cut(machine, *client);
    } else {
      disturbances_.end_link(machine.name(), client->name(), world_.now());
      heal(*client, machine);
      heal(machine, *client);
    }
  }
}

bool Nemesis::first_on_link(LinkFault fault, const sim::Machine& from, const sim::Machine& to) {
  return on_links_[{fault, from.index(), to.index()}]++ == 0;
}

bool Nemesis::last_on_link(LinkFault fault, const sim::Machine& from, const sim::Machine& to) {
  std::uint32_t& count = on_links_[{fault, from.index(), to.index()}];
  CHECK(count > 0);
  return --count == 0;
}

void Nemesis::cut(const sim::Machine& from, const sim::Machine& to) {
  if (first_on_link(LinkFault::cut, from, to)) world_.network().cut(from, to);
}

void Nemesis::heal(const sim::Machine& from, const sim::Machine& to) {
  if (last_on_link(LinkFault::cut, from, to)) world_.network().heal(from, to);
}

// --- processes ---

Nemesis::End Nemesis::begin_on_process(const FaultAction& action) {
  std::vector<std::size_t> victims = action.targets;
  switch (action.kind) {
    case FaultKind::crash_all:
      victims.resize(states_.size());
      std::iota(victims.begin(), victims.end(), 0);
      break;
    case FaultKind::crash:
    case FaultKind::kill:
    case FaultKind::stop: victims = with_siblings(victims[0]); break;
    case FaultKind::crash_loop:
      crash_again(action, world_.now() + action.duration);
      return [] {};
    default: return nullptr;
  }
  for (const std::size_t position : victims) {
    keep_down(position);
    if (!node(position).is_running() || is_fragile(position)) continue;
    if (action.kind == FaultKind::kill) {
      node(position).kill();
    } else if (action.kind != FaultKind::stop) {
      node(position).crash();
    } else {
      if (targets_.before_stop) targets_.before_stop(position);
      node(position).request_stop();
    }
  }
  return [this, victims] {
    for (const std::size_t position : victims) let_up(position);
  };
}

void Nemesis::crash_again(const FaultAction& action, sim::TrueTime until) {
  const std::size_t victim = action.targets[0];
  keep_down(victim);
  if (!is_fragile(victim)) node(victim).crash();
  later(kCrashLoopDown, [this, action, until, victim] {
    let_up(victim);
    if (world_.now() + action.amount >= until) return;
    later(action.amount, [this, action, until] { crash_again(action, until); });
  });
}

void Nemesis::keep_down(std::size_t position) { ++states_[position].kept_down; }

void Nemesis::let_up(std::size_t position) {
  CHECK(states_[position].kept_down > 0);
  --states_[position].kept_down;
  start_if_free(position);
}

void Nemesis::start_if_free(std::size_t position) {
  NodeState& state = states_[position];
  if (state.kept_down > 0 || state.is_dead || node(position).is_running()) return;
  if (std::exchange(state.is_down, false)) disturbances_.end(node(position).name(), world_.now());
  if (targets_.before_restart) targets_.before_restart(position);
  node(position).restart();
}

void Nemesis::node_ended(std::size_t position, sim::EndReason reason, const std::string& why) {
  NodeState& state = states_[position];
  if (!std::exchange(state.is_down, true)) {
    disturbances_.begin(node(position).name(), world_.now());
  }
  if (reason == sim::EndReason::crashed || reason == sim::EndReason::killed) return;
  const bool is_hopeless = targets_.on_ended && targets_.on_ended(position, reason, why);
  // The last batch of its log has gone astray, and nothing behind it says so: it would forget in
  // silence.
  if (is_hopeless || is_fragile(position)) wipe(position);
  // Whether a supervisor may start it is asked again when the time has come, plan or no plan.
  later_even_if_over(kSupervisorDelay, [this, position] { start_if_free(position); });
}

// --- machines' parts ---

Nemesis::End Nemesis::begin_on_parts(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  const FaultKind kind = action.kind;
  sim::Machine& machine = node(position);
  ++states_[position].under_way[kind];
  const bool disturbs = kind == FaultKind::pause || kind == FaultKind::slow_machine ||
                        kind == FaultKind::freeze_clock;
  if (disturbs) disturbances_.begin(machine.name(), world_.now());
  End undo = [] {};  // Once no other action wants the same.
  switch (kind) {
    case FaultKind::pause:
      machine.pause();
      undo = [&machine] { machine.resume(); };
      break;
    case FaultKind::slow_machine:
      machine.set_slowness(action.amount);
      undo = [&machine] { machine.set_slowness(0ms); };
      break;
    case FaultKind::freeze_clock: machine.clock().freeze(action.duration); break;
    case FaultKind::step_wall_clock: machine.clock().step_wall(action.amount / 1ms); break;
    case FaultKind::slow_disk:
      machine.disk().slow_down(action.amount);
      undo = [&machine] { machine.disk().slow_down(0ms); };
      break;
    case FaultKind::stuck_disk:
      machine.disk().stick();
      undo = [&machine] { machine.disk().unstick(); };
      break;
    default: break;  // A link fault that cuts nothing in a cluster so small.
  }
  return [this, position, kind, disturbs, &machine, undo = std::move(undo)] {
    std::uint32_t& count = states_[position].under_way[kind];
    CHECK(count > 0);
    --count;
    if (disturbs) disturbances_.end(machine.name(), world_.now());
    if (count == 0) undo();
  };
}

}  // namespace keelson::scenarios
