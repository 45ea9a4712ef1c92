// The simulator without GoogleTest, with all of <keelson/env.h>. Link keelson::main for a program
// with the commands of keelson-sim. docs/testing/library-programs.md is the tutorial.
//
//   void run(keelson::scenarios::RunContext& context) { ... }
//   KEELSON_MAIN({.name = "leases", .promise = "One holds it.", .must_reach = {}, .run = run})
//
// * A scenario must be a function of its seed. The tripwire ends a run that calls the real clock,
//   randomness, files, sockets or threads.
// * Simulated time passes only in calls such as context.run_for().
// * Another harness needs only keelson::scenario. It calls run_scenario(), which has no tripwire.
// * The namespace posix also needs keelson::posix.
#pragma once

#include <keelson/env.h>

#include "scenarios/base/faults/fault_plan.h"  // FaultKind, FaultProfile
#include "scenarios/base/faults/nemesis.h"     // Nemesis
#include "scenarios/base/narrator.h"           // Narrator
#include "scenarios/base/run.h"                // run_scenario
#include "scenarios/base/scenario.h"           // RunContext, Scenario
#include "sim/crashes/crash_points.h"          // check_crash_points
#include "sim/heap.h"                          // Heap
#include "sim/machine.h"                       // Machine
#include "sim/network/sim_network.h"           // SimNetwork
#include "sim/posix/addresses.h"               // posix::fix_addresses
#include "sim/posix/program.h"                 // posix::Program
#include "sim/tripwire/tripwire.h"             // TripwireLifted
#include "tools/simulate/program.h"            // KEELSON_MAIN
