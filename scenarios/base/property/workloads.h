// Generators of workloads for rapidcheck: what clients will ask for, and when, as a value.
//
//     const auto requests = *workloads(rc::gen::inRange(1, 100), {.clients = 2});
//     for (const Request<int>& request : requests) ...  // By time: sleep until request.at, and
//     send it.
//
// A workload shrinks to fewer requests, then to earlier and simpler ones of the first client.
#pragma once

#include <rapidcheck.h>

#include <algorithm>
#include <cstdint>
#include <ostream>
#include <vector>

#include "scenarios/base/property/ranges.h"
#include "scenarios/base/words.h"
#include "sim/true_time.h"

namespace keelson::scenarios {

template <typename Operation>
struct Request {
  sim::Duration at{};  // Since the workload began.
  std::size_t client = 0;
  Operation operation{};
};

struct WorkloadBounds {
  std::size_t clients = 1;
  std::size_t requests_most = 50;
  sim::Duration span =
      std::chrono::seconds(3);  // Requests begin within it, each at a multiple of 10 ms.
  bool are_runs_slow = false;   // Shrinking then tries far fewer lists.
};

template <typename Operation>
rc::Gen<Request<Operation>> requests_within(rc::Gen<Operation> operation,
                                            const WorkloadBounds& bounds) {
  static constexpr sim::Duration kStep = std::chrono::milliseconds(10);
  return rc::gen::apply(
      [](std::int64_t step, std::size_t client, Operation drawn) {
        return Request<Operation>{
            .at = kStep * step, .client = client, .operation = std::move(drawn)};
      },
      within<std::int64_t>(0, bounds.span / kStep - 1), within<std::size_t>(0, bounds.clients - 1),
      std::move(operation));
}

template <typename Operation>
rc::Gen<std::vector<Request<Operation>>> workloads(rc::Gen<Operation> operation,
                                                   const WorkloadBounds& bounds = {}) {
  using Requests = std::vector<Request<Operation>>;
  const auto requests = requests_within(std::move(operation), bounds);
  return rc::gen::map(
      at_most(bounds.requests_most, bounds.are_runs_slow ? halving_lists(requests)
                                                         : rc::gen::container<Requests>(requests)),
      [](Requests drawn) {
        std::stable_sort(drawn.begin(), drawn.end(),
                         [](const auto& a, const auto& b) { return a.at < b.at; });
        return drawn;
      });
}

// How rapidcheck prints a request; it demands the name.
template <typename Operation>
void showValue(const Request<Operation>& request, std::ostream& out) {
  out << say(request.at) << " client " << request.client + 1 << ": ";
  rc::show(request.operation, out);
}

}  // namespace keelson::scenarios
