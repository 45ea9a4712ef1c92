// Simulations as GoogleTest tests. Link keelson::gtest and GoogleTest. docs/testing/library.md is
// the tutorial.
//
//   KEELSON_TEST(Counter, OnlyGrows) {
//     context.world.add_machine("server").start([](keelson::Env& env) { EXPECT_EQ(...); });
//     context.run_for(std::chrono::seconds(3));
//   }
#pragma once

#include "core/runtime/env.h"
#include "core/runtime/task_group.h"
#include "scenarios/base/faults/nemesis.h"
#include "scenarios/base/property/fault_plans.h"
#include "scenarios/base/property/workloads.h"
#include "sim/network/sim_network.h"
#include "tools/gtest/macros.h"
