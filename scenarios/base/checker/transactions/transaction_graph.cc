// Tested by tests/scenarios/checker/transactions_test.cc.
#include "scenarios/base/checker/transactions/transaction_graph.h"

#include <algorithm>
#include <utility>

namespace keelson::checker {

void TransactionGraph::add(const Edge& edge) {
  if (edge.from != edge.to) edges_.push_back(edge);
}

void TransactionGraph::add_all(std::span<const Edge> sources, std::span<const Write> targets) {
  if (sources.size() <= 2 || targets.size() <= 2) {
    for (Edge edge : sources) {
      for (const Write& target : targets) {
        edge.to = target.transaction;
        edge.to_value = target.value;
        add(edge);
      }
    }
    return;
  }
  // Junction `down + i` leads to the targets up to i, and `up + i` to those from i on. With one of
  // each, a source reaches every target except itself.
  const auto count = static_cast<std::uint32_t>(targets.size());
  const std::uint32_t down = add_junctions(count);
  const std::uint32_t up = add_junctions(count);
  for (std::uint32_t i = 0; i < count; ++i) {
    add({.from = down + i, .to = targets[i].transaction, .to_value = targets[i].value});
    add({.from = up + i, .to = targets[i].transaction, .to_value = targets[i].value});
    if (i > 0) add({.from = down + i, .to = down + i - 1});
    if (i + 1 < count) add({.from = up + i, .to = up + i + 1});
  }
  for (Edge edge : sources) {
    const auto at = std::partition_point(targets.begin(), targets.end(), [&](const Write& target) {
      return target.transaction < edge.from;
    });
    const auto below = static_cast<std::uint32_t>(at - targets.begin());
    const bool is_target = at != targets.end() && at->transaction == edge.from;
    const std::uint32_t above = is_target ? below + 1 : below;
    edge.to = down + below - 1;
    if (below > 0) add(edge);
    edge.to = up + above;
    if (above < count) add(edge);
  }
}

void TransactionGraph::add_order(const Transactions& transactions, Order order) {
  if (order >= Order::process) add_process_order(transactions);
  if (order >= Order::real_time) add_real_time_order(transactions);
}

std::uint32_t TransactionGraph::add_junctions(std::size_t count) {
  const std::uint32_t first = nodes_;
  nodes_ += static_cast<std::uint32_t>(count);
  return first;
}

// The junction of a transaction leads to it and to all later ones of its process. A transaction of
// unknown outcome may commit at any later time, so it is ordered before no other.
void TransactionGraph::add_process_order(const Transactions& transactions) {
  const std::uint32_t junctions = add_junctions(transactions.size());
  std::vector<std::uint32_t> previous(transactions.process_count(), kNil);
  for (std::uint32_t next = 0; next < transactions.size(); ++next) {
    if (!transactions[next].is_committed()) continue;
    add({.from = junctions + next, .to = next});
    const std::uint32_t last = std::exchange(previous[transactions[next].process], next);
    if (last == kNil) continue;
    add({.from = junctions + last, .to = junctions + next});
    if (transactions[last].outcome != Outcome::ok) continue;
    add({.from = last,
         .to = junctions + next,
         .relation = Relation::order,
         .order = Order::process});
  }
}

// The junction of a transaction leads to it and to all that were invoked after it.
void TransactionGraph::add_real_time_order(const Transactions& transactions) {
  const std::uint32_t junctions = add_junctions(transactions.size());
  std::vector<std::size_t> invoked;
  for (std::uint32_t number = 0; number < transactions.size(); ++number) {
    invoked.push_back(transactions[number].invoked);
    if (number > 0) add({.from = junctions + number - 1, .to = junctions + number});
    if (transactions[number].is_committed() && transactions[number].has_invocation) {
      add({.from = junctions + number, .to = number});
    }
  }
  for (std::uint32_t number = 0; number < transactions.size(); ++number) {
    if (transactions[number].outcome != Outcome::ok) continue;
    const auto later =
        std::upper_bound(invoked.begin(), invoked.end(), transactions[number].completed);
    if (later == invoked.end()) continue;
    add({.from = number,
         .to = junctions + static_cast<std::uint32_t>(later - invoked.begin()),
         .relation = Relation::order,
         .order = Order::real_time});
  }
}

}  // namespace keelson::checker
