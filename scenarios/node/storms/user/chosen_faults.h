// ChosenFaults: strikes the lines of a script and those of a test, and counts whether each fault
// that the scenario names has struck.
#pragma once

#include <map>
#include <memory>

#include "scenarios/node/storms/user/storm_recipe.h"

namespace keelson::scenarios {

class ChosenFaults {
 public:
  // `fair` has the faults that this cluster must survive. The references outlive this object.
  ChosenFaults(Storm& storm, const StormRecipe& recipe, const FaultProfile& fair);
  ~ChosenFaults();

  void start();
  // Returns false if the storm is calm or over, or if the fault is not fair.
  bool strike(const std::string& fault);
  // The storm must not end before this is true.
  bool are_over() const;
  void count_evidence() const;

 private:
  class Runner;

  void watch_roles();
  std::vector<std::size_t> nodes_named(const std::string& word) const;

  Storm& storm_;
  sim::World& world_ = storm_.context().world;
  const StormRecipe& recipe_;
  const FaultProfile& fair_;
  std::unique_ptr<Runner> script_;
  std::map<std::string, std::uint64_t, std::less<>> struck_;  // By the fault of each line so far.
  sim::TrueTime last_strike_;
  sim::TrueTime end_;
  std::optional<std::size_t> leader_;
  std::optional<std::size_t> former_leader_;
  std::optional<std::size_t> last_started_;
  std::map<std::size_t, std::uint64_t> starts_;  // By node.
};

}  // namespace keelson::scenarios
