// A fault of a test's client is drawn by the number of its call. A simpler run makes other calls,
// so that number may then mean another one. This moves the fault back to its own call.
#pragma once

#include <vector>

#include "scenarios/stage/own_calls.h"
#include "sim/choices.h"

namespace keelson::simulate {

struct MovedFaults {
  sim::ChoicesByStream choices;
  std::size_t count = 0;  // These faults are at calls, whether they have moved or not.
};

// The faults in `choices` have struck some calls of `before`. Each goes to the most similar call of
// `now`, or else is dropped.
MovedFaults with_faults_at_their_calls(sim::ChoicesByStream choices,
                                       const std::vector<scenarios::OwnCallSite>& before,
                                       const std::vector<scenarios::OwnCallSite>& now);

}  // namespace keelson::simulate
