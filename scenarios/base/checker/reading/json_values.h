// JSON as histories have it: each value has one text, whatever way it was written, so two values
// are equal if their texts are. scenarios/base/checker/README.md has the table.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>

#include "core/base/result.h"

namespace boost::json {
class value;
}  // namespace boost::json

namespace keelson::checker {

// Reads one value. Numbers keep all their digits: those that a double would round are strings of a
// kind of their own, so ask text_of() and whole_number_in() for them. Errors: invalid_argument: it
// is not JSON, or a field appears twice.
Result<boost::json::value> parse_line(std::string_view line);

// Calls `take` with the value and the number of each line that has something, until one fails.
// Errors: invalid_argument: what `take` or parse_line() said, with `file` and the line in front.
Result<void> read_lines(
    std::string_view text, const std::string& file,
    const std::function<Result<void>(const boost::json::value& line, std::size_t number)>& take);

// Returns the value in one canonical form, with the members of objects sorted: 1, 1.0 and 10e-1 are
// "1".
std::string text_of(const boost::json::value& value);

// Like text_of(), but a string has no quotes.
std::string plain_text_of(const boost::json::value& value);

// Like text_of(), but cut to a length that fits into a message.
std::string short_text_of(const boost::json::value& value);

// Returns the string as parse_line() would have read it.
boost::json::value string_value(std::string_view text);

// The digits of a whole number, or empty if the value is none.
std::string whole_number_in(const boost::json::value& value);

// True if two texts of text_of() stand for different values that differ only in their types: "1"
// and 1, or "true" and true, also within arrays and objects.
bool differ_in_type_alone(std::string_view one, std::string_view other);

}  // namespace keelson::checker
