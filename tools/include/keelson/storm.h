// Simulated tests of Keelson's own cluster. Link keelson::gtest, keelson::cluster and GoogleTest.
// docs/testing/cluster.md is the manual.
//
// * A test makes one ClusterStorm, adds its clients and scripts, and then calls run() once.
// * Keelson's own checks of the nodes always stay on.
// * Any call of a client can fail, even after the faults.
//
// Every test compiles this file, so it includes none of the node's classes, and its templates only
// hand their values to the libraries. <keelson/cluster.h> adds those classes.
#pragma once

#include "scenarios/node/clients/cluster_client.h"       // ClusterClient
#include "scenarios/node/storms/script.h"                // ClusterScript
#include "scenarios/node/storms/user/cluster_options.h"  // ClusterOptions
#include "scenarios/node/storms/user/user_storm.h"       // The calls of ClusterStorm
#include "tools/gtest/macros.h"                          // KEELSON_TEST and its siblings
#include "tools/gtest/storm_values.h"

namespace keelson::scenarios {

// The one storm as the fixture of a property. rapidcheck generates and shrinks the operations of
// the test's own clients.
class ClusterStorm : public UserStorm {
 public:
  explicit ClusterStorm(RunContext& context, const ClusterOptions& options = {})
      : UserStorm(gtest::context_for_storm(context), options, gtest::plans_of_stored_run()) {
    if (gtest::replays_file_up_to_0_9()) keep_rules_of_0_9();
    if (gtest::replays_file_up_to_0_10()) keep_rules_of_0_10();
    if (gtest::replays_file_up_to_0_11()) keep_rules_of_0_11();
    gtest::share_call_sites(call_sites());
  }
  ~ClusterStorm() { gtest::add_counts(counts()); }

  // While faults strike, `clients` clients call `perform(ClusterClient&, const Operation&)` at
  // generated times. Each waits for its last call before it makes the next. A client that was
  // killed goes on with its next operation.
  template <typename Operation, typename Perform>
  void add_workload(rc::Gen<Operation> operations, Perform perform, std::size_t clients = 2) {
    const auto hide_type = [](Operation&& drawn) {
      return gtest::AnyOperation(
          new Operation(std::move(drawn)),
          [](const void* value) { delete static_cast<const Operation*>(value); },
          [](const void* value, std::ostream& out) {
            rc::show(*static_cast<const Operation*>(value), out);
          });
    };
    add_operations(
        gtest::generate_operations(rc::gen::map(std::move(operations), hide_type),
                                   names_of_next_clients(clients), length(), operations_most()),
        [perform](ClusterClient& client, const void* value) mutable {
          perform(client, *static_cast<const Operation*>(value));
        },
        clients);
  }
};

}  // namespace keelson::scenarios
