// Small drawn histories of the models without transactions, and verdicts on them by trying every
// order or subset of their operations. The search shares no code with the checker.
#pragma once

#include <string>
#include <vector>

#include "scenarios/base/checker/linearizability/history.h"

namespace keelson::checker {

struct DrawnOperation {
  std::string name;
  int argument = 0;
  int expected = 0;  // For a cas.
  // A set's elements, a bank's balances, or at most one value.
  std::vector<int> result = {};
  Outcome outcome = Outcome::ok;
  int invoked = 0;
  int completed = 0;
};

struct DrawnOperations {
  std::string model;
  std::vector<DrawnOperation> all;
  std::string text;  // In EDN.
};

// Draws two to six operations of an object that is sometimes stale or wrong.
DrawnOperations draw_operations(unsigned seed, const std::string& model);

bool is_allowed(const DrawnOperations& history);

}  // namespace keelson::checker
