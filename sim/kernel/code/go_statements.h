// Finds the code with which Go starts goroutines. No system call shows that.
#pragma once

#include <cstdint>

#include "sim/kernel/code/code_file.h"

namespace keelson::packaged {

// REQUIRES: the file has this place.
bool is_go_statement(CodeFile& file, std::uint64_t place);

}  // namespace keelson::packaged
