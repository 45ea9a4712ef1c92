// Workloads, invariants and test commands share this code, which starts and reports them.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "scenarios/run/deployment/deployment.h"
#include "scenarios/stage/assertion_counts.h"

namespace keelson::programs {

// A workload or an invariant exits with this code if it could not reach the system. It is
// EX_TEMPFAIL of <sysexits.h>.
inline constexpr int kTryAgain = 75;

// Starts a command whose exit code is a verdict. If it fails while the storm makes disks return
// errors, on a machine that has faults, it is not to blame, and counts as cancelled. The same holds
// if it only passes on the error that `aimed_reset` gave it.
std::shared_ptr<RunningCommand> start_check(Deployment& deployment, const std::string& machine,
                                            Command command);

// Makes the report list the assertion, even if it is never reached.
void declare(Deployment& deployment, scenarios::AssertionType type, std::string_view message);
void tally(Deployment& deployment, scenarios::AssertionType type, std::string_view message,
           bool held);

// Returns how the command ended, and its last lines of output.
std::string describe_with_output(const CommandResult& result);

}  // namespace keelson::programs
