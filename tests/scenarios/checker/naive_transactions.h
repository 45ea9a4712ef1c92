// Small drawn histories of transactions, and a search through all their executions. The search
// knows no dependency graph, and shares no code with the checker.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/checker/linearizability/history.h"

namespace keelson::checker {

struct DrawnAccess {
  std::size_t key = 0;
  int written = 0;             // 0 for a read.
  std::vector<int> read = {};  // A register has at most one value.
};

struct DrawnTransaction {
  std::vector<DrawnAccess> accesses;
  Outcome outcome = Outcome::ok;
  int process = 0;
  int invoked = 0;
  int completed = 0;
  bool has_invocation = true;
};

struct DrawnTransactions {
  bool has_lists = false;
  std::vector<DrawnTransaction> all;
  std::string text;  // In EDN.
};

// Draws two to `most` transactions of a database that is often stale and sometimes wrong.
DrawnTransactions draw_transactions(unsigned seed, bool has_lists, std::size_t most);

// Takes time factorial in the number of transactions.
bool some_execution_explains(const DrawnTransactions& history, std::string_view level);

}  // namespace keelson::checker
