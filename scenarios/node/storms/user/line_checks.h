// These functions check that a line of a script suits a cluster and a test's clients. StormRecipe
// checks the lines of its options with them, and ChosenFaults those that come during a run.
//
// Each error is an invalid_argument.
#pragma once

#include <fmt/format.h>

#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/faults/fault_script.h"
#include "scenarios/base/faults/fault_table.h"
#include "scenarios/node/storms/user/fault_draws.h"

namespace keelson::scenarios {

class Cluster;

using Steps = std::span<const programs::ScriptStep>;

template <typename... Arguments>
Error bad_options(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return {ErrorCode::invalid_argument, fmt::format(format, std::forward<Arguments>(arguments)...)};
}

// Reads a line of a script, and checks that it suits the cluster, or the test's client that it
// names.
Result<programs::ScriptStep> step_for_cluster(const std::string& line,
                                              const std::vector<programs::ScriptStep>& earlier,
                                              const Cluster& cluster,
                                              const std::vector<std::string>& clients = {});

// False for the name of a node, and for the words by which a script means one.
bool may_name_client(const std::string& word);
// Returns nothing unless the line waits for a call of its client.
Result<std::optional<CallAim>> aim_of(const programs::ScriptStep& step);
// The machines and the details must suit the fault.
Result<void> check_form(programs::ScriptStep step, Steps earlier);

// Returns the line without its clients, or nothing if it strikes only clients.
std::optional<programs::ScriptStep> without_clients(programs::ScriptStep step, Steps earlier);

// Refuses a fault that strikes only Linux programs.
Result<void> check_strikes_cluster(const FaultRow& row);
// Each client that the line names must be one of `clients`, and be able to suffer the fault.
Result<void> check_clients(const programs::ScriptStep& step, Steps earlier,
                           const std::vector<std::string>& clients);
// The line's targets must fit the cluster. REQUIRES: the line names no client.
Result<void> check_machines(const programs::ScriptStep& step,
                            const std::vector<programs::ScriptStep>& earlier,
                            const Cluster& cluster);

}  // namespace keelson::scenarios
