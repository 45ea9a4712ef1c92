// Tested by tests/scenarios/programs/test_operator_faults.py.
#include "scenarios/programs/run/deployment/storm/operator_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "scenarios/base/faults/fault_event.h"
#include "sim/stream_table.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

// Clocks stay within this of the true date, and so well after 1970 and before 2038.
constexpr Duration kMaxSharedOffset = 24h * 365 * 5;

// Returns `least` for a draw of 0.
Duration draw_between(sim::ChoiceStream& stream, Duration least, Duration most) {
  const Duration span = (most - least) / 1000 * static_cast<std::int64_t>(stream.choose(1001));
  return least + span / 1ms * 1ms;
}

}  // namespace

OperatorFaults::OperatorFaults(Deployment& deployment, scenarios::Nemesis& nemesis,
                               std::vector<Supervisor*> nodes)
    : deployment_(deployment),
      system_(deployment.system()),
      world_(deployment.context().world),
      nemesis_(nemesis),
      nodes_(std::move(nodes)) {
  if (!system_.script.empty()) return;
  const bool has_upgrade = std::any_of(nodes_.begin(), nodes_.end(),
                                       [](const Supervisor* node) { return node->can_upgrade(); });
  const auto add = [this](const char* kind, bool is_possible) {
    if (is_possible && system_.has_fault(kind)) kinds_.emplace_back(kind);
  };
  add(kClockJump, true);
  add(kClockJumpAll, true);
  add(kClockJumpAtBoot, true);
  add(kAction, !system_.actions.empty());
  add(kUpgrade, has_upgrade);
}

void OperatorFaults::start() {
  began_ = world_.now();
  if (kinds_.empty()) return;
  // The least is not 0, so that a shrunk run can keep a single fault.
  constexpr std::uint32_t kBusyPerMillion[] = {100'000, 300'000, 600'000, 900'000};
  busy_per_million_ = sim::pick(
      world_.choices().stream(stream_name(sim::StreamKind::operator_rate)), kBusyPerMillion);
  prolong(system_.storm);
}

void OperatorFaults::prolong(Duration until) {
  if (kinds_.empty()) return;
  const Duration length = system_.longest_fault / 3;
  const Duration slot_length = scheduled_slots_ == 0 ? std::min(length, until) : length;
  while (scheduled_slots_ < until / slot_length) {
    const std::int64_t slot = scheduled_slots_++;
    const sim::TrueTime at = began_ + slot_length * slot + slot_length / 2;
    if (at >= world_.now()) world_.at(at, [this, slot] { draw_slot(slot); });
  }
}

void OperatorFaults::add_named_faults(NamedFaults& named) {
  for (const std::string& kind : kinds_) {
    if (!system_.has_named_fault(kind)) continue;
    named.add({.name = kind,
               .count = [this, kind] { return counts_[kind]; },
               .strike = [this, kind](sim::ChoiceStream& stream) { strike(kind, stream); }});
  }
}

void OperatorFaults::draw_slot(std::int64_t slot) {
  // Each slot has its own stream, so leaving one fault out changes no other.
  sim::ChoiceStream& stream =
      world_.choices().stream(stream_name(sim::StreamKind::operator_fault, slot));
  if (nemesis_.is_over() || nemesis_.is_held() || !stream.chance(busy_per_million_)) return;
  strike(kinds_[stream.choose(kinds_.size())], stream);
}

void OperatorFaults::strike(const std::string& kind, sim::ChoiceStream& stream) {
  (void)play({.fault = kind}, std::nullopt, stream);
}

bool OperatorFaults::play(const ScriptStep& step, std::optional<std::size_t> node,
                          sim::ChoiceStream& stream) {
  const auto count = [&] { return counts_.contains(step.fault) ? counts_.at(step.fault) : 0; };
  const std::uint64_t before = count();
  const Order order{step, node, stream};
  if (step.fault == kClockJump) jump_one_clock(order);
  if (step.fault == kClockJumpAll) jump_all_clocks(order);
  if (step.fault == kClockJumpAtBoot) jump_at_boot(order);
  if (step.fault == kAction) run_action(order);
  if (step.fault == kUpgrade) upgrade(order);
  return count() > before;
}

// Hours, days and months are about equally likely.
Duration OperatorFaults::draw_jump(sim::ChoiceStream& stream) const {
  constexpr std::int64_t kDivisors[] = {1000, 100, 10, 1};
  const Duration longest = system_.longest_clock_jump;
  const Duration shortest = std::min<Duration>(1h, longest / 10);
  const Duration most = std::max(shortest, longest / sim::pick(stream, kDivisors));
  const Duration size = draw_between(stream, std::max(shortest, most / 10), most);
  return stream.choose(2) == 0 ? size : -size;
}

Duration OperatorFaults::draw_length(sim::ChoiceStream& stream) const {
  const Duration least = std::max(system_.shortest_fault, system_.longest_fault / 30);
  return draw_between(stream, least, system_.longest_fault);
}

