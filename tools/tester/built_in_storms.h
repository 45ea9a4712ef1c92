// The part that keelson-sim and keelson-gate share: the storms over Keelson's node, and its claim.
#pragma once

#include "tools/simulate/command.h"

namespace keelson::simulate {

ProgramParts built_in_storms();

}  // namespace keelson::simulate
