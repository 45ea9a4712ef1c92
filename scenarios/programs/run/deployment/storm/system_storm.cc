// Tested by tests/scenarios/programs/faults_test.py, test_fair_faults.py and
// test_operator_faults.py.
// Tested by tests/scenarios/programs/test_tolerance.py.
#include "scenarios/programs/run/deployment/storm/system_storm.h"

#include <algorithm>
#include <utility>

#include "scenarios/programs/description/replicas.h"
#include "scenarios/programs/run/deployment/data_directories.h"
#include "sim/disk/sim_disk.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;
using scenarios::FaultBudget;
using scenarios::FaultKind;
using scenarios::FaultRow;

FaultBudget::Groups groups_of(const System& system, const std::vector<Supervisor*>& nodes) {
  if (!system.damages_durable_data()) return {};
  std::vector<const Host*> hosts;
  for (const Supervisor* const node : nodes) hosts.push_back(&node->host());
  return replica_groups(hosts);
}

std::vector<std::size_t> replicated_nodes(std::size_t nodes, const FaultBudget::Groups& groups) {
  FaultBudget unused(nodes, FaultBudget::minority_of(nodes), {}, groups);
  std::vector<std::size_t> replicated;
  for (std::size_t node = 0; node < nodes; ++node) {
    if (unused.may_harm(node)) replicated.push_back(node);
  }
  return replicated;
}

scenarios::FaultProfile storm_profile(const System& system, std::size_t nodes, bool has_replicas) {
  scenarios::FaultProfile profile = profile_of(system.faults);
  favor_conditions(system.named_faults, profile);
  for (std::size_t number = 0; number < scenarios::kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    if (nodes < nodes_needed(kind) || (row_of(kind).has(FaultRow::damages) && !has_replicas)) {
      profile.set(kind, 0);
    }
  }
  // Every fault strikes the only machine of a small system, which must be up between them. Longer
  // faults begin less often for the same reason.
  const auto machines = static_cast<std::int64_t>(std::min<std::size_t>(nodes, 4));
  profile.slot = std::max<std::int64_t>(system.longest_fault / 3ms / machines, 1) * 1ms;
  // On average, two slots in five have a fault.
  if (system.fault_every) profile.slot = std::max<Duration>(*system.fault_every * 2 / 5, 1ms);
  profile.election_timeout = system.longest_fault / 12;  // Faults last for up to twelve of them.
  return profile;
}

bool cuts_power(scenarios::FaultKind kind) {
  using enum scenarios::FaultKind;
  return kind == crash || kind == crash_all || kind == crash_loop || kind == rot;
}

}  // namespace

SystemStorm::SystemStorm(Deployment& deployment, Targets targets)
    : system_(deployment.system()),
      settings_(deployment.settings()),
      world_(deployment.context().world),
      began_(world_.now()),
      targets_(std::move(targets)),
      replica_groups_(groups_of(system_, targets_.nodes)),
      replicated_(replicated_nodes(targets_.nodes.size(), replica_groups_)),
      profile_(storm_profile(system_, targets_.nodes.size(), !replicated_.empty())),
      roles_(targets_.roles),
      targeting_(*roles_),
      hearing_order_(world_, targets_.clients, system_.longest_fault,
                     targets_.tactics.reorders_connections),
      script_writer_(world_, *roles_, std::bind_front(&SystemStorm::note_reach, this)),
      nemesis_(world_, nemesis_targets(), draw_plan()),
      reach_(world_, nemesis_.disturbances(), system_.answer_within,
             std::bind_front(&SystemStorm::has_slow_disk, this)),
      operator_faults_(deployment, nemesis_, targets_.nodes),
      aimed_faults_(deployment, nemesis_, targets_.nodes),
      aimed_resets_(deployment, nemesis_, *roles_, script_writer_,
                    targets_.tactics.aims_at_requests),
      named_faults_(world_, nemesis_),
      follow_ups_(
          world_, nemesis_, profile_,
          [this](FaultKind kind, sim::ChoiceStream& stream) { strike_follow_up(kind, stream); }),
      script_player_(deployment, {*roles_, profile_, nemesis_, operator_faults_, aimed_faults_,
                                  &aimed_resets_}) {
  // The check of a lone command must not find files from the future.
  const bool is_lone_command = system_.search && system_.machines.size() == 1;
  if (!settings_.former_rules.of_0_5 && !is_lone_command) {
    clocks_.emplace(targets_.nodes, nemesis_.plan().conditions);
  }
  operator_faults_.attach(script_writer_);
  aimed_faults_.attach(*roles_, script_writer_);
  if (targets_.tactics.aims_at_calls) aimed_faults_.add_occasional_faults(profile_);
  if (targets_.tactics.parks_briefly) aimed_faults_.add_brief_parks();
  nemesis_.start();
  operator_faults_.start();
  add_named_faults();
  named_faults_.schedule(system_.storm);
  follow_ups_.start(targets_.tactics.follow_ups_per_million);
  rolling_isolation_.start(targets_.tactics.rolling_period);
  script_player_.start();
}

