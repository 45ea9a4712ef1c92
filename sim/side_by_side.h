// Lets several scripts of a harness run one world at the same time.
#pragma once

#include <functional>
#include <vector>

#include "sim/true_time.h"

namespace keelson::sim {

class World;

// Runs the world until all scripts have returned. Each is plain blocking code on a stack of its
// own, and the others go on while it waits in World::run_for() or run_until(). A script must not
// throw.
void run_side_by_side(World& world, const std::vector<std::function<void()>>& scripts);

// World::run_until() calls this for such a script.
bool wait_beside_others(World& world, const std::function<bool()>& condition, TrueTime limit);

}  // namespace keelson::sim
