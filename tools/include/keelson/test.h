// Simulations as GoogleTest tests, with the simulator of <keelson/main.h>. Link keelson::gtest and
// GoogleTest. docs/testing/library.md is the tutorial.
//
//   KEELSON_TEST(Counter, OnlyGrows) {
//     context.world.add_machine("server").start([](keelson::Env& env) { EXPECT_EQ(...); });
//     context.run_for(std::chrono::seconds(3));
//   }
//
// * The body runs once for each seed, in a new world and a forked process. So its changes to
//   globals end with the run.
// * The first failed assertion ends the run, also inside a machine. The failure is then shrunk.
// * A run ends when the body returns. Use context.demand() to require that a client finishes.
#pragma once

#include <keelson/main.h>

#include "scenarios/base/faults/plan_bounds.h"    // PlanBounds
#include "scenarios/base/property/fault_plans.h"  // fault_plans
#include "scenarios/base/property/workloads.h"    // workloads, one_of
#include "tools/gtest/macros.h"                   // KEELSON_TEST and its siblings
