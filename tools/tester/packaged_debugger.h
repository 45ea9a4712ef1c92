// What replay --stop-at shows of packaged programs.
#pragma once

#include <memory>

#include "tools/engine/this_program.h"

namespace keelson::simulate {

// The ProcessDebugger of programs that run by sim/kernel.
std::unique_ptr<ProcessDebugger> debug_packaged_programs(bool with_gdb);

}  // namespace keelson::simulate
