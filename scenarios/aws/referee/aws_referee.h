// START HERE: the referee, a model of the answers that AWS allows. Each seed holds one generated
// sequence of requests against it. The models see only answers, and never which faults struck.
//
// A failure is an answer that AWS rules out. A count of 0 is an allowed answer that did not occur.
#pragma once

#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

Scenario aws_referee();

}  // namespace keelson::scenarios
