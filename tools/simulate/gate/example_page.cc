// Tested by tests/tools/test_gate_verdict.py.
#include "tools/simulate/gate/example_page.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>

#include "tools/simulate/reports/summary.h"
#include "tools/simulate/runs/run_source.h"
#include "tools/simulate/this_program.h"
#include "tools/simulate/workers/job.h"
#include "tools/simulate/workers/worker_pool.h"

namespace keelson::simulate {

namespace {

// A gate of all scenarios waits for one of the claim's own, whose few faults are easy to follow.
bool is_example_of_claim(const GateOptions& options, const Outcome& outcome) {
  const std::optional<Claim>& claim = this_program().claim;
  if (!claim || outcome.failure || !outcome.found.empty()) return false;
  const bool is_own = std::ranges::count(claim->scenarios, outcome.scenario.name()) > 0;
  return outcome.counts.contains(claim->examples) && (is_own || !options.scenarios.empty());
}

}  // namespace

void ExamplePage::offer(const Outcome& outcome) {
  if (again_ || options_.shard != 0 || !is_example_of_claim(options_, outcome)) return;
  const TellingOrder order{.repeat = repeat_line(outcome), .page = path_, .is_summary = true};
  WorkerPool pool(1);
  first_ = outcome;
  again_ = run_one(pool, {.scenario = outcome.scenario,
                          .seed = outcome.seed,
                          .times = options_.times,
                          .telling = order});
}

void ExamplePage::add_to(GateReport& report) const {
  if (options_.shard != 0 || !this_program().claim) return;
  // A worker that was killed has no events.
  if (again_ && !again_->is_cut_off && again_->events > 0) {
    if (again_->telling.error.empty()) report.example_page = path_;
    for (Summary& each : report.scenarios) {
      if (each.scenario != first_.scenario || again_->digest == first_.digest) continue;
      each.divergences.push_back(fmt::format("{} --seed {} gave {:016x}, and {:016x} for its page",
                                             each.scenario.name(), first_.seed, first_.digest,
                                             again_->digest));
    }
  }
  if (exit_code(report) == ExitCode::held) return;
  report.example_page.clear();
  std::remove(path_.c_str());
}

}  // namespace keelson::simulate
