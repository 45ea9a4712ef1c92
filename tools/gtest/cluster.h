// Simulated tests of Keelson's own cluster. Other projects include this file as
// <keelson/cluster.h>, and link keelson::gtest, keelson::cluster and GoogleTest.
// docs/testing/cluster.md is the manual.
#pragma once

#include "scenarios/node/storms/user/user_storm.h"
#include "tools/gtest/test.h"

namespace keelson::scenarios {

// The one storm as the fixture of a property. rapidcheck generates and shrinks the operations of
// the test's own clients.
class ClusterStorm : public UserStorm {
 public:
  explicit ClusterStorm(RunContext& context, const ClusterOptions& options = {})
      : UserStorm(context, options, gtest::replays_file_of_0_8() ? generate_plan : MakePlan()) {}
  ~ClusterStorm() { gtest::add_counts(counts()); }

  // While faults strike, `clients` clients call `perform(ClusterClient&, const Operation&)` at
  // generated times. Each waits for its last call before it makes the next. A client that was
  // killed goes on with its next operation.
  template <typename Operation, typename Perform>
  void add_workload(rc::Gen<Operation> operations, Perform perform, std::size_t clients = 2) {
    if (clients == 0) misuse("a workload needs at least one client");
    const WorkloadBounds bounds{
        .clients = clients, .span = length(), .are_runs_slow = !gtest::replays_file_of_0_8()};
    const auto requests = *workloads(std::move(operations), bounds).as("the operations");
    std::vector<Script> scripts(clients);
    for (std::size_t number = 0; number < clients; ++number) {
      const auto next = std::make_shared<std::size_t>();
      scripts[number] = [this, requests, perform, number, next](ClusterClient& client) mutable {
        while (*next < requests.size()) {
          const Request<Operation>& request = requests[(*next)++];
          if (request.client != number) continue;
          await_operation(client, request.at);
          perform(client, request.operation);
        }
      };
    }
    add_clients_of_workload(std::move(scripts));
  }

 private:
  static FaultPlan generate_plan(std::size_t nodes, const PlanBounds& bounds) {
    return *fault_plans(nodes, bounds).as("the faults");
  }
};

}  // namespace keelson::scenarios