scenarios::FaultPlan SystemStorm::draw_plan() {
  scenarios::FaultPlan plan = scenarios::draw_fault_plan_in_time(
      world_.choices(), targets_.nodes.size(), system_.storm, profile_);
  if (!system_.script.empty() || settings_.fit.skips_random_faults) {
    plan.draw_later = {};
    plan.slots = 0;
  }
  if (plan.draw_later) {
    plan.draw_later = [this, draw = plan.draw_later](std::size_t slot) {
      std::optional<scenarios::FaultAction> action = draw(slot);
      if (!action) return action;
      action = adjusted(aimed(*action, stream_name(sim::StreamKind::target, slot)));
      if (!needs_moment(action->kind)) return action;
      world_.at(began_ + action->at, [this, due = *action] { strike_soon(due); });
      return std::optional<scenarios::FaultAction>();
    };
  }
  if (!system_.lose_names) plan.conditions.disks.at_power_loss.lose_entry_per_million = 0;
  return plan;
}

// Maps the length, which is drawn up to `longest_fault`, to between `shortest_fault` and that. Aims
// damage at a node that has replicas.
scenarios::FaultAction SystemStorm::adjusted(scenarios::FaultAction action) const {
  const Duration shortest = system_.shortest_fault;
  const Duration longest = system_.longest_fault;
  if (shortest > Duration::zero()) {
    action.duration = shortest + (longest - shortest) / 1000 * (action.duration / (longest / 1000));
  }
  action.aims_at_leader = false;  // Targeting has settled that.
  if (row_of(action.kind).has(FaultRow::damages)) {
    action.targets[0] = replicated_[action.targets[0] % replicated_.size()];
  }
  return action;
}

scenarios::FaultAction SystemStorm::aimed(const scenarios::FaultAction& action,
                                          const std::string& stream) {
  return targeting_.aimed(action,
                          targets_.tactics.prefers_roles ? Targeting::kAnyRole : Targeting::kNoRole,
                          world_.choices().stream(stream));
}

bool SystemStorm::needs_moment(FaultKind kind) const {
  return kind == FaultKind::pause && targets_.tactics.pauses_after_broadcasts;
}

void SystemStorm::await_moment(FaultKind kind, std::size_t node, std::function<void()> then) {
  if (!needs_moment(kind)) return then();
  constexpr Duration kLongestWait = 120ms;  // Most leaders send a heartbeat in this time.
  hearing_order_.await_broadcast(targets_.nodes[node]->machine(), kLongestWait, std::move(then));
}

void SystemStorm::strike_soon(scenarios::FaultAction action) {
  await_moment(action.kind, action.targets.empty() ? 0 : action.targets[0],
               [this, action]() mutable {
                 action.at = world_.now() - began_;
                 nemesis_.strike(action);
               });
}

void SystemStorm::strike_follow_up(FaultKind kind, sim::ChoiceStream& stream) {
  scenarios::FaultAction action =
      scenarios::draw_fault_action(stream, kind, targets_.nodes.size(), profile_);
  strike_soon(adjusted(targeting_.aimed(action, Targeting::kFollowUp, stream)));
}

void SystemStorm::before_begin(const scenarios::FaultAction& action) {
  script_writer_.add(action);
  power_budget_.note_begin(action);
  targeting_.note(action);
  follow_ups_.note(action);
  if (clocks_) clocks_->note(action);
  if (action.kind == FaultKind::pause) {
    hearing_order_.before_pause(targets_.nodes[action.targets[0]]->machine(), action);
  }
}

