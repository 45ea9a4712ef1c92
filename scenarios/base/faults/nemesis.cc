// When the nemesis strikes, and how it damages disks. What each other fault does is in
// fault_table.cc.
// Tested by tests/scenarios/faults/nemesis_test.cc.
#include "scenarios/base/faults/nemesis.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/faults/fault_event.h"
#include "scenarios/base/faults/fault_table.h"
#include "sim/disk/sim_disk.h"
#include "sim/hosted_system.h"
#include "sim/network/sim_network.h"
#include "sim/stream_table.h"
#include "sim/world.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;
using sim::HarmKind;

// How soon a supervisor starts a process that has ended by itself.
constexpr Duration kSupervisorDelay = 100ms;
// How long a crash loop leaves the machine without power.
constexpr Duration kCrashLoopDown = 10ms;

void require_valid(const FaultAction& action, std::size_t nodes) {
  if (is_valid(action, nodes)) return;
  misuse(fmt::format("the fault '{}' does not fit the {} machine{} that the nemesis was given",
                     describe(action), nodes, nodes == 1 ? "" : "s"));
}

NemesisTargets checked_targets(NemesisTargets targets, const FaultPlan& plan) {
  if (std::ranges::count(targets.nodes, nullptr) > 0) misuse("a node of the nemesis is null");
  if (plan.strike_leaders_per_thousand > 0 && !targets.leader) {
    misuse("a plan that strikes leaders needs NemesisTargets::leader");
  }
  for (const FaultAction& action : plan.actions) require_valid(action, targets.nodes.size());
  return targets;
}

// Bits flip more often than sectors die.
HarmKind rot_of(const FaultAction& action) {
  switch (action.others % 3) {
    case 0: return HarmKind::zeroed_sector;
    case 1: return HarmKind::flipped_bits;
    default: return HarmKind::unreadable_sector;
  }
}

}  // namespace

Nemesis::Nemesis(sim::World& world, NemesisTargets targets, FaultPlan plan)
    : world_(world),
      targets_(checked_targets(std::move(targets), plan)),
      plan_(std::move(plan)),
      states_(targets_.nodes.size()),
      budget_(targets_.nodes.size(),
              targets_.harmed_most.value_or(FaultBudget::minority_of(targets_.nodes.size())),
              [this](std::size_t position) { return is_whole(position); },
              targets_.replica_groups) {
  sim::FaultLedger::Plans& plans = world_.ledger().plans();
  for (const FaultAction& action : plan_.actions) plans.begun.try_emplace(name_of(action.kind));
  if (!plan_.actions.empty() || plan_.slots > 0) ++plans.made;
  plans.machines.clear();
  for (const sim::Machine* const machine : targets_.nodes) {
    plans.machines.push_back(machine->name());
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
  has_started_ = true;
  ++world_.ledger().plans().started;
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
      require_valid(*action, states_.size());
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
    sim::ChoiceStream& chance = world_.choices().stream(stream_name(sim::StreamKind::strike));
    chance.begin_item();
    if (chance.chance(plan_.strike_leaders_per_thousand * 1000)) strike_leader(*leader);
  }
  later(1ms, [this, now_seen] { watch_for_leaders(now_seen); });
}

void Nemesis::strike_leader(std::size_t leader) {
  sim::ChoiceStream& chance = world_.choices().stream(stream_name(sim::StreamKind::strike));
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
  require_valid(action, states_.size());
  if (!over_ && !is_held()) begin(action);
}

std::function<void()> Nemesis::strike_until(const FaultAction& action, const std::string& until) {
  require_valid(action, states_.size());
  std::vector<End> ends;
  for (const FaultAction& fault : single_faults(action)) ends.push_back(begin_until(fault, until));
  return [ends] {
    for (const End& end : ends) end();
  };
}

std::function<void()> Nemesis::begin_until(const FaultAction& action, const std::string& until) {
  if (!may_begin(action)) return [] {};
  announce(action, until);
  return [this, ended = action, since = world_.now(), state = std::pair(holds_, over_),
          end = row_of(action.kind).begin(*this, action)]() mutable {
    if (state != std::pair(holds_, over_)) return;
    ended.duration = world_.now() - since;
    if (targets_.before_end) targets_.before_end(ended);
    if (end) std::exchange(end, nullptr)();
  };
}

void Nemesis::hold(Duration span) {
  if (plan_.strike_leaders_per_thousand > 0) misuse("a plan that strikes leaders cannot be held");
  if (over_) return;
  ++holds_;
  held_until_ = std::max(held_until_, world_.now() + span);
  undo_all();
  later(held_until_ - world_.now(), [this] { restore_conditions(); });
}

void Nemesis::resume(Duration span) {
  if (over_ || !is_held()) return;
  held_until_ = world_.now();
  if (!has_started_) return;
  restore_conditions();
  prolong(world_.now() + span - began_);
}

