// Tested by tests/tools/test_gate_verdict.py.
#include "tools/simulate/gate/example_page.h"

#include <algorithm>
#include <optional>

#include "tools/simulate/reports/summary.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/job.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

// A gate of all scenarios waits for one of the claim's own, whose few faults are easy to follow.
bool is_example_of_claim(const GateOptions& options, const Outcome& outcome) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || outcome.failure || !outcome.known.empty()) return false;
  const bool is_own = std::ranges::count(claim->scenarios, outcome.scenario.name()) > 0;
  return outcome.counts.contains(claim->examples) && (is_own || !options.scenarios.empty());
}

std::string write_example_page(const GateOptions& options, const Outcome& outcome) {
  const TellingOrder order{.repeat = repeat_line(outcome),
                           .page = options.out_directory + "/claim.html",
                           .is_summary = true};
  WorkerPool pool(1);
  const Outcome again = run_one(pool, {.scenario = outcome.scenario,
                                       .seed = outcome.seed,
                                       .times = options.times,
                                       .telling = order});
  return is_example_of_claim(options, again) && again.telling.error.empty() ? order.page : "";
}

}  // namespace keelson::simulate
