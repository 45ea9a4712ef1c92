// Reports the assertions and commands of simulated programs, with their counts over all seeds.
#pragma once

#include <boost/json/fwd.hpp>
#include <string>
#include <vector>

#include "tools/simulate/reports/summary.h"

namespace keelson::simulate {

// Returns a table, or an empty string if there are no assertions.
std::string assertions_as_text(const Summary& summary);
boost::json::value assertions_as_json(const Summary& summary);

// Adds a sentence for each assertion that had to hold in some run, and never did.
void add_vacuous_assertions(const Summary& summary, std::vector<std::string>& vacuities);

}  // namespace keelson::simulate
