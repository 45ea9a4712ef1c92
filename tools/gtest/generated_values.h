// GeneratedValues: answers rapidcheck's `*generator` during a run.
//
// rapidcheck's own search keeps its values in the process that runs the property, and a crash would
// lose them. Here a value follows from a seed and a path, which another process can keep.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tools/gtest/case.h"

namespace keelson::gtest {

class GeneratedValues {
 public:
  // `input` outlives this object.
  explicit GeneratedValues(const Case& input);
  ~GeneratedValues();

  // Returns the path of each value so far. A path ends early where its tree does.
  const std::vector<ShrinkPath>& paths() const;
  // Returns each value so far as rapidcheck prints it.
  std::string describe() const;

 private:
  struct Handler;
  std::unique_ptr<Handler> handler_;
};

// Returns the meaning of the current exception if it comes from RC_ASSERT, RC_PRE or the like.
// REQUIRES: there is a current exception.
std::optional<CaseResult> result_of_rapidcheck();

}  // namespace keelson::gtest
