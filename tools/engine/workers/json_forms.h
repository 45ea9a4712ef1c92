// The JSON of the parts that jobs, outcomes and reports share.
#pragma once

#include <boost/describe/class.hpp>
#include <boost/describe/enum.hpp>

#include "scenarios/base/evidence.h"
#include "scenarios/base/line_coverage.h"
#include "scenarios/base/scripted_run.h"
#include "scenarios/base/verdict/finding_json.h"
#include "tools/engine/workers/json_members.h"
#include "tools/show/comparison.h"
#include "tools/show/needs.h"

namespace keelson::sim {
BOOST_DESCRIBE_STRUCT(Script, (), (lines, with, without))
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

namespace keelson::simulate {

// It leaves out the time, whose unit differs between its callers.
void list_failure(JsonMembers& members, scenarios::Failure& failure);
inline constexpr auto kFailureForm = JsonMembers::form_of<scenarios::Failure, list_failure>();

// These two are null if there is nothing to say.
extern const JsonForm<scenarios::Evidence> kEvidenceForm;
extern const JsonForm<std::optional<scenarios::Findings>> kFindingsForm;
extern const JsonForm<scenarios::LineCoverage> kLineCoverageForm;

// Returns the object of a job or an outcome, or nothing if the line is none.
std::optional<boost::json::value> parse_line_of_worker(const std::string& line);

}  // namespace keelson::simulate
