// ExamplePage: the page of one run that put the claim to the test and kept it. It shows what a pass
// means.
#pragma once

#include <optional>
#include <string>

#include "tools/simulate/gate/gate.h"
#include "tools/simulate/gate/gate_report.h"
#include "tools/simulate/workers/outcome.h"

namespace keelson::simulate {

class ExamplePage {
 public:
  // The options outlive this object.
  explicit ExamplePage(const GateOptions& options) : options_(options) {}

  // The first suitable run is repeated and drawn at once, because the seeds use up all time.
  void offer(const Outcome& outcome);
  // Names the page if the gate has passed. Among the pages of failures it would mislead, so it is
  // otherwise removed.
  void add_to(GateReport& report) const;

 private:
  const GateOptions& options_;
  const std::string path_ = options_.out_directory + "/claim.html";
  Outcome first_;
  std::optional<Outcome> again_;
};

}  // namespace keelson::simulate
