// Finds the cycles of dependencies that an isolation level forbids.
//
// Strongly connected components decide in linear time whether there is one. Breadth-first searches
// then look for the smallest cycle of each kind. Their work is limited to a multiple of the graph's
// size, so in a large and badly broken history a smaller cycle, or another kind, may be missed.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "scenarios/base/checker/transactions/transaction_graph.h"

namespace keelson::checker {

// Adya's names. A level that forbids one kind forbids those before it, too.
enum class CycleKind : std::uint8_t {
  g0,             // Only ww.
  g1c,            // No rw.
  g_single,       // One rw.
  g_nonadjacent,  // No two rw in a row.
  g2_item,        // Any.
};

struct Cycle {
  std::string name;         // Such as "G-single" or "G1c-realtime".
  std::vector<Edge> edges;  // Between transactions. Each ends where the next one begins.
};

// Returns one cycle for each kind up to `worst` that it finds. Cycles that rely on an order are
// returned only if there is none without that order.
std::vector<Cycle> find_cycles(const TransactionGraph& graph, CycleKind worst, Order order);

// Returns true if find_cycles() would return one. It takes linear time.
bool has_cycle(const TransactionGraph& graph, CycleKind worst, Order order);

// Returns the smallest cycle that begins with an edge that is typical of `kind`, or no edges. That
// edge is ww for G0, wr for G1c, and otherwise rw.
std::vector<Edge> smallest_cycle(const TransactionGraph& graph, CycleKind kind, Order order);

}  // namespace keelson::checker