void SystemStorm::add_named_faults() {
  for (std::size_t number = 0; number < scenarios::kFaultKinds; ++number) {
    const auto kind = static_cast<FaultKind>(number);
    if (profile_.on_per_thousand[number] == 0 || !system_.has_named_fault(name_of(kind))) continue;
    const auto count = [this, kind] {
      return nemesis_.begun().contains(kind) ? nemesis_.begun().at(kind) : 0;
    };
    named_faults_.add(
        {.name = std::string(name_of(kind)),
         .count = count,
         .strike = [this, kind](sim::ChoiceStream& stream) { strike_named(kind, stream); }});
  }
  operator_faults_.add_named_faults(named_faults_);
}

void SystemStorm::strike_named(FaultKind kind, sim::ChoiceStream& stream) {
  scenarios::FaultAction action =
      adjusted(aimed(scenarios::draw_fault_action(stream, kind, targets_.nodes.size(), profile_),
                     stream_name(sim::StreamKind::target, name_of(kind))));
  action.at = world_.now() - began_;
  // A long list of faults must leave the system time to work.
  const Duration share = system_.storm / static_cast<std::int64_t>(named_faults_.size());
  action.duration = std::min(action.duration, std::max(share, system_.shortest_fault));
  nemesis_.strike(action);
}

bool SystemStorm::allows(FaultKind kind) const {
  return profile_.on_per_thousand[static_cast<std::size_t>(kind)] > 0;
}

scenarios::FaultAction SystemStorm::action_on(FaultKind kind, std::size_t node,
                                              Duration length) const {
  const std::size_t nodes = targets_.nodes.size();
  std::vector<std::size_t> targets(row_of(kind).targets_among(nodes));
  for (std::size_t& target : targets) target = node++ % nodes;
  return {.kind = kind,
          .at = world_.now() - began_,
          .duration = std::clamp(length, system_.shortest_fault, system_.longest_fault),
          .targets = std::move(targets)};
}

void SystemStorm::strike(FaultKind kind, std::size_t node, Duration length) {
  nemesis_.strike(action_on(kind, node, length));
}

std::function<void()> SystemStorm::strike_until(FaultKind kind, std::size_t node,
                                                const std::string& until) {
  return strike_in_order(kind, action_on(kind, node, {}).targets, until);
}

std::function<void()> SystemStorm::strike_in_order(FaultKind kind, std::vector<std::size_t> nodes,
                                                   const std::string& until, Duration amount) {
  scenarios::FaultAction action = action_on(kind, 0, system_.longest_fault);
  action.targets = std::move(nodes);
  action.amount = amount;
  if (!nemesis_.may_begin(action)) return [] {};
  const std::size_t line = script().size();
  return [this, line, since = world_.now(), end = nemesis_.strike_until(action, until)] {
    if (line < script().size()) script_writer_.set_length(line, world_.now() - since);
    end();
  };
}

void SystemStorm::prolong(Duration span) {
  const Duration until = world_.now() - began_ + span;
  // The slot that is under way at the end belongs to this round.
  nemesis_.prolong(until + profile_.slot);
  operator_faults_.prolong(until);
  named_faults_.schedule(span);
}

bool SystemStorm::has_damaged(const Supervisor& node) {
  const std::optional<std::size_t> position = position_of(node);
  return position && nemesis_.budget().is_harmed(*position);
}

bool SystemStorm::has_just_disturbed(const Supervisor& node, sim::TrueTime since) const {
  since.ns = std::max(since.ns + 1, world_.now().ns - Duration(2s).count());
  const std::optional<std::size_t> position = position_of(node);
  return nemesis_.disturbances().touched(node.machine().name(), since, world_.now()) ||
         (position && clocks_ && clocks_->stepped_at(*position) >= since);
}

void SystemStorm::note_reach(const ScriptStep& step) {
  if (step.machines.empty()) reach_.note("", step.length);
  for (const std::string& machine : step.machines) reach_.note(machine, step.length);
}

