// Small pieces of the sentences that reports are made of.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tools/common/shell_word.h"

namespace keelson::simulate {

// Returns "1 seed" or "2 seeds".
std::string counted(std::uint64_t count, std::string_view noun);

// Returns "a", "a and b" or "a, b and c".
std::string listed(const std::vector<std::string>& parts);

// Returns the first lines of a text. If it has more, they end with " ...".
std::string first_lines(const std::string& text, std::size_t count);
// Joins the first `count` texts, which end with a line end, and says how many are left out.
std::string at_most(std::size_t count, const std::vector<std::string>& texts);

}  // namespace keelson::simulate
