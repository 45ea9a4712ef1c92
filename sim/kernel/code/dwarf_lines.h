// The line table of C, C++ and Rust. It wraps libdw, and reads a compilation unit at its first use.
#pragma once

#include <memory>
#include <string>

#include "sim/kernel/code/elf_image.h"
#include "sim/kernel/code/line_table.h"

namespace keelson::packaged {

// The image outlives the result. Without debug information, the table covers nothing.
std::unique_ptr<LineTable> read_dwarf_lines(const ElfImage& image);

// Returns an empty text unless the file has debug information that libdw cannot open.
std::string error_of_dwarf(const ElfImage& image);

}  // namespace keelson::packaged
