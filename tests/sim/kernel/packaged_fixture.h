// A small world for tests of packaged programs.
#pragma once

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "sim/choices.h"
#include "sim/kernel/program.h"
#include "sim/kernel/tracing/abilities.h"
#include "sim/machine.h"
#include "sim/posix/addresses.h"
#include "sim/tripwire/tripwire.h"
#include "sim/world.h"

namespace keelson::packaged {

// Skips the test, and says why, where no packaged program can run.
class PackagedTest : public testing::Test {
 protected:
  void SetUp() override {
    const auto abilities = check_abilities();
    if (!are_enough(abilities)) GTEST_SKIP() << missing(abilities);
  }
};

// Machines that know each other, and what the programs on them have written.
struct SmallWorld {
  explicit SmallWorld(std::uint64_t seed) : choices(seed) {}

  // Runs the program on the machine, each time anew if the machine comes back.
  void start(sim::Machine& machine, Program program) {
    for (const auto& each : world.machines()) {
      program.hosts["10.0.0." + std::to_string(each->index())] = each->name();
    }
    program.on_output = [this](int, BytesView octets) { output += octets; };
    machine.start([this, &machine, program = std::move(program)](Env& env) {
      exits.push_back(run(env, machine, program));
    });
  }
  void run_for(Duration span) {
    const sim::TripwireArmed armed;
    world.run_for(span);
  }

  sim::Choices choices;
  sim::World world{choices};
  sim::Machine& n1 = world.add_machine("n1");
  sim::Machine& n2 = world.add_machine("n2");
  std::vector<posix::Exit> exits;
  std::string output;
};

}  // namespace keelson::packaged
