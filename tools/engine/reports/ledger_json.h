// A report has the ledger itself, and the views of it that releases have promised.
#pragma once

#include <boost/json/fwd.hpp>

#include "core/base/result.h"
#include "scenarios/base/verdict/ledger.h"

namespace keelson::simulate {

// REQUIRES: the report has its member "command".
void add_ledger(boost::json::object& report, const scenarios::Ledger& ledger);

// Converts a report's number of seconds, and cuts it to what fits. It throws as Boost.JSON does.
std::int64_t nanoseconds_in(const boost::json::value& seconds);

// A report of 0.8.0 or before has only the views, from which this makes a ledger.
// It throws as Boost.JSON does. Errors: corrupt.
Result<scenarios::Ledger> ledger_of_report(const boost::json::object& report);

}  // namespace keelson::simulate
