// The values of a Compose file, taken as what they must be. An error names the key and its line.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "core/runtime/clock.h"
#include "scenarios/programs/readers/compose/yaml.h"

namespace keelson::compose {

using Words = std::vector<std::string>;

// Returns the error "'KEY' WHAT".
Error refusal(const Node& node, std::string_view what);

// A null node is false, 0 or empty.
Result<bool> as_flag(const Node& node);
Result<std::uint32_t> as_count(const Node& node);
Result<Duration> as_duration(const Node& node);  // Such as "1m30s".
Result<int> as_signal(const Node& node);         // Such as "SIGINT", "INT" or 2.
// Returns the texts of a list's items.
Words texts_of(const Node& list);

// Splits a command into words as Compose does: with quotes and backslashes, but no expansions, and
// only up to the first of ; & | < > outside quotes. `...` and $(...) are not split.
Result<Words> split_command(const Node& command);
Words split_at(std::string_view text, char separator);
std::string in_lower_case(std::string text);

// Refuses a node that is neither null nor a mapping, and a key that is not in `known`, which has
// blanks between its words. Keys that begin with "x-" are free.
Result<void> check_keys(const Node& map, std::string_view known);

}  // namespace keelson::compose
