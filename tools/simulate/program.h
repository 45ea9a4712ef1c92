// A program that runs scenarios of your own, and can do with them whatever keelson-sim can:
//
//   #include <keelson/main.h>
//
//   void run(keelson::scenarios::RunContext& context) { ... }
//
//   KEELSON_MAIN({.name = "leases",
//                 .promise = "No two machines hold the lease at once.",
//                 .must_reach = {"a lease ran out"},
//                 .run = run})
//
//   $ ./leases run leases --seeds 1000
//
// and likewise list, replay, shrink, show, cause, bisect, gate and merge.
//
// Link it with keelson::main. Every run is a function of its seed, so the program finds out about
// everything in it that is not: calls of the real clock, of threads or sockets end it with a word
// about which one it was (sim/tripwire).
#pragma once

#include <vector>

#include "scenarios/base/scenario.h"

namespace keelson::simulate {

// Returns what main() has to return. The scenario "canary", which fails by design, is added: a gate
// proves with it that it can see.
int run_program(int argc, char** argv, std::vector<scenarios::Scenario> scenarios);

}  // namespace keelson::simulate

// main(), with these scenarios: one or more, each in braces.
#define KEELSON_MAIN(...)                                             \
  int main(int argc, char** argv) {                                   \
    return keelson::simulate::run_program(argc, argv, {__VA_ARGS__}); \
  }
