// SmallWorld: a simulated world without faults, for the targets that need a disk or a network.
#pragma once

#include <chrono>
#include <string>

#include "core/base/number.h"
#include "core/runtime/env.h"
#include "sim/choices.h"
#include "sim/machine.h"
#include "sim/world.h"
#include "tests/fuzz/fuzz.h"

namespace keelson::fuzz {

inline const Deadline kNever = Deadline::never();

// Mapping a stack takes longer than most inputs.
inline StackPool& shared_stacks() {
  static StackPool stacks;
  return stacks;
}

class SmallWorld {
 public:
  // Runs a program to its end, which must come within ten simulated minutes.
  void run(sim::Machine& where, const sim::Machine::Program& program) {
    where.start(program);
    wait_until([&] { return !where.is_running(); });
  }
  void run(const sim::Machine::Program& program) { run(machine, program); }

  void wait_until(const std::function<bool()>& condition) {
    CHECK(world.run_until(condition, world.now() + std::chrono::minutes(10)));
  }

  sim::Choices choices{1};
  sim::World world{choices, {.stacks = &shared_stacks(), .shuffle_fibers = false}};
  sim::Machine& machine = world.add_machine("n1");
};

// `damage` is a line with a path and an offset, and then the bytes that replace those of the file.
inline void overwrite(Disk& disk, std::string_view damage) {
  const auto file = disk.open(std::string(take_until(damage, " ")), OpenMode::existing, kNever);
  const auto offset = parse_number(take_line(damage));
  if (file && offset) *(*file)->pwrite(damage, *offset % (*(*file)->size() + 1), kNever);
}

}  // namespace keelson::fuzz
