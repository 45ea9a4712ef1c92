// TransactionGraph: which transaction must come before which, and why.
//
// Some relations hold between almost all pairs, such as the order in real time. To keep the graph
// linear in size, these go through junctions: nodes that are not transactions.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "scenarios/base/checker/transactions/transactions.h"

namespace keelson::checker {

// The first three are the dependencies of Adya's "Weak consistency" (1999).
enum class Relation : std::uint8_t {
  ww,     // `to` wrote after `from`.
  wr,     // `to` read what `from` wrote.
  rw,     // `from` read before `to` wrote.
  order,  // `from` ended before `to` began.
  link,   // Leaves a junction, and continues the relation that entered it.
};

// An edge relies on one of these orders, and an isolation level respects one.
enum class Order : std::uint8_t { none, process, real_time };

struct Edge {
  std::uint32_t from = kNil;
  std::uint32_t to = kNil;
  Relation relation = Relation::link;
  Order order = Order::none;
  std::uint32_t key = kNil;
  std::uint32_t from_value = kNil;  // `from` wrote or read this.
  std::uint32_t to_value = kNil;    // `to` wrote this.
};

class TransactionGraph {
 public:
  struct Write {
    std::uint32_t transaction = kNil;
    std::uint32_t value = kNil;
  };

  explicit TransactionGraph(std::uint32_t transactions) : nodes_(transactions) {}

  // An edge from a transaction to itself is left out.
  void add(const Edge& edge);
  // Adds each of `sources` once for each of `targets`, which gives it `to` and `to_value`.
  // REQUIRES: the transactions of `targets` ascend strictly.
  void add_all(std::span<const Edge> sources, std::span<const Write> targets);
  // Adds the order of each process, and with Order::real_time also the order in real time.
  void add_order(const Transactions& transactions, Order order);

  std::uint32_t nodes() const { return nodes_; }
  const std::vector<Edge>& edges() const { return edges_; }

 private:
  // Returns the first of `count` new junctions.
  std::uint32_t add_junctions(std::size_t count);
  void add_process_order(const Transactions& transactions);
  void add_real_time_order(const Transactions& transactions);

  std::uint32_t nodes_;
  std::vector<Edge> edges_;
};

}  // namespace keelson::checker
