// The variables, functions and patterns in a tour's text.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "scenarios/node/tours/tour.h"

namespace keelson::scenarios::tours {

using Variables = std::map<std::string, std::string, std::less<>>;

// Replaces each $variable that has a value, and leaves all else as it is.
std::string substitute(std::string_view text, const Variables& variables);

// Replaces all variables and functions. Errors: invalid_argument, if one is unknown.
Result<std::string> expand(std::string_view text, const Variables& variables);

// Returns whether the pattern occurs in the text. "..." skips anything. "$>id" sets that variable
// to the text up to the pattern's next character, or else to the rest of the line.
bool find_pattern(std::string_view pattern, std::string_view text, Variables& variables);

// Returns the text before and after the first separator, without blanks at the ends.
std::pair<std::string, std::string> cut(std::string_view text, std::string_view separator = " ");
std::vector<std::string> split(std::string_view text, std::string_view separator);

// Reads tours from their text.
struct TourFile {
  std::string_view name;
  std::string_view text;
};

// Errors: invalid_argument, with the file and the line.
Result<std::vector<Tour>> read_tours(const TourFile& file);

// Returns the files of the folder "scripts", which the build embeds.
std::vector<TourFile> tour_files();
const std::vector<Tour>& built_in_tours();

}  // namespace keelson::scenarios::tours