bool SystemStorm::has_slow_disk(const sim::Machine& machine) const {
  const sim::DiskConditions& disks = nemesis_.plan().conditions.disks;
  if (disks.tail_per_million == 0 || !world_.ledger().counts().contains("disk.slow")) return false;
  return std::ranges::any_of(targets_.nodes, [&](const Supervisor* node) {
    return &node->machine() == &machine &&
           (disks.write_latency > Duration::zero() || targets_.syncs(*node) > 0);
  });
}

std::optional<std::size_t> SystemStorm::position_of(const Supervisor& node) const {
  const auto found = std::ranges::find(targets_.nodes, &node);
  if (found == targets_.nodes.end()) return std::nullopt;
  return static_cast<std::size_t>(found - targets_.nodes.begin());
}

scenarios::Evidence::Counts SystemStorm::tried_faults() const {
  scenarios::Evidence::Counts tried = operator_faults_.counts();
  for (const auto& [name, count] : aimed_faults_.counts()) tried[name] = count;
  for (const auto& [kind, count] : nemesis_.begun()) tried[std::string(name_of(kind))] = count;
  tried[kAimedReset] = aimed_resets_.losses().size();
  return tried;
}

void SystemStorm::hold(Duration span) {
  operator_faults_.heal();
  power_budget_.note_healing();
  if (clocks_) clocks_->undo_steps();
  nemesis_.hold(span);
}

void SystemStorm::heal() {
  script_player_.finish();
  operator_faults_.heal();
  power_budget_.note_healing();
  if (clocks_) clocks_->heal();
  nemesis_.heal_everything();
}

bool SystemStorm::is_busy() const {
  return operator_faults_.is_busy() || (clocks_ && clocks_->is_any_frozen());
}

scenarios::NemesisTargets SystemStorm::nemesis_targets() {
  scenarios::NemesisTargets targets{.nodes = {}, .clients = targets_.clients};
  for (const Supervisor* const node : targets_.nodes) targets.nodes.push_back(&node->machine());
  targets.log_syncs = [this](std::size_t node) { return targets_.syncs(*targets_.nodes[node]); };
  targets.before_restart = [this](std::size_t node) {
    roles_->note_start(node);
    operator_faults_.on_restart(node);
  };
  targets.may_begin = std::bind_front(&PowerBudget::allows, &power_budget_);
  targets.before_begin = [this](const scenarios::FaultAction& action) { before_begin(action); };
  targets.before_end = [this](const scenarios::FaultAction& action) {
    power_budget_.note_end();
    if (row_of(action.kind).has(FaultRow::cuts_links)) hearing_order_.before_healing(action);
  };
  targets.before_wipe = [this](std::size_t position) {
    const Supervisor& node = *targets_.nodes[position];
    if (!node.host().data.empty()) before_wipe_ = node.machine().disk().visible_content();
  };
  targets.on_wiped = [this](std::size_t node) { refill_disk(*targets_.nodes[node]); };
  targets.replica_groups = replica_groups_;
  return targets;
}

// An operator who replaces a disk sets it up again, as the scenario did.
void SystemStorm::refill_disk(const Supervisor& node) {
  if (node.host().data.empty()) {
    if (!node.provisions().has_setup_files()) return targets_.install(node);
    return node.machine().disk().fill(node.initial_disk());
  }
  node.machine().disk().fill(
      reset_directories(std::exchange(before_wipe_, {}), node.initial_disk(), node.host().data));
}

bool PowerBudget::allows(const scenarios::FaultAction& action) {
  const std::optional<std::size_t> most = system_.tolerates.power_losses;
  if (!most || !control_.name.empty()) return true;  // Calibration judges nothing.
  if (faults_under_way_ == 0 && world_.now() >= calm_since_ + system_.longest_fault) weak_.clear();
  if (!cuts_power(action.kind)) return true;
  return action.kind != scenarios::FaultKind::crash_all &&
         (weak_.contains(action.targets[0]) || weak_.size() < *most);
}

void PowerBudget::note_begin(const scenarios::FaultAction& action) {
  ++faults_under_way_;
  if (cuts_power(action.kind) && !action.targets.empty()) weak_.insert(action.targets[0]);
}

void PowerBudget::note_end() {
  if (faults_under_way_ > 0) --faults_under_way_;
  calm_since_ = world_.now();
}

void PowerBudget::note_healing() {
  faults_under_way_ = 0;
  calm_since_ = world_.now();
}

}  // namespace keelson::programs
