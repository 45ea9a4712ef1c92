// What a gate found, or several shards of one together, and its forms for programs.
#pragma once

#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/engine/failures/regressions.h"
#include "tools/engine/reports/summary.h"
#include "tools/simulate/gate/shards.h"

namespace keelson::simulate {

struct GateReport {
  std::vector<Summary> scenarios;
  std::vector<Regression> regressions;
  std::string canary;           // What was seen of it; empty: nothing, and the gate is blind.
  // The seeds that it ran. It has one entry, unless reports were merged.
  std::vector<Shard> shards = {};
  bool is_merged = false;
  std::vector<std::string> artifacts;  // Files that were written about failures.
  std::vector<std::string> unreadable = {};   // Each says why `merge` could not use a file.
  std::vector<GateReport> other_builds = {};  // Their seeds are not added to those of this one.
  std::string example_page = {};              // It shows a run that kept the claim.

  // One of several shards is not checked for vacuity. The merged report is.
  bool is_shard() const { return !is_merged && !shards.empty() && shards.front().count > 1; }
  bool is_of_all_scenarios() const;
};

// The scenarios added up, with what is vacuous about the whole.
Summary judge(const GateReport& report);
ExitCode exit_code(const GateReport& report);
// Decides its red findings again. The list may have grown since the shards ran.
void review_report(GateReport& report, const Policy& policy);

std::string to_json(const GateReport& report);
// Errors: corrupt; unsupported: it is a report, but this release cannot be sure of its verdict.
Result<GateReport> gate_report_from_json(const std::string& text);
// JUnit XML, a test case for each scenario, each failed test of a command, and each regression.
std::string to_junit(const GateReport& report);
std::string to_junit(const std::vector<Summary>& summaries);

// Adds the report of another shard. Errors: invalid_argument: `report` has its seeds already.
Result<void> merge_into(GateReport& report, const GateReport& shard);

}  // namespace keelson::simulate
