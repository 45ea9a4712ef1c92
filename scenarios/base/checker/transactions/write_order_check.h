// Looks for the anomalies that leave no cycle, because no read shows the order of some writes.
//
// It first tries the likeliest order, in linear time. If that has a cycle, it searches through all
// orders of a small history, and through those of overlapping windows of a large one. The work is
// bounded by a multiple of the history's length, and does not depend on the machine.
#pragma once

#include <cstdint>
#include <vector>

#include "scenarios/base/checker/transactions/cycle_search.h"
#include "scenarios/base/checker/transactions/isolation.h"

namespace keelson::checker {

struct WriteOrderResult {
  // Transactions that have a cycle under every order of their writes. Empty if none were found.
  std::vector<std::uint32_t> contradiction = {};
  Cycle cycle = {};  // Their cycle under the likeliest order.
  // False if neither a contradiction nor an order without a cycle was found.
  bool is_exact = true;
};

// REQUIRES: `graph` has the dependencies and the order of `transactions` at this level, and no
// anomaly was found so far.
WriteOrderResult check_write_orders(const Transactions& transactions, const Isolation& level,
                                    TransactionGraph graph);

}  // namespace keelson::checker
