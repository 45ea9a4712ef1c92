// Finds the separate debug file of a stripped program, in the places where gdb looks.
#pragma once

#include <memory>
#include <string>

#include "sim/kernel/code/elf_image.h"

namespace keelson::packaged {

// `path` is the program's name on its simulated machine. Returns null unless a file from the same
// build is found. The result depends on this computer, so no run may depend on it.
std::unique_ptr<ElfImage> find_debug_file(const ElfImage& program, const std::string& path);

}  // namespace keelson::packaged
