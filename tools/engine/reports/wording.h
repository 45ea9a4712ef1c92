// Small pieces of the sentences that reports are made of, and their quotations.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/failure.h"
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

// The message of a failure quotes what programs have printed. A log can fill many screens.
// Cuts each long quotation down to its errors and its last lines. Short ones stay as they are.
std::string with_short_output(std::string message, const std::vector<scenarios::Quote>& quotes);

}  // namespace keelson::simulate
