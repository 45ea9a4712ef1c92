// A report has the ledger itself, and the views of it that the manual shows.
#pragma once

#include <boost/json/fwd.hpp>

#include "core/base/result.h"
#include "scenarios/base/verdict/ledger.h"

namespace keelson::simulate {

// REQUIRES: the report has its member "command".
void add_ledger(boost::json::object& report, const scenarios::Ledger& ledger);

// Converts a report's number of seconds, and cuts it to what fits. It throws as Boost.JSON does.
std::int64_t nanoseconds_in(const boost::json::value& seconds);

// It throws as Boost.JSON does. Errors: corrupt, unsupported (the report has no ledger).
Result<scenarios::Ledger> ledger_of_report(const boost::json::object& report);

}  // namespace keelson::simulate
