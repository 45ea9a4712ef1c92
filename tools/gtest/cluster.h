// Simulated tests of Keelson's own cluster. Other projects include this file as
// <keelson/cluster.h>, and link keelson::gtest, keelson::cluster and GoogleTest.
// docs/testing/cluster.md is the manual.
#pragma once

#include "scenarios/node/storms/parts/user_storm.h"
#include "tools/gtest/test.h"

namespace keelson::scenarios {

// The one storm as the fixture of a property. rapidcheck generates and shrinks its plan of faults,
// and the operations of the test's own clients.
class ClusterStorm : public UserStorm {
 public:
  explicit ClusterStorm(RunContext& context, const ClusterOptions& options = {})
      : UserStorm(context, options,
                  [](std::size_t nodes, const PlanBounds& bounds) {
                    return *fault_plans(nodes, bounds).as("the faults");
                  }),
        span_(options.faults.span) {}

  // While faults strike, `clients` clients call `perform(ClusterClient&, const Operation&)` at
  // generated times. Each waits for its last call before it makes the next.
  template <typename Operation, typename Perform>
  void add_workload(rc::Gen<Operation> operations, Perform perform, std::size_t clients = 2) {
    if (clients == 0) misuse("a workload needs at least one client");
    const auto requests =
        *workloads(std::move(operations), {.clients = clients, .span = span_}).as("the operations");
    for (std::size_t number = 0; number < clients; ++number) {
      add_client([this, requests, perform, number](ClusterClient& client) mutable {
        for (const Request<Operation>& request : requests) {
          if (request.client != number) continue;
          client.sleep_for(std::max(request.at - elapsed(), Duration::zero()));
          perform(client, request.operation);
        }
      });
    }
  }

 private:
  const Duration span_;
};

}  // namespace keelson::scenarios
