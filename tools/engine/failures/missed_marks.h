// Tells whether a run has reached the situation that a .repro file guards.
//
// After an edit, a run may ask for all of its stored choices and still never come to the branch
// that has fixed its bug. The marks that the file names show that.
#pragma once

#include <string>
#include <vector>

#include "sim/shrinking/repro.h"
#include "tools/engine/workers/outcome.h"

namespace keelson::simulate {

struct MissedMarks {
  std::vector<std::string> names = {};  // The required ones come first.
  bool is_required = false;             // True if the first one is required.
  std::string similar =
      {};  // The run has reached this mark, which is spelled almost like the first.

  bool empty() const { return names.empty(); }
};

// A mark is a SOMETIMES, a path of the report, or the message of a program's assertion that held.
MissedMarks missed_marks(const sim::GuardedMarks& marks, const Outcome& outcome);

// Returns a text such as "the run does not reach its mark 'x'". REQUIRES: a mark was missed.
std::string say_missed(const MissedMarks& missed);

}  // namespace keelson::simulate
