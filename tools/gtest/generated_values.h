// GeneratedValues: answers rapidcheck's `*generator` during a run.
//
// rapidcheck's own search keeps its values in the process that runs the property, and a crash would
// lose them. Here a value follows from a seed and a path, which another process can keep.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "tools/simulate/workers/job.h"
#include "tools/simulate/workers/outcome.h"

namespace keelson::gtest {

class GeneratedValues {
 public:
  // `job` outlives this object.
  explicit GeneratedValues(const simulate::Job& job);
  ~GeneratedValues();

  // Returns the values so far. The text of a plan has these names for its nodes.
  std::vector<simulate::GeneratedValue> list(const std::vector<std::string>& machines) const;
  // True if one of them is a plan with a fault.
  bool has_faults() const;
  // Returns Outcome::cuts.
  const std::vector<std::uint64_t>& cuts() const;

 private:
  struct Handler;
  std::unique_ptr<Handler> handler_;
};

}  // namespace keelson::gtest
