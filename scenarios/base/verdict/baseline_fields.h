// Lets Boost.JSON convert a Baseline. These names are members in the output of --json.
#pragma once

#include <boost/describe/class.hpp>

#include "scenarios/base/findings.h"

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(Baseline, (),
                      (date, tests, may_have_passing_tests, processes, tool_processes, vacuities,
                       warnings, hint_at_variables))
}  // namespace keelson::scenarios
