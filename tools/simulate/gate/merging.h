// Reads the reports that a user names, and adds up those of each build.
#pragma once

#include <string>
#include <vector>

#include "tools/simulate/gate/gate_report.h"

namespace keelson::simulate {

// A path is the output of `gate --json`, or a folder with checkpoints in or below it. The result is
// the build with the worst verdict, which has the others, and names the paths that were of no use.
// Unless `base` is empty, the reports of other bases do not count.
// Errors: invalid_argument: no path has a report, or two reports have the same seeds.
Result<GateReport> merge_reports(const std::vector<std::string>& paths, const Policy& policy,
                                 const std::string& base);

// Returns the reports at one such path. `takes_runs`: it may be the output of `run --json`, too.
// Errors: invalid_argument, corrupt.
std::vector<Result<GateReport>> reports_at(const std::string& path, bool takes_runs);

}  // namespace keelson::simulate
