// Tested by tests/properties/generators_test.cc and tests/scenarios/property/property_test.cc.
#include "scenarios/property/fault_plans.h"

#include <rapidcheck.h>

#include <algorithm>
#include <array>
#include <optional>
#include <ostream>
#include <utility>

#include "core/base/check.h"
#include "scenarios/faults/fault_table.h"
#include "scenarios/property/ranges.h"

namespace keelson::scenarios {

namespace {

using namespace std::chrono_literals;

constexpr std::size_t kNodesMost = 5;
constexpr Duration kStep = 10ms;

// An action before it is known how many nodes there are: numbers that shrink to 0, each on its own.
struct Sketch {
  std::size_t kind = 0;  // Position among the kinds that are allowed.
  std::int64_t at = 0;   // In steps.
  std::int64_t duration = 1;
  std::array<std::size_t, kNodesMost> order{};  // The nth target among those that are left.
  bool aims_at_leader = false;
  std::size_t others = 0;
  std::int64_t amount = 1;  // In a thousandth of the most that the kind takes.
};

rc::Gen<Sketch> sketches(const PlanBounds& bounds, std::size_t kinds) {
  const std::int64_t steps = bounds.span / kStep;
  // As often short as long.
  const auto duration = rc::gen::oneOf(within<std::int64_t>(1, 40), within<std::int64_t>(1, steps));
  return rc::gen::apply(
      [](std::size_t kind, std::int64_t at, std::int64_t lasts,
         const std::array<std::size_t, kNodesMost>& order, bool aims, std::size_t others,
         std::int64_t amount) { return Sketch{kind, at, lasts, order, aims, others, amount}; },
      within<std::size_t>(0, kinds - 1), within<std::int64_t>(0, steps - 1), duration,
      rc::gen::container<std::array<std::size_t, kNodesMost>>(within<std::size_t>(0, 59)),
      chance(bounds.leader_aim_percent), within<std::size_t>(0, 59), within<std::int64_t>(1, 1000));
}

// The order's numbers as a permutation of the nodes; zeros give n1, n2, ...
std::vector<std::size_t> order_of(const Sketch& sketch, std::size_t nodes) {
  std::vector<std::size_t> left;
  for (std::size_t node = 0; node < nodes; ++node) left.push_back(node);
  std::vector<std::size_t> order;
  for (std::size_t nth = 0; nth < nodes; ++nth) {
    const auto chosen = left.begin() + static_cast<std::ptrdiff_t>(sketch.order[nth] % left.size());
    order.push_back(*chosen);
    left.erase(chosen);
  }
  return order;
}

FaultAction action_of(const Sketch& sketch, FaultKind kind, std::size_t nodes,
                      std::optional<std::size_t> victim, const PlanBounds& bounds) {
  FaultAction action;
  action.kind = kind;
  action.at = kStep * sketch.at;
  action.duration = std::min<Duration>(kStep * sketch.duration, bounds.span - action.at);
  const FaultRow& row = row_of(kind);
  action.amount = row.most / 1000 * sketch.amount;
  if (kind == FaultKind::full_disk) action.bytes = 64 * static_cast<std::uint64_t>(sketch.amount);
  if (row.has(FaultRow::written_file | FaultRow::any_file)) {
    action.place = bounds.places[sketch.others % bounds.places.size()];
  }
  action.targets = order_of(sketch, nodes);
  action.aims_at_leader = sketch.aims_at_leader;
  action.others = 1 + sketch.others % std::max<std::size_t>(1, nodes / 2);
  if (victim) {
    const auto found = std::find(action.targets.begin(), action.targets.end(), *victim);
    std::iter_swap(action.targets.begin(), found);
    action.aims_at_leader = false;  // It would be about another node.
    action.others = 1;
    const bool is_towards = row.machines == FaultRow::Machines::two && sketch.others % 2 == 1;
    if (is_towards) std::swap(action.targets[0], action.targets[1]);
  }
  action.targets.resize(row.targets_among(nodes));
  if (action.targets.empty()) action.aims_at_leader = false;
  return action;
}

// By time, then by kind, so that plans which differ only in the order they were drawn in are one.
std::vector<FaultAction> actions_of(std::vector<Sketch> drawn, const std::vector<FaultKind>& kinds,
                                    std::size_t nodes, std::optional<std::size_t> victim,
                                    const PlanBounds& bounds) {
  std::stable_sort(drawn.begin(), drawn.end(), [](const Sketch& a, const Sketch& b) {
    return std::pair(a.at, a.kind) < std::pair(b.at, b.kind);
  });
  std::vector<FaultAction> actions;
  for (const Sketch& sketch : drawn) {
    const FaultKind kind = kinds[sketch.kind];
    FaultAction action = action_of(sketch, kind, nodes, victim, bounds);
    if (is_valid(action, nodes)) actions.push_back(std::move(action));  // A ring of 3 is not.
  }
  return actions;
}

rc::Gen<sim::LinkConditions> links() {
  using Base = std::pair<Duration, Duration>;
  const std::vector<Base> bases{{100us, 500us}, {1ms, 5ms}, {50us, 20ms}};
  return rc::gen::apply(
      [](const Base& base, std::uint32_t tail, Duration tail_unit, std::uint32_t loss) {
        sim::LinkConditions conditions;
        conditions.base_delay_least = base.first;
        conditions.base_delay_most = base.second;
        conditions.tail_per_million = tail;
        if (tail > 0) conditions.tail_unit = tail_unit;
        conditions.loss_per_million = loss;
        return conditions;
      },
      one_of(bases), one_of<std::uint32_t>({0, 0, 1'000, 10'000, 50'000}),
      one_of<Duration>({200us, 5ms, 30ms}), one_of<std::uint32_t>({0, 0, 1'000, 10'000}));
}

rc::Gen<sim::DiskConditions> disks() {
  constexpr std::uint32_t kAll = 1'000'000;
  const std::vector<sim::LossShares> fates{
      {}, {kAll, kAll, 0, kAll}, {0, 300'000, 300'000, 300'000}};
  return rc::gen::apply(
      [](Duration sync, std::uint32_t tail, const sim::LossShares& fate) {
        sim::DiskConditions conditions;
        conditions.sync_latency = sync;
        conditions.tail_per_million = tail;
        if (tail > 0) conditions.tail_unit = 20ms;
        conditions.at_power_loss = fate;
        return conditions;
      },
      one_of<Duration>({500us, 500us, 100us, 3ms, 15ms}),
      one_of<std::uint32_t>({0, 0, 1'000, 20'000}), one_of(fates));
}

rc::Gen<NodeClock> clocks(std::int32_t drift_ppm_most) {
  return rc::gen::apply(
      [](std::int32_t drift, bool is_slow, std::int64_t offset) {
        return NodeClock{is_slow ? -drift : drift, offset * 1'000};
      },
      within<std::int32_t>(0, drift_ppm_most), chance(50),
      rc::gen::oneOf(rc::gen::just<std::int64_t>(0), within<std::int64_t>(-60, 60)));
}

rc::Gen<Conditions> conditions_of(const PlanBounds& bounds) {
  if (!bounds.bad_conditions) return rc::gen::just(Conditions{});
  // Each part is healthy in half of the stories, or it would be hard to tell what matters.
  return rc::gen::apply(
      [](const sim::LinkConditions& bad_links, const sim::DiskConditions& bad_disks,
         const std::vector<NodeClock>& bad_clocks, bool has_links, bool has_disks,
         bool has_clocks) {
        Conditions conditions;
        if (has_links) conditions.links = bad_links;
        if (has_disks) conditions.disks = bad_disks;
        if (has_clocks) conditions.clocks = bad_clocks;
        return conditions;
      },
      links(), disks(),
      rc::gen::container<std::vector<NodeClock>>(kNodesMost, clocks(bounds.drift_ppm_most)),
      chance(50), chance(50), chance(50));
}

}  // namespace

const std::vector<FaultKind>& kinds_by_simplicity() {
  static const std::vector<FaultKind> kinds = [] {
    std::vector<FaultKind> all(kFaultKinds);
    for (std::size_t row = 0; row < kFaultKinds; ++row) all[row] = static_cast<FaultKind>(row);
    std::ranges::stable_sort(all, {}, [](FaultKind kind) { return row_of(kind).complexity; });
    return all;
  }();
  return kinds;
}

rc::Gen<std::function<FaultPlan(std::size_t nodes)>> open_fault_plans(const PlanBounds& bounds) {
  CHECK(!bounds.places.empty());
  std::vector<FaultKind> kinds = bounds.kinds.empty() ? kinds_by_simplicity() : bounds.kinds;
  if (bounds.one_victim) {
    std::erase(kinds, FaultKind::crash_all);
    std::erase(kinds, FaultKind::ring);
    std::erase(kinds, FaultKind::bridge);
  }
  CHECK(!kinds.empty());
  const auto actions = at_most(
      bounds.actions_most, rc::gen::container<std::vector<Sketch>>(sketches(bounds, kinds.size())));
  return rc::gen::apply(
      [bounds, kinds](std::vector<Sketch> drawn, std::size_t victim, Conditions conditions) {
        return std::function([=](std::size_t nodes) {
          CHECK(nodes >= 1 && nodes <= kNodesMost);
          FaultPlan plan;
          plan.conditions = conditions;
          if (!conditions.clocks.empty()) plan.conditions.clocks.resize(nodes);
          plan.actions =
              actions_of(drawn, kinds, nodes,
                         bounds.one_victim ? std::optional(victim % nodes) : std::nullopt, bounds);
          return plan;
        });
      },
      actions, within<std::size_t>(0, 59), conditions_of(bounds));
}

rc::Gen<FaultPlan> fault_plans(std::size_t nodes, const PlanBounds& bounds) {
  return rc::gen::map(open_fault_plans(bounds),
                      [nodes](const auto& plan_for) { return plan_for(nodes); });
}

void showValue(const FaultPlan& plan, std::ostream& out) {
  out << describe(plan);
}

}  // namespace keelson::scenarios