void OperatorFaults::jump_one_clock(const Order& order) {
  const std::size_t node = order.node.value_or(order.stream.choose(nodes_.size()));
  const Duration jump = order.step.amount.value_or(draw_jump(order.stream));
  const Duration length = order.step.length.value_or(draw_length(order.stream));
  if (own_offsets_.contains(node)) return;
  const std::string& name = nodes_[node]->host().name;
  note({.fault = kClockJump, .machines = {name}, .amount = jump, .length = length});
  jump_alone(node, jump);
  world_.at(world_.now() + length, [this, node] { correct_clock(node); });
}

void OperatorFaults::jump_all_clocks(const Order& order) {
  Duration jump = order.step.amount.value_or(draw_jump(order.stream));
  if (std::chrono::abs(shared_offset_ + jump) > kMaxSharedOffset) jump = -jump;
  shared_offset_ += jump;
  note({.fault = kClockJumpAll, .amount = jump});
  for (const auto& machine : world_.machines()) machine->clock().step_wall(jump / 1ms);
}

void OperatorFaults::jump_at_boot(const Order& order) {
  const std::size_t node = order.node.value_or(order.stream.choose(nodes_.size()));
  const Duration jump = order.step.amount.value_or(draw_jump(order.stream));
  const Duration down_for = order.step.length.value_or(draw_length(order.stream));
  if (own_offsets_.contains(node) || !boot_jumps_.emplace(node, jump).second) return;
  const std::string& name = nodes_[node]->host().name;
  note({.fault = kClockJumpAtBoot, .machines = {name}, .amount = jump, .length = down_for});
  restart(node, down_for);
}

void OperatorFaults::on_restart(std::size_t node) {
  if (const auto jump = boot_jumps_.extract(node)) jump_alone(node, jump.mapped());
}

void OperatorFaults::jump_alone(std::size_t node, Duration jump) {
  own_offsets_[node] += jump;
  nodes_[node]->machine().clock().step_wall(jump / 1ms);
}

void OperatorFaults::correct_clock(std::size_t node) {
  if (const auto offset = own_offsets_.extract(node)) {
    nodes_[node]->machine().clock().step_wall(-offset.mapped() / 1ms);
  }
}

void OperatorFaults::heal() {
  boot_jumps_.clear();
  while (!own_offsets_.empty()) correct_clock(own_offsets_.begin()->first);
}

void OperatorFaults::run_action(const Order& order) {
  const ScriptStep& step = order.step;
  const std::vector<Action>& actions = system_.actions;
  const Action& action = step.action.empty()
                             ? actions[order.stream.choose(actions.size())]
                             : *std::ranges::find(actions, step.action, &Action::name);
  const std::string& name = step.machines.empty()
                                ? action.machines[order.stream.choose(action.machines.size())]
                                : step.machines[0];
  if (is_busy() || !deployment_.machine(name).is_running()) return;
  note({.fault = kAction, .machines = {name}, .action = action.name});
  acted_on_[name] = sim::TrueTime::end();
  world_.ledger().injected("operator.action");
  Command command{.program = command_on(system_.host(name), action.command),
                  .timeout = action.timeout};
  command.program.name = action.name;
  // Other faults may make the command fail. That breaks no promise.
  command.on_end = [this, &action, &name](const CommandResult& result) {
    is_busy_ = false;
    acted_on_[name] = world_.now() + system_.longest_fault;
    if (result.succeeded()) world_.ledger().effective("operator.action");
    world_.trace().remark(fmt::format("action {} on {} {}", action.name, name, describe(result)));
  };
  is_busy_ = true;
  deployment_.start(name, std::move(command));
}

scenarios::Signs OperatorFaults::signs_of_actions(const std::string& machine) const {
  if (acted_on_.empty()) return {};
  if (!has_run_action_on(machine) || acted_on_.at(machine) < world_.now())
    return {scenarios::Sign::after_action};
  return {scenarios::Sign::after_action, scenarios::Sign::during_action};
}

void OperatorFaults::upgrade(const Order& order) {
  const std::size_t first = order.node.value_or(order.stream.choose(nodes_.size()));
  const Duration down_for = order.step.length.value_or(draw_length(order.stream));
  for (std::size_t i = 0; i < (order.node ? 1 : nodes_.size()); ++i) {
    const std::size_t node = (first + i) % nodes_.size();
    if (!nodes_[node]->can_upgrade()) continue;
    const std::string& name = nodes_[node]->host().name;
    note({.fault = kUpgrade, .machines = {name}, .length = down_for});
    world_.ledger().injected("operator.upgrade");
    world_.ledger().effective("operator.upgrade");
    nodes_[node]->upgrade();
    restart(node, down_for);
    return;
  }
}

// An operator stops a machine cleanly. Every system must survive that.
void OperatorFaults::restart(std::size_t node, Duration down_for) {
  nemesis_.strike({.kind = scenarios::FaultKind::stop,
                   .at = world_.now() - began_,
                   .duration = down_for,
                   .targets = {node}});
}

void OperatorFaults::note(ScriptStep step) {
  ++counts_[step.fault];
  // The nemesis records the length of what it carries out.
  const bool has_own_length = !scenarios::fault_named(step.fault).carried_out_as;
  scenarios::record_fault(world_, {.name = step.fault,
                                   .machines = step.machines,
                                   .amount = step.amount,
                                   .length = has_own_length ? step.length : std::nullopt,
                                   .action = step.action});
  if (writer_ != nullptr) writer_->add(std::move(step));
}

}  // namespace keelson::programs
