// The JSON of failures, evidence and findings. Workers and reports share it.
#pragma once

#include <boost/json/fwd.hpp>
#include <optional>

#include "scenarios/stage/evidence.h"
#include "scenarios/stage/failure.h"
#include "scenarios/stage/findings.h"
#include "scenarios/verdict/finding_json.h"

namespace keelson::simulate {

// These two leave out the time, whose unit differs between their callers.
boost::json::object failure_as_json(const scenarios::Failure& failure);
scenarios::Failure failure_in(const boost::json::object& object);

boost::json::value evidence_as_json(const scenarios::Evidence& evidence);
// Reads the member "evidence" of `owner`, which earlier releases do not write.
scenarios::Evidence evidence_in(const boost::json::object& owner);

boost::json::value findings_as_json(const std::optional<scenarios::Findings>& findings);
// Reads the member "command" of `owner`, which earlier releases do not write.
std::optional<scenarios::Findings> findings_in(const boost::json::object& owner);

}  // namespace keelson::simulate
