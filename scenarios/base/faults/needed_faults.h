// Finds the faults that a failure needs, by the first passes of the shrinker. They serve every
// failure of a scenario file or a command.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "scenarios/base/failure.h"
#include "sim/shrinking/shrink.h"

namespace keelson::scenarios {

struct FailingRun {
  std::vector<sim::DrawnChoice> choices;
  NeededFaults struck;
};

// A condition is a family only if it has struck. Otherwise its streams have only the usual noise.
sim::FindFamily families_of(const NeededFaults& struck);

// Returns the faults that have struck a run, but for the conditions that it draws nothing for.
std::vector<NeededFault> faults_left_in(const FailingRun& run);

// `rerun` returns nothing unless the run has the same failure. The last run that it returns is the
// one with the needed faults. No run begins once `is_over`.
using Rerun = std::function<std::optional<FailingRun>(const sim::ChoicesByStream& choices)>;
NeededFaults find_needed_faults(FailingRun failing, const Rerun& rerun,
                                const std::function<bool()>& is_over);

}  // namespace keelson::scenarios
