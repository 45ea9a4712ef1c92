// The member "line_coverage" of outcomes and reports. A source has one digit for each of its lines,
// from line 0, which is its Reach.
#pragma once

#include <boost/json/fwd.hpp>
#include <optional>

#include "scenarios/stage/line_coverage.h"

namespace keelson::simulate {

void add_line_coverage(boost::json::object& object,
                       const std::optional<scenarios::LineCoverage>& coverage);
// It throws as Boost.JSON does if the member has another form.
std::optional<scenarios::LineCoverage> line_coverage_in(const boost::json::object& object);

}  // namespace keelson::simulate
