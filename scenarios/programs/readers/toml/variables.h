// `count = 3`: one table describes several machines, and variables tell them apart.
//
//   {{name}} {{number}} {{address}}   those of this machine; numbers start at 1
//   {{count}}                         how many there are
//   {{peers}} {{others}}              the names of all, or of all but this one, with commas between
//   {{#peers SEP}}TEXT{{/peers}}      TEXT for each of them, with the optional SEP between
//   {{#others SEP}}TEXT{{/others}}    the same without this machine
#pragma once

#include <vector>

#include "scenarios/programs/readers/toml/toml_keys.h"

namespace keelson::programs {

inline constexpr std::int64_t kMaxHosts = 200;  // Machines and clients together.

// Returns the keys of each machine that the table describes. Without `count`, there is one, and it
// has no variables. `position`, from 1, is that of the first among all machines and clients.
std::vector<Keys> expand_count(const Keys& keys, std::size_t position);

// Refuses the machine, and returns false, if the system would be too large with it.
bool has_room_for(const Keys& keys, std::size_t position);

// Returns the address of a machine that names none.
std::string default_address(std::size_t position);

}  // namespace keelson::programs
