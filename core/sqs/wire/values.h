// Values as clients write them: Python's str(True), a number with a blank behind it.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace keelson::api::sqs {

// Returns the whole number, which may have blanks around it; nothing for any other text.
std::optional<std::int64_t> parse_whole_number(std::string_view text);

// "true" and "false" in any letter case, with blanks around them; nothing for anything else.
std::optional<bool> parse_flag(std::string_view text);

}  // namespace keelson::api::sqs
