// Tested by tests/tools/gtest/test_cluster.py.
#include "tools/gtest/storm_values.h"

#include <rapidcheck.h>

#include "core/base/check.h"
#include "scenarios/base/property/fault_plans.h"
#include "scenarios/base/property/workloads.h"
#include "tools/gtest/simulation.h"

namespace keelson::gtest {

namespace {

struct NamedRequest : scenarios::Request<AnyOperation> {
  std::string client_name;
};

void showValue(const NamedRequest& request, std::ostream& out) {
  out << scenarios::say(request.at) << " " << request.client_name << ": ";
  rc::show(request.operation, out);
}

}  // namespace

AnyOperation::AnyOperation(const void* owned, void (*destroy)(const void* value), Show how_to_show)
    : value(owned, destroy), show(how_to_show) {}

void showValue(const AnyOperation& operation, std::ostream& out) {
  operation.show(operation.value.get(), out);
}

std::vector<scenarios::OwnOperation> generate_operations(rc::Gen<AnyOperation> operations,
                                                         const std::vector<std::string>& clients,
                                                         Duration span, std::size_t most) {
  if (clients.empty()) misuse("a workload needs at least one client");
  scenarios::WorkloadBounds bounds{
      .clients = clients.size(), .span = span, .are_runs_slow = !replays_file_of_0_8()};
  if (!replays_file_up_to_0_11()) bounds.requests_most = most;
  // A list hands its own size to its elements, but their values should not depend on `most`.
  const auto lists = rc::gen::withSize([operations = std::move(operations), bounds](int size) {
    return scenarios::workloads(
        replays_file_up_to_0_11() ? operations : rc::gen::resize(size, operations), bounds);
  });
  const auto add_names = [clients](const std::vector<scenarios::Request<AnyOperation>>& drawn) {
    std::vector<NamedRequest> named;
    named.reserve(drawn.size());
    for (const auto& each : drawn) named.push_back({each, clients[each.client]});
    return named;
  };
  const auto requests = *rc::gen::map(lists, add_names).as("the operations");
  std::vector<scenarios::OwnOperation> all;
  all.reserve(requests.size());
  for (const auto& each : requests) all.push_back({each.at, each.client, each.operation.value});
  return all;
}

std::function<scenarios::FaultPlan(std::size_t nodes, const scenarios::PlanBounds& bounds)>
plans_of_stored_run() {
  if (!replays_file_of_0_8()) return {};
  return [](std::size_t nodes, const scenarios::PlanBounds& bounds) {
    return *scenarios::fault_plans(nodes, bounds).as("the faults");
  };
}

}  // namespace keelson::gtest
