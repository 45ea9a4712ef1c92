// StormReport: keeps Keelson's own checks apart from those of a test, so that a failure says whose
// check it was. The storm gets a context with its own report, and each side sees the other's
// failure.
#pragma once

#include "scenarios/base/scenario.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::gtest {

// True for n1, n2 and so on.
bool is_node_of_storm(const sim::Machine& machine);

class StormReport {
 public:
  // This object lasts until the run of `of_test` has ended.
  explicit StormReport(scenarios::RunContext& of_test);
  StormReport(const StormReport&) = delete;
  StormReport& operator=(const StormReport&) = delete;

  scenarios::RunContext& context() { return context_; }
  const scenarios::Report& report() const { return report_; }

  // REQUIRES: the report has a failure.
  simulate::Blame blame_for_failure() const;
  // This is for a failure that ends the process while its cause is running.
  simulate::Blame blame_for_crash() const;

 private:
  void forward_failures(scenarios::Report& from, scenarios::Report& to);

  scenarios::Report report_;
  scenarios::RunContext context_;
  const scenarios::Report* first_to_fail_ = nullptr;
};

}  // namespace keelson::gtest
