// Finds the anomalies of transactions that need no cycle: aborted, intermediate and garbage reads,
// reads of their own future or against their own past, and lost updates.
#pragma once

#include "scenarios/base/checker/anomaly_list.h"
#include "scenarios/base/checker/transactions/isolation.h"
#include "scenarios/base/checker/transactions/transactions.h"

namespace keelson::checker {

// Adds only those that `level` forbids.
void find_read_anomalies(const Transactions& transactions, const Isolation& level,
                         AnomalyList& anomalies);

}  // namespace keelson::checker
