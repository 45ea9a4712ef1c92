// The marks of a test: the situations that its author wants to see counted over all seeds.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::gtest {

// While it lives, each RC_TAG and RC_CLASSIFY adds to a count whose name begins with kCountOfMark.
// RC_LOG writes to the trace of the world.
class TagCounter {
 public:
  // The references outlive this object.
  TagCounter(scenarios::Evidence::Counts& counts, sim::World& world);
  ~TagCounter();

 private:
  struct Context;
  std::unique_ptr<Context> context_;
};

// Gives the outcome the test's own marks, and those in `demanded` even if the run has missed them.
// Keelson's own marks would bury the test's, so they are left out unless they are demanded.
// `of_storm` is null without a ClusterStorm. REQUIRES: the outcome has its counts.
void add_own_marks(const scenarios::RunContext& of_test, const scenarios::Report* of_storm,
                   const std::vector<std::string>& demanded, simulate::Outcome& outcome);

}  // namespace keelson::gtest
