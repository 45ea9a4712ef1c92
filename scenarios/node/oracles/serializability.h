// Is there an order of the committed transactions, one after another, that explains what every one
// of them read, and in which none comes before one that had returned before it was called (strict
// serializability)?
//
// The checker of list-append in scenarios/base/checker decides, and shares no code with the node.
// The verdict is exact: where nothing is found, any order that follows the dependencies explains
// everything.
//
// A transaction of unknown outcome counts as committed when somebody saw an append of it, and else
// as if it had never been.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/node/oracles/transaction_history.h"

namespace keelson::scenarios {

// DependencyGraph: which transaction must come before which in every serial order, and why; and the
// smallest circle of such reasons, if there is one. Adya, "Weak consistency: a generalized theory
// and optimistic implementations for distributed transactions" (1999), names the first three kinds.
//
// It is for oracles that find their dependencies themselves. The search is that of
// scenarios/base/checker/transactions/cycle_search.h.
struct Dependency {
  enum class Kind : std::uint8_t {
    ww,         // `to` appended to the list what comes after the append of `from`.
    wr,         // `to` read a list that ends with the append of `from`.
    rw,         // `from` read the list before `to` appended to it.
    real_time,  // `from` had returned when `to` was called.
  };

  std::size_t from = 0;
  std::size_t to = 0;
  Kind kind = Kind::ww;
  std::string key;          // These two do not count for real_time.
  std::uint64_t value = 0;  // The append of `from` in wr, otherwise that of `to`.
};

class DependencyGraph {
 public:
  using Kind = Dependency::Kind;

  explicit DependencyGraph(std::size_t nodes) : nodes_(nodes) {}

  // Nothing depends on itself: such a dependency is left out.
  void add(Dependency dependency);
  std::size_t size() const { return edges_.size(); }

  // A circle of one dependency of the kind `through` and of any others of the kinds `by`, as short
  // as a bounded search finds; empty if there is none. Each leads to the next one's beginning, the
  // last to the first's. Of several dependencies in real time that follow each other, one is left.
  std::vector<Dependency> smallest_cycle(Kind through, const std::vector<Kind>& by) const;

 private:
  std::size_t nodes_;
  std::vector<Dependency> edges_;
};

enum class Anomaly : std::uint8_t {
  // Of single reads.
  unwritten_read,       // A value that nobody had appended.
  aborted_read,         // G1a: a value of an aborted transaction.
  intermediate_read,    // G1b: an append of a transaction without its later ones to the same list.
  internal,             // A transaction missed its own appends, or read two versions of a list.
  duplicate_append,     // A value twice in one list.
  incompatible_orders,  // Two lists of one key, neither of which is the beginning of the other; or
                        // one that has the appends of a transaction in another order than it.
  // Circles, the gravest first. Those before `real_time_order` leave time out of account.
  dirty_write,          // G0: appends alone.
  circular_information,  // G1c: appends, and reads of them.
  lost_update,          // G-single: both read the same list, and both appended to it.
  read_skew,            // G-single: one read is older than something else that its reader saw.
  write_skew,           // G2: several reads are.
  real_time_order,      // Appends, reads of them, and time.
  stale_read,           // One read is older than what had returned before it.
  stale_skew,           // Several are.
};

// "G1a (aborted read)".
std::string_view name_of(Anomaly anomaly);

struct SerializabilityFinding {
  Anomaly anomaly = Anomaly::internal;
  // Whole sentences; of a circle, what each transaction was and why it precedes the next.
  std::string message;
  std::vector<TransactionHistory::Id> transactions;  // Of a circle, in its order.
};

struct SerializabilityReport {
  // The first of each anomaly of single reads; if there is none, the smallest of the gravest
  // circles if there is one. Empty: strictly serializable.
  std::vector<SerializabilityFinding> findings;
  // For the proof that it looked.
  std::size_t committed = 0;  // Unknown ones that somebody saw included.
  std::size_t dependencies = 0;
  std::size_t lists_read = 0;

  bool holds() const { return findings.empty(); }
};

// What is demanded of transactions that only read.
enum class Readers : std::uint8_t {
  in_real_time,  // As of all others.
  // As core/coordinator/transaction.h promises: they have a place among all others, with time left
  // out of account; and each list by itself was as they say at some time between their call and
  // their return. Findings of the second kind number the transactions of a history in which such a
  // transaction is one of each list.
  list_by_list,
};

// Pure; never suspends.
SerializabilityReport check_serializability(const TransactionHistory& history,
                                            Readers readers = Readers::in_real_time);

}  // namespace keelson::scenarios
