// The generators, without any world: what they make is valid, reaches everything, and shrinks to
// something a person can read.
#include <gtest/gtest.h>
#include <rapidcheck.h>

#include <algorithm>
#include <set>

#include "scenarios/base/property/fault_plans.h"
#include "tests/properties/promise.h"

namespace keelson::properties {
namespace {

using namespace std::chrono_literals;
using namespace scenarios;

bool has(const FaultPlan& plan, FaultKind kind) {
  return std::any_of(plan.actions.begin(), plan.actions.end(),
                     [&](const FaultAction& action) { return action.kind == kind; });
}

TEST(GeneratorsTest, EveryActionIsValidInOrderAndEndsInTime) {
  std::set<FaultKind> seen;
  std::set<std::size_t> sizes;
  EXPECT_TRUE(holds("every generated plan is one that the nemesis takes", 400, [&] {
    const std::size_t nodes = *rc::gen::element(3, 5);
    const FaultPlan plan = (*open_fault_plans({.kinds = kinds_by_simplicity()}))(nodes);
    Duration previous = 0ms;
    for (const FaultAction& action : plan.actions) {
      RC_ASSERT(is_valid(action, nodes));
      RC_ASSERT(action.at >= previous);
      RC_ASSERT(action.at + action.duration <= Duration(3s));
      previous = action.at;
      seen.insert(action.kind);
    }
    sizes.insert(plan.actions.size());
  }));
  if (is_reproducing()) return;
  EXPECT_EQ(seen.size(), scenarios::kFaultKinds);
  EXPECT_GE(*sizes.rbegin(), 10u);
}

TEST(GeneratorsTest, APlanAboutOneVictimTouchesNoLinkBetweenTheOthers) {
  std::set<std::size_t> victims;
  EXPECT_TRUE(holds("every action is about the victim", 200, [&] {
    const FaultPlan plan = *fault_plans(3, {.kinds = kinds_by_simplicity(), .one_victim = true});
    std::set<std::size_t> common{0, 1, 2};
    for (const FaultAction& action : plan.actions) {
      RC_ASSERT(!action.aims_at_leader);
      RC_ASSERT(action.kind != FaultKind::crash_all);
      std::set<std::size_t> named(action.targets.begin(), action.targets.end());
      if (named.size() == 3) named = {action.targets[0]};  // partition, swizzle: the first.
      if (action.kind == FaultKind::partition) RC_ASSERT(action.others == 1u);
      std::erase_if(common, [&](std::size_t node) { return !named.contains(node); });
    }
    RC_ASSERT(!common.empty());
    if (common.size() == 1) victims.insert(*common.begin());
  }));
  if (is_reproducing()) return;
  EXPECT_EQ(victims.size(), 3u);
}

// A promise that any crash together with any isolation breaks: everything else must go. No world
// is involved, so the text cannot change with the node.
TEST(GeneratorsTest, WhatIsLeftOfAPlanIsOnlyWhatMatters) {
  const auto broken = falsify(1, [] {
    const FaultPlan plan = *fault_plans(3);
    RC_ASSERT(!(has(plan, FaultKind::crash) && has(plan, FaultKind::isolate)));
  });
  ASSERT_TRUE(broken.has_value());
  EXPECT_EQ(broken->counterexample,
            "links: a message takes 100us to 500us; "
            "disks: a sync takes 500us\n"
            "0.000s: crash n1 for 10ms\n"
            "0.000s: isolate n1 for 10ms\n");
}

}  // namespace
}  // namespace keelson::properties
