// The message of a failure quotes what programs have printed. A log can fill many screens.
#pragma once

#include <string>
#include <vector>

#include "scenarios/stage/failure.h"

namespace keelson::simulate {

// Cuts each long quotation down to its errors and its last lines. Short ones stay as they are.
std::string with_short_output(std::string message, const std::vector<scenarios::Quote>& quotes);

}  // namespace keelson::simulate
