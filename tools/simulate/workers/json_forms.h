// Lets Boost.JSON convert the parts that jobs, outcomes and reports share.
#pragma once

#include <boost/describe/class.hpp>
#include <boost/describe/enum.hpp>

#include "scenarios/stage/scripted_run.h"
#include "tools/show/comparison.h"
#include "tools/show/needs.h"

namespace keelson::sim {
BOOST_DESCRIBE_STRUCT(Script, (), (lines, with, without))
BOOST_DESCRIBE_STRUCT(Rate, (), (failed, runs))
}  // namespace keelson::sim

namespace keelson::scenarios {
BOOST_DESCRIBE_STRUCT(StormBounds, (),
                      (length_ns, shortest_fault_ns, longest_fault_ns, machines, faults))
BOOST_DESCRIBE_STRUCT(ScriptRecord, (), (drafts, bounds, refusal))
}  // namespace keelson::scenarios

namespace keelson::show {
BOOST_DESCRIBE_STRUCT(TraceLine, (), (at, machine, text, is_log))
BOOST_DESCRIBE_STRUCT(Comparison::Part, (), (title, at, lines))
BOOST_DESCRIBE_STRUCT(Comparison, (), (heading, parts))
BOOST_DESCRIBE_ENUM(Need::Kind, fault, condition, timing, input)
BOOST_DESCRIBE_STRUCT(Need, (), (kind, name, text))
}  // namespace keelson::show
