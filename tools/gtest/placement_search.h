// Runs a test of a cluster with every placement of one fault, or of two, at its clients' calls.
//
// The first run has no fault, and lists its sites with their placements. Each further run fixes one
// more choice at a later site than its parent's, and lists its own sites. So a run with a long
// pause shows the moments at which that pause could end, and those are placements too.
#pragma once

#include <string>

#include "tools/gtest/seed_search.h"

namespace keelson::gtest {

struct PlacementsSearched {
  Searched searched;
  bool is_exhausted = false;
  std::string account = {};  // Its lines say what has run, and within which bounds.
};

// Each seed of `range` gives the generated values of one search.
PlacementsSearched search_placements(const SeedRange& range, const Exploration& bounds,
                                     FixturePlan& fixture, std::optional<std::size_t> wanted_jobs);

}  // namespace keelson::gtest
