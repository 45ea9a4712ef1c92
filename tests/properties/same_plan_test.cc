// These properties compare two runs of one plan, which must not differ. A simulated test
// has only one run, so these use the storm directly.
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <string>
#include <vector>

#include "scenarios/base/property/fault_plans.h"
#include "scenarios/base/run.h"
#include "scenarios/node/storms/storm.h"
#include "tests/properties/promise.h"

namespace keelson::properties {
namespace {

using namespace std::chrono_literals;
using namespace scenarios;

struct Line {
  sim::TrueTime at;
  std::string text;
  bool operator==(const Line&) const = default;
};

bool is_of_nodes_and_clients(const sim::TraceEvent& event) {
  switch (event.kind) {
    case sim::Kind::respond:  // Has the number of an event among all: net events say the same.
    case sim::Kind::note:
    case sim::Kind::clock:
    case sim::Kind::net_fault:
    case sim::Kind::disk_fault:
      return false;
    default:
      return true;
  }
}

struct PlanRun {
  std::uint64_t digest = 0;
  sim::TrueTime plan_began;
  std::vector<Line> lines;  // Every message, write and line of the log of nodes and clients.
};

PlanRun run_plan(const FaultPlan& plan, std::uint64_t seed, bool listens = true) {
  PlanRun played;
  const auto rage = [&](RunContext& context) {
    Storm storm(
        context,
        {.nodes = 3, .safety_span = 2s, .leases = false, .s3_interval = 100ms, .plan = plan});
    CHECK(storm.set_up());
    played.plan_began = context.world.now();
    storm.rage();
  };
  RunOptions options{.listener = {}, .detail = sim::Trace::Detail::all};
  if (listens) {
    options.listener = [&](const sim::TraceEvent& event) {
      if (is_of_nodes_and_clients(event)) played.lines.push_back({event.at, to_line(event)});
    };
  }
  sim::Choices choices(seed);
  played.digest = run_scenario({"plan", {}, {}, rage}, choices, options).digest;
  return played;
}

FaultPlan draw_short_plan() {
  return *fault_plans(3,
                      {.span = 2s, .kinds = kinds_by_simplicity(), .places = {"wal/", "state/"}});
}

// Another seed is another run, and not a simpler one.
std::uint64_t draw_seed() {
  return *rc::gen::noShrink(rc::gen::resize(100, rc::gen::arbitrary<std::uint32_t>()));
}

// The first line before `end` at which they part; empty if there is none.
std::string parting(const std::vector<Line>& a, const std::vector<Line>& b, sim::TrueTime end) {
  for (std::size_t i = 0;; ++i) {
    const Line* const left = i < a.size() && a[i].at < end ? &a[i] : nullptr;
    const Line* const right = i < b.size() && b[i].at < end ? &b[i] : nullptr;
    if (left == nullptr && right == nullptr) return {};
    if (left != nullptr && right != nullptr && *left == *right) continue;
    return (left != nullptr ? left->text : "(nothing)") + "\nor " +
           (right != nullptr ? right->text : "(nothing)");
  }
}

TEST(SamePlanTest, WhoListensIsNotNoticed) {
  EXPECT_TRUE(holds("a listener has no effect on the run", 20, [&] {
    const FaultPlan plan = draw_short_plan();
    const std::uint64_t seed = draw_seed();
    RC_ASSERT(run_plan(plan, seed).digest == run_plan(plan, seed, /*listens=*/false).digest);
  }));
}

// Shrinking relies on this: leaving out an action changes nothing before it.
TEST(SamePlanTest, WhatGoesWrongLaterChangesNothingBefore) {
  EXPECT_TRUE(holds("what goes wrong later changes nothing before", 40, [&] {
    FaultPlan plan = draw_short_plan();
    RC_PRE(!plan.actions.empty());
    const std::uint64_t seed = draw_seed();
    const std::size_t kept = *rc::gen::inRange<std::size_t>(0, plan.actions.size());
    const PlanRun whole = run_plan(plan, seed);
    const auto end = whole.plan_began + plan.actions[kept].at;
    plan.actions.resize(kept);
    RC_ASSERT(parting(whole.lines, run_plan(plan, seed).lines, end) == "");
  }));
}

TEST(SamePlanTest, AFaultOfNoStrengthChangesNothing) {
  EXPECT_TRUE(holds("a fault of no strength changes nothing", 40, [&] {
    FaultPlan plan = draw_short_plan();
    const std::uint64_t seed = draw_seed();
    FaultAction nothing{.duration = 100ms, .targets = {0}};
    nothing.kind = *rc::gen::element(FaultKind::slow_machine, FaultKind::slow_disk, FaultKind::clog,
                                     FaultKind::step_wall_clock);
    if (nothing.kind == FaultKind::clog) nothing.targets = {0, 1};
    // When another of its kind is under way it would end it.
    std::erase_if(plan.actions, [&](const FaultAction& each) { return each.kind == nothing.kind; });
    const PlanRun without = run_plan(plan, seed);
    plan.actions.insert(plan.actions.begin(), nothing);
    RC_ASSERT(parting(without.lines, run_plan(plan, seed).lines, sim::TrueTime::end()) == "");
  }));
}

}  // namespace
}  // namespace keelson::properties
