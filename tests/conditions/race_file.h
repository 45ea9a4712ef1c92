// Reads families of races from the files *.races:
//
//   # A comment. A line that begins with a blank continues the one before.
//   let NAME TEXT          later lines have TEXT for @NAME or @NAME(a,b), with a for %1 and b for
//   %2 family NAME [| X Y]    with X and Y, the family exists once for each, which then replaces %0
//   set_up STEPS           also `read` and `clean_up`; see Family
//   step STEPS             also `intruder`; the steps of one line count as one
//
// Steps are separated by " ; ", and parse_step() lists them.
#pragma once

#include <string>
#include <vector>

#include "tests/conditions/race.h"

namespace keelson::races {

// Throws std::runtime_error for a line that it cannot read.
std::vector<Family> parse_families(const std::vector<std::string>& lines);

}  // namespace keelson::races
