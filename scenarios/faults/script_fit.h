// Checks a script (fault_script.h) against the machines and the length of a storm.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "scenarios/faults/fault_script.h"

namespace keelson::programs {

// Faults may strike the machines in `targets`. Errors: invalid_argument.
Result<void> check_targets(const ScriptStep& step, std::span<const ScriptStep> earlier,
                           const std::vector<std::string>& targets);

struct ScriptSpan {
  sim::Duration last_line = {};
  sim::Duration end = {};  // All faults are over by then, however a seed delays them.
};
// A line without a length lasts up to `longest_fault`. Errors: invalid_argument.
Result<ScriptSpan> span_of_script(std::span<const ScriptStep> script, sim::Duration longest_fault);

}  // namespace keelson::programs
