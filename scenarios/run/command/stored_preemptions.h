// Until 0.5.0, a tested command was preempted at a rate that fell as the run went on. The choices
// in the .repro files of those releases have their meaning only at that rate.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "scenarios/stage/scenario.h"

namespace keelson::programs {

bool has_preemptions_by_rate(const sim::ChoicesByStream& choices, const std::string& machine);

// Returns a value for Program::preemptions_per_million. The context outlives it.
std::function<std::uint32_t()> falling_preemption_rate(scenarios::RunContext& context);

}  // namespace keelson::programs
