// A ClusterStorm generates these values. rapidcheck's templates for them are compiled only once.
#pragma once

#include <functional>
#include <iosfwd>
#include <memory>
#include <string>
#include <vector>

#include "scenarios/base/faults/plan_bounds.h"
#include "scenarios/base/own_calls.h"
#include "scenarios/base/scenario.h"

namespace rc {
template <typename T>
class Gen;
}

namespace keelson::gtest {

// An operation of a workload, whatever its type is.
struct AnyOperation {
  using Show = std::string (*)(const void* value);

  AnyOperation() = default;
  AnyOperation(const void* owned, void (*destroy)(const void* value), Show how_to_show,
               Show how_to_sort);

  std::shared_ptr<const void> value;
  Show show = nullptr;
  Show kind = nullptr;  // The first word of its result names the kind of the operation.
};

// How rapidcheck prints it; it demands the name.
void showValue(const AnyOperation& operation, std::ostream& out);

// Some seeds leave out kinds of operations. A report calls the clients by these names.
// REQUIRES: called from within a test's body.
std::vector<scenarios::OwnOperation> generate_operations(scenarios::RunContext& context,
                                                         rc::Gen<AnyOperation> operations,
                                                         const std::vector<std::string>& clients,
                                                         Duration span, std::size_t most);

// Returns an empty function, unless the present run is from a file of 0.8, which generated its
// plan.
std::function<scenarios::FaultPlan(std::size_t nodes, const scenarios::PlanBounds& bounds)>
plans_of_stored_run();

// Shrinking will read these after the present run.
void share_call_sites(std::shared_ptr<const std::vector<scenarios::OwnCallSite>> sites);

}  // namespace keelson::gtest
