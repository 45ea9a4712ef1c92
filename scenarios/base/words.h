// How oracles speak: times and nodes as a person writes them.
#pragma once

#include <initializer_list>
#include <string>
#include <string_view>

#include "sim/true_time.h"

namespace keelson::scenarios {

// "4.210s"; more than three digits only where they are needed ("4.2100035s").
std::string say(sim::TrueTime time);
// "350ms", "1.250s", "40us", "12ns".
std::string say(sim::Duration span);

// Joins the parts. Text that every operation needs uses this, for fmt::format costs much more.
std::string concat(std::initializer_list<std::string_view> parts);

// Removes each number that has at least this many digits. Two calls of a program that differ only
// in a time or a counter then have the same text.
std::string without_numbers(const std::string& text, std::size_t digits_least);
inline constexpr std::size_t kDigitsOfTime = 10;  // A Unix time has at least this many.

}  // namespace keelson::scenarios
