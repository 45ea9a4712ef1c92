// Is there an order of each key's writes under which a few transactions have no forbidden cycle?
//
// The question is NP-complete (Papadimitriou, 1979). For each two writes of a key, one is the
// earlier, and its readers precede the other. The search first settles every pair for which one
// choice would close a cycle, which is usually enough, and then guesses and backtracks.
//
// Under snapshot isolation a transaction is two events, its start and its commit. An rw edge leads
// from a start to a commit, and every other edge from a commit to a start. So the cycles of events
// are those without two rw edges in a row.
#pragma once

#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "scenarios/checker/transactions/version_table.h"

namespace keelson::checker {

// The transactions are numbered from 0.
struct WriteOrderProblem {
  std::uint32_t transactions = 0;
  bool has_snapshots = false;
  std::vector<VersionsOfKey> keys;
  // The first of each pair ended before the second began.
  std::vector<std::pair<std::uint32_t, std::uint32_t>> ordered;
};

enum class WriteOrderAnswer : std::uint8_t { exists, impossible, undecided };

// Subtracts its work from `steps_left`, and gives up when none is left. A step takes a few
// nanoseconds.
WriteOrderAnswer search_write_order(const WriteOrderProblem& problem, std::int64_t& steps_left);

}  // namespace keelson::checker
