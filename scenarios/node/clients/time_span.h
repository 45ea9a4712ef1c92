// When a client began a call, and when it had its answer.
#pragma once

#include "sim/true_time.h"

namespace keelson::scenarios {

struct TimeSpan {
  sim::TrueTime begin;
  sim::TrueTime end = sim::TrueTime::end();  // A write of unknown outcome never ends.
};

}  // namespace keelson::scenarios
