// After a campaign, further runs show what each kind of failure needs.
#pragma once

#include "tools/engine/reports/summary.h"
#include "tools/engine/reruns/ordered_runs.h"
#include "tools/engine/workers/worker_pool.h"

namespace keelson::simulate {

// All of these are processor time.
struct DiagnosisBudget {
  std::int64_t for_all_ms = 0;
  std::int64_t for_first_ms = 0;  // The first failure may take this long in any case.
};

// Returns the default for a campaign whose seeds have taken `seeds_ms`. A short campaign was
// started to look at its failures, so all of them share what the first would get.
DiagnosisBudget usual_diagnosis_budget(std::int64_t seeds_ms, bool is_short);

// Fills in the needed faults of the summary's failures and the diagnoses of its findings, and marks
// those for which the budget or the time ran out. REQUIRES: no worker is busy.
void diagnose_failures(WorkerPool& pool, Summary& summary, const RunTimes& times,
                       DiagnosisBudget budget);

// Does the same for the one failed test with this key in the ledger, unless it has its diagnosis.
// It stays without one if the budget runs out.
void diagnose_test(WorkerPool& pool, Summary& summary, const std::string& key,
                   const RunTimes& times, std::int64_t budget_ms);

}  // namespace keelson::simulate
