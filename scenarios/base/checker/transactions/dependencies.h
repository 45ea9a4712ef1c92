// Infers the dependencies between transactions from what they read. An edge is added only if it
// holds in every execution that explains the history, so a cycle is never a false alarm.
#pragma once

#include "scenarios/base/checker/anomaly_list.h"
#include "scenarios/base/checker/transactions/isolation.h"
#include "scenarios/base/checker/transactions/transaction_graph.h"

namespace keelson::checker {

// The longest read of a list shows the order of its appends. Reads that contradict that order are
// added to `anomalies`.
void add_list_dependencies(const Transactions& transactions, const Isolation& level,
                           TransactionGraph& graph, AnomalyList& anomalies);

// A register shows the order of its writes only in part, so some anomalies leave no cycle.
// write_order_check.h looks for those.
void add_register_dependencies(const Transactions& transactions, const Isolation& level,
                               TransactionGraph& graph);

}  // namespace keelson::checker
