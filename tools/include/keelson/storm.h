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

#include "scenarios/applications/application_storm.h"    // More calls of ClusterStorm
#include "scenarios/node/clients/cluster_client.h"       // ClusterClient
#include "scenarios/node/storms/script.h"                // ClusterScript
#include "scenarios/node/storms/user/cluster_options.h"  // ClusterOptions
#include "scenarios/node/storms/user/user_storm.h"       // The calls of ClusterStorm
#include "tools/gtest/macros.h"                          // KEELSON_TEST and its siblings
#include "tools/gtest/storm_values.h"

namespace keelson::scenarios {

// An operation that a test has written down. The clients of its workload count from 1.
template <typename Operation>
struct TimedOperation {
  Duration at;
  std::size_t client;
  Operation operation;
};

// The one storm as the fixture of a property. rapidcheck generates and shrinks the operations of
// the test's own clients.
class ClusterStorm : public ApplicationStorm {
  struct Shown {
    static std::string text(const auto& value) { return rc::toString(value); }
  };

 public:
  explicit ClusterStorm(RunContext& context, const ClusterOptions& options = {})
      : ApplicationStorm(gtest::context_for_storm(context), options, gtest::plans_of_stored_run()) {
    if (gtest::replays_file_up_to_0_9()) keep_rules_of_0_9();
    if (gtest::replays_file_up_to_0_10()) keep_rules_of_0_10();
    if (gtest::replays_file_up_to_0_11()) keep_rules_of_0_11();
    gtest::share_call_sites(call_sites());
  }
  ~ClusterStorm() override { gtest::add_counts(counts()); }

  // While faults strike, `clients` clients call `perform(ClusterClient&, const Operation&)` at
  // generated times. Each waits for its last call before it makes the next. A client that was
  // killed goes on with its next operation. Several clients have numbers after the name.
  template <typename Operation, typename Perform>
  void add_workload(const std::string& name, rc::Gen<Operation> operations, Perform perform,
                    std::size_t clients = 2) {
    const auto hide_type = [](Operation&& drawn) {
      return gtest::AnyOperation(new Operation(std::move(drawn)), destroy<Operation>,
                                 show<Operation>, kind<Operation>);
    };
    add_clients_of_workload(name,
                            gtest::generate_operations(
                                context(), rc::gen::map(std::move(operations), hide_type),
                                names_of_next_clients(name, clients), length(), operations_most()),
                            with_any_type<Operation>(perform), clients);
  }
  template <typename Operation, typename Perform>
  void add_workload(rc::Gen<Operation> operations, Perform perform, std::size_t clients = 2) {
    add_workload("", std::move(operations), std::move(perform), clients);
  }

  // The same, but with these operations in every seed.
  template <typename Operation, typename Perform>
  void add_operations(const std::string& name,
                      const std::vector<TimedOperation<Operation>>& operations, Perform perform,
                      std::size_t clients = 2) {
    std::vector<OwnOperation> all;
    all.reserve(operations.size());
    for (const auto& each : operations)
      all.push_back(
          {each.at, each.client - 1, std::make_shared<Operation>(each.operation), show<Operation>});
    add_clients_of_workload(name, std::move(all), with_any_type<Operation>(perform), clients);
  }
  template <typename Operation, typename Perform>
  void add_operations(const std::vector<TimedOperation<Operation>>& operations, Perform perform,
                      std::size_t clients = 2) {
    add_operations("", operations, std::move(perform), clients);
  }

  // After the run, some order of the operations that the result has recorded must give the model's
  // answers. Each operation takes effect between its beginning and its end.
  template <typename Model>
  auto& check_linearizable(Model initial) {
    auto history =
        std::make_unique<ModelHistory<Model, Shown>>(context().world, std::move(initial));
    auto& kept = *history;
    add_history(std::move(history));
    return kept;
  }

 private:
  template <typename Operation>
  static void destroy(const void* value) {
    delete static_cast<const Operation*>(value);
  }
  template <typename Operation>
  static std::string show(const void* value) {
    return Shown::text(*static_cast<const Operation*>(value));
  }
  // Returns a text whose first word is the same for all operations of one kind.
  template <typename Operation>
  static std::string kind(const void* value) {
    const Operation& operation = *static_cast<const Operation*>(value);
    if constexpr (requires { operation.valueless_by_exception(); }) {
      return std::to_string(operation.index());
    } else if constexpr (std::is_enum_v<Operation> || std::is_integral_v<Operation>) {
      return std::to_string(static_cast<std::int64_t>(operation));
    } else if constexpr (requires { &operation.kind; }) {
      return kind<std::remove_cv_t<decltype(operation.kind)>>(&operation.kind);
    } else {
      return show<Operation>(value);
    }
  }
  template <typename Operation, typename Perform>
  static PerformOperation with_any_type(Perform perform) {
    return [perform](ClusterClient& client, const void* value) mutable {
      perform(client, *static_cast<const Operation*>(value));
    };
  }
};

}  // namespace keelson::scenarios
