// UserStorm: the one storm, with all its oracles, and with clients and invariants that a test adds.
// Tests use it as ClusterStorm (tools/gtest/cluster.h), which brings the generators.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/node/clients/cluster_client.h"
#include "scenarios/node/oracles/probe_claim.h"
#include "scenarios/property/fault_plans.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

struct ClusterOptions {
  std::size_t voters = 0;  // From 1 to 5. With 0, the parts decide, and the default is 3.
  // Every run has the parts of the first list, and none of the second.
  std::vector<std::string> with = {};
  std::vector<std::string> without = {};
  // Each seed adds further parts, but none that would break the test's own clients.
  bool draws_parts = true;
  // Without `kinds`, the plan has all that the cluster of the run must survive.
  PlanBounds faults = {};
  std::function<void(NodeConfig&)> configure = {};  // It has the last word on the nodes' settings.
  Duration liveness_bound = std::chrono::seconds(10);  // A healed cluster must serve within this.
};

class UserStorm {
 public:
  using Script = std::function<void(ClusterClient& client)>;
  using MakePlan = std::function<FaultPlan(std::size_t nodes, const PlanBounds& bounds)>;

  UserStorm(RunContext& context, const ClusterOptions& options, MakePlan make_plan);
  // The run fails if run() was never called.
  ~UserStorm();
  UserStorm(const UserStorm&) = delete;
  UserStorm& operator=(const UserStorm&) = delete;

  // Each script gets a client machine. All must end within a minute once the cluster is healthy.
  void before_faults(Script script);
  void add_client(Script script);  // It begins with the faults.
  void after_faults(Script script);
  // `holds` is called every millisecond, from the first fault on. It must not wait.
  void add_invariant(std::string name, std::function<bool()> holds);

  // Returns false if a promise was broken. No machine runs afterwards.
  bool run();

  // REQUIRES: run() has begun.
  Duration elapsed() const;  // It counts from the beginning of the faults.
  bool is_healed() const;
  Cluster& cluster();
  // Returns the leaders of the default group so far, as the oracle has seen them on the wire.
  const std::vector<Reign>& reigns() const;

 private:
  class Scripts;
  struct State;
  State& state_before_run();

  const std::unique_ptr<State> state_;
};

}  // namespace keelson::scenarios
