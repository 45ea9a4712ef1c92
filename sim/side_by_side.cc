// Tested by tests/sim/world_test.cc.
#include "sim/side_by_side.h"

#include <list>

#include "core/base/check.h"
#include "core/runtime/fiber.h"
#include "sim/world.h"

namespace keelson::sim {

namespace {

// Scripts run between events. What they have begun on a machine needs an event to get its turn.
void add_empty_event(World& world, TrueTime time) {
  if (time != TrueTime::end()) world.at(time, [] {});
}

}  // namespace

void run_side_by_side(World& world, const std::vector<std::function<void()>>& scripts) {
  if (scripts.empty()) return;
  if (scripts.size() == 1) return scripts.front()();
  std::list<Fiber> fibers;
  for (const auto& script : scripts) {
    fibers.emplace_back(world.stacks(), "script", [&] {
      script();
      add_empty_event(world, world.now());
    });
  }
  const auto have_returned = [&] {
    for (Fiber& fiber : fibers) fiber.resume();
    fibers.remove_if([](const Fiber& fiber) { return fiber.ended(); });
    return fibers.empty();
  };
  CHECK(Fiber::current() == nullptr);  // A script cannot start others.
  (void)world.run_until(have_returned, TrueTime::end());
}

bool wait_beside_others(World& world, const std::function<bool()>& condition, TrueTime limit) {
  add_empty_event(world, world.now());
  add_empty_event(world, limit);
  do {
    Fiber::suspend();
    if (condition()) return true;
  } while (world.now() < limit);
  return false;
}

}  // namespace keelson::sim
