// Lists the functions that a program's authors wrote themselves, with their lines, for coverage.
#pragma once

#include <functional>
#include <vector>

#include "sim/kernel/code/line_table.h"
#include "sim/kernel/places.h"

namespace keelson::packaged {

// Libraries and generated sources are left out. All positions are offsets in the file. The
// statements are never empty, and their texts are valid until this function returns.
using OnOwnFunction = std::function<void(const CodeFunction&, const std::vector<Statement>&)>;
void for_each_own_function(const MappedCode& code, const OnOwnFunction& take);

}  // namespace keelson::packaged