// The clocks have kept theirs.
void Nemesis::restore_conditions() {
  world_.network().set_conditions(plan_.conditions.links);
  for (sim::Machine* const machine : targets_.nodes) {
    machine->disk().set_conditions(plan_.conditions.disks);
  }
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
  record_healing(world_);
}

void Nemesis::heal_core(const std::vector<std::size_t>& core) {
  if (core.size() * 2 <= states_.size()) misuse("heal_core() needs a majority of the nodes");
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
  if (!over_ || one == other) misuse("part() takes two nodes, after heal_everything()");
  record_fault(world_,
               {.name = FaultEvent::kParted, .machines = {node(one).name(), node(other).name()}});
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

std::optional<std::size_t> Nemesis::leader() const {
  if (targets_.leader) return targets_.leader();
  if (world_.system() == nullptr) return std::nullopt;
  const auto found = std::ranges::find(targets_.nodes, world_.system()->leader());
  if (found == targets_.nodes.end()) return std::nullopt;
  return found - targets_.nodes.begin();
}

FaultAction Nemesis::settle_targets(FaultAction action) const {
  if (!action.aims_at_leader) return action;
  const std::optional<std::size_t> leader = this->leader();
  if (!leader) return action;
  const auto found = std::find(action.targets.begin(), action.targets.end(), *leader);
  if (found != action.targets.end()) {
    std::swap(*found, action.targets.front());
  } else {
    action.targets.front() = *leader;
  }
  return action;
}

void Nemesis::announce(const FaultAction& action, const std::string& until) {
  ++begun_[action.kind];
  ++world_.ledger().plans().begun[name_of(action.kind)];
  std::vector<std::string> names;
  for (const sim::Machine* const machine : targets_.nodes) names.push_back(machine->name());
  FaultEvent event = event_of(action, names);
  if (!until.empty()) event.length.reset();
  event.remark = until;
  record_fault(world_, std::move(event));
  if (targets_.before_begin) targets_.before_begin(action);
}

void Nemesis::begin(const FaultAction& action) {
  for (const FaultAction& fault : single_faults(action)) {
    if (!may_begin(fault)) continue;
    announce(fault, "");
    later(fault.duration, [this, fault, end = row_of(fault.kind).begin(*this, fault)] {
      if (targets_.before_end) targets_.before_end(fault);
      if (end) end();
    });
  }
}

// --- links ---

std::function<void()> Nemesis::cut_link(const sim::Machine& from, const sim::Machine& to) {
  cut(from, to);
  return [this, &from, &to, state = std::pair(holds_, over_)] {
    if (state == std::pair(holds_, over_)) heal(from, to);
  };
}

Nemesis::End Nemesis::cut_where(
    const std::function<bool(std::size_t from, std::size_t to)>& separates) {
  std::vector<std::pair<std::size_t, std::size_t>> links;
  for (std::size_t from = 0; from < states_.size(); ++from) {
    for (std::size_t to = 0; to < states_.size(); ++to) {
      if (from != to && separates(from, to)) links.emplace_back(from, to);
    }
  }
  links = between_machines(std::move(links));
  for (const auto& [from, to] : links) cut(node(from), node(to));
  return [this, links] {
    for (const auto& [from, to] : links) heal(node(from), node(to));
  };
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

bool Nemesis::first_on_link(LinkFault fault, const sim::Machine& from, const sim::Machine& to) {
  if (&from != &to) disturbances_.begin_link(from.name(), to.name(), world_.now());
  return on_links_[{fault, from.index(), to.index()}]++ == 0;
}

bool Nemesis::last_on_link(LinkFault fault, const sim::Machine& from, const sim::Machine& to) {
  std::uint32_t& count = on_links_[{fault, from.index(), to.index()}];
  CHECK(count > 0);
  if (&from != &to) disturbances_.end_link(from.name(), to.name(), world_.now());
  return --count == 0;
}

void Nemesis::cut(const sim::Machine& from, const sim::Machine& to) {
  if (first_on_link(LinkFault::cut, from, to)) world_.network().cut(from, to);
}

void Nemesis::heal(const sim::Machine& from, const sim::Machine& to) {
  if (last_on_link(LinkFault::cut, from, to)) world_.network().heal(from, to);
}

// --- processes ---

Nemesis::End Nemesis::take_down(const std::vector<std::size_t>& victims,
                                const std::function<void(std::size_t node)>& end_process) {
  for (const std::size_t position : victims) {
    keep_down(position);
    if (node(position).is_running() && !is_fragile(position)) end_process(position);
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

Nemesis::End Nemesis::undo_with_last(const FaultAction& action, End undo) {
  ++states_[action.targets[0]].under_way[action.kind];
  return [this, position = action.targets[0], kind = action.kind, undo = std::move(undo)] {
    std::uint32_t& count = states_[position].under_way[kind];
    CHECK(count > 0);
    if (--count == 0) undo();
  };
}

void Nemesis::note_disturbance(std::size_t position) {
  disturbances_.begin(node(position).name(), world_.now());
  disturbances_.end(node(position).name(), world_.now());
}

Nemesis::End Nemesis::disturb(const FaultAction& action, End undo) {
  const sim::Machine& machine = node(action.targets[0]);
  disturbances_.begin(machine.name(), world_.now());
  return [this, &machine, end = undo_with_last(action, std::move(undo))] {
    disturbances_.end(machine.name(), world_.now());
    end();
  };
}

// How the nemesis damages disks, within the fault budget.

// Rot lies until somebody looks, which is mostly at the next start.
void Nemesis::rot(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  if (!budget_.may_harm(position)) return;
  const bool is_in_log = !targets_.log_place.empty() && action.place == targets_.log_place;
  const bool is_done =
      is_in_log ? rot_in_log(position, rot_of(action))
                : node(position).disk().harm(rot_of(action), action.place).has_value();
  if (is_done) crash_harmed(position, action.duration);
}

void Nemesis::misplace_block(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  if (targets_.paged_file.empty() || !budget_.may_harm(position)) return;
  constexpr std::size_t kPageBytes = 4096;
  const auto harm = node(position).disk().misplace_block(targets_.paged_file, kPageBytes);
  if (harm) crash_harmed(position, action.duration);
}

// Its next start has to look at what is on the disk.
void Nemesis::crash_harmed(std::size_t position, Duration down_for) {
  budget_.harmed(position);
  states_[position].may_fail = true;
  if (!is_fragile(position)) node(position).crash();
  later(down_for, [this, position] { start_if_free(position); });
}

// Not in the last batch of the log, nor behind it: rot there looks like a tear, and a node that
// takes it for one forgets in silence (core/storage/wal.h says so).
bool Nemesis::rot_in_log(std::size_t position, HarmKind kind) {
  if (!targets_.log_at_rest) return false;
  const auto [path, end] = targets_.log_at_rest(position);
  if (end == 0) return false;
  sim::ChoiceStream& chance = world_.choices().stream(stream_name(sim::StreamKind::rot));
  const std::uint64_t offset = chance.choose(end);
  const std::uint64_t most = kind == HarmKind::flipped_bits ? 2 : sim::kSectorBytes;
  return node(position)
      .disk()
      .harm_at(kind, path, offset, std::min<std::uint64_t>(most, end - offset))
      .has_value();
}

void Nemesis::misdirect(const FaultAction& action) {
  const std::size_t position = action.targets[0];
  if (!targets_.log_syncs || !budget_.may_harm(position)) return;
  budget_.harmed(position);
  NodeState& state = states_[position];
  state.may_fail = true;
  state.awaits_harm = true;
  // One batch goes astray, a seal or another batch follows, and that is durable.
  constexpr std::uint64_t kSyncsUntilSeen = 4;
  if (action.place == targets_.log_place) {
    state.fragile_until_sync = targets_.log_syncs(position) + kSyncsUntilSeen;
  }
  node(position).disk().misdirect_next_write(action.place);
}

void Nemesis::wipe(std::size_t position) {
  world_.ledger().injected("disk.wiped");
  if (node(position).disk().has_visible_files()) world_.ledger().effective("disk.wiped");
  if (targets_.before_wipe) targets_.before_wipe(position);
  node(position).disk().wipe();
  budget_.harmed(position);
  states_[position].fragile_until_sync.reset();
  states_[position].awaits_harm = false;
  if (targets_.on_wiped) targets_.on_wiped(position);
}

// What was armed counts as done, until there is something that can be undone.
bool Nemesis::is_whole(std::size_t position) {
  NodeState& state = states_[position];
  if (node(position).disk().is_harmed()) state.awaits_harm = false;
  return !state.awaits_harm && targets_.is_whole && targets_.is_whole(position);
}

void Nemesis::lose_disk(std::size_t position) {
  record_fault(world_, {.name = FaultEvent::kLostDisk, .machines = {node(position).name()}});
  keep_down(position);
  node(position).kill();
  wipe(position);
  later(std::chrono::milliseconds(20), [this, position] { let_up(position); });
}

void Nemesis::lose_writes(std::size_t position, sim::SimDisk::WriteFilter is_lost) {
  budget_.harmed(position);
  states_[position].may_fail = true;
  node(position).disk().lose_writes(std::move(is_lost));
}

bool Nemesis::is_fragile(std::size_t position) {
  NodeState& state = states_[position];
  if (!state.fragile_until_sync) return false;
  if (targets_.log_syncs(position) >= *state.fragile_until_sync) state.fragile_until_sync.reset();
  return state.fragile_until_sync.has_value();
}

}  // namespace keelson::scenarios
