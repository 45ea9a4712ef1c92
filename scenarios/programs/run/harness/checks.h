// Workloads, invariants and test commands share this code, which starts and reports them.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "scenarios/base/assertion_counts.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/deployment/deployment.h"

namespace keelson::programs {

// A workload or an invariant exits with this code if it could not reach the system. It is
// EX_TEMPFAIL of <sysexits.h>.
inline constexpr int kTryAgain = 75;

// Starts a command whose exit code is a verdict on `promise`. If it only passes on an error that
// the storm gave it, that is recorded as excused, and the command counts as cancelled.
std::shared_ptr<RunningCommand> start_check(Deployment& deployment, const std::string& machine,
                                            Command command,
                                            const char* promise = scenarios::promise::kTestCommand);

// Returns nothing unless `aimed_reset` has broken a connection of the machine since then. It is
// true if the machine has heard no server afterwards, and so cannot have seen a wrong reply.
std::optional<bool> is_silent_since_reset(const Deployment& deployment, const std::string& machine,
                                          sim::TrueTime since);
void warn_of_reset(scenarios::Report& report, const std::string& machine);

// Makes the report list the assertion, even if it is never reached.
void declare(Deployment& deployment, scenarios::AssertionType type, std::string_view message);
void tally(Deployment& deployment, scenarios::AssertionType type, std::string_view message,
           bool held);

// Returns how the command ended, and its last lines of output.
std::string describe_with_output(const CommandResult& result);

}  // namespace keelson::programs
