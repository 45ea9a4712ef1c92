// Says in plain words what a store did with an operation.
#pragma once

#include <string>

#include "scenarios/checker/linearizability/history.h"

namespace keelson::programs {

// Returns a clause such as "n1 acknowledged `x = 17`" or "a read from n2 found nothing".
// REQUIRES: the operation is unconditional.
std::string label_of(const checker::Operation& operation, const std::string& server);

}  // namespace keelson::programs
