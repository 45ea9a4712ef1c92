// Transactions on lists or registers, at an isolation level.
// Tested by tests/scenarios/checker/transactions_test.cc.
#include <fmt/format.h>

#include <algorithm>

#include "scenarios/base/checker/history_checker.h"
#include "scenarios/base/checker/transactions/dependencies.h"
#include "scenarios/base/checker/transactions/read_anomalies.h"
#include "scenarios/base/checker/transactions/write_order_check.h"

namespace keelson::checker {

namespace {

class TransactionChecker : public ModelChecker {
 public:
  explicit TransactionChecker(const CheckOptions& options)
      : level_(*find_isolation(options.isolation)),
        transactions_(options.model == "list-append", options.line_names) {}

  Result<void> invoke(const Event& event) override { return transactions_.invoke(event); }
  Result<void> complete(const Event& event) override { return transactions_.complete(event); }

  Conclusion check() override {
    transactions_.mark_seen();
    AnomalyList anomalies;
    find_read_anomalies(transactions_, level_, anomalies);
    TransactionGraph graph(transactions_.size());
    if (transactions_.has_lists()) {
      add_list_dependencies(transactions_, level_, graph, anomalies);
    } else {
      add_register_dependencies(transactions_, level_, graph);
    }
    graph.add_order(transactions_, level_.order);
    for (const Cycle& cycle : find_cycles(graph, level_.worst, level_.order)) {
      std::vector<std::uint32_t> members;
      for (const Edge& edge : cycle.edges) members.push_back(edge.from);
      const auto explain = [&] { return explain_cycle(cycle.edges); };
      anomalies.add(cycle.name, explain, shown_lines(members));
    }
    if (!anomalies.is_empty()) return anomalies.conclusion();
    const WriteOrderResult result = check_write_orders(transactions_, level_, std::move(graph));
    if (!result.is_exact) {
      return {.kind = Conclusion::Kind::unknown,
              .summary =
                  "the reads do not show the order of all writes, and there are too many to try "
                  "every order"};
    }
    if (result.contradiction.empty()) return {.left_open = left_open()};
    const auto explain = [&] { return explain_contradiction(result); };
    anomalies.add(result.cycle.name, explain, shown_lines(result.contradiction));
    return anomalies.conclusion();
  }

 private:
  std::vector<std::size_t> shown_lines(std::span<const std::uint32_t> numbers) const {
    std::vector<std::size_t> lines;
    for (const std::uint32_t number : numbers.first(std::min(numbers.size(), kShown))) {
      lines.push_back(transactions_[number].line);
    }
    return lines;
  }

  std::string left_open() const {
    std::uint32_t untimed = 0;
    for (std::uint32_t number = 0; number < transactions_.size(); ++number) {
      untimed += transactions_[number].has_invocation ? 0 : 1;
    }
    if (level_.order != Order::real_time || untimed == 0) return "";
    return fmt::format("{} transactions have no invocation, so their reads may have been stale",
                       untimed);
  }

  std::string explain_contradiction(const WriteOrderResult& result) const {
    std::string text = fmt::format(
        "every order of the writes of these {} transactions leads to a cycle, for example this one",
        result.contradiction.size());
    for (std::size_t i = 0; i < std::min(result.contradiction.size(), kShown); ++i) {
      text += "\n  " + transactions_.describe(result.contradiction[i]);
    }
    if (result.contradiction.size() > kShown) text += "\n  ...";
    return text + explain_edges(result.cycle.edges);
  }

  std::string explain_cycle(const std::vector<Edge>& edges) const {
    std::string text = fmt::format(
        "each of these {} transactions must come before the next, in a cycle", edges.size());
    for (std::size_t i = 0; i < std::min(edges.size(), kShown); ++i) {
      text += "\n  " + transactions_.describe(edges[i].from);
    }
    return text + explain_edges(edges);
  }

  std::string explain_edges(const std::vector<Edge>& edges) const {
    std::string text;
    for (std::size_t i = 0; i < std::min(edges.size(), kShown); ++i) {
      text += "\n  " + explain_edge(edges[i]);
    }
    return edges.size() > kShown ? text + "\n  ..." : text;
  }

  std::string explain_edge(const Edge& edge) const {
    const std::string from = transactions_.name(edge.from);
    const std::string to = transactions_.name(edge.to);
    if (edge.relation == Relation::order) {
      return fmt::format("{0} -{2}-> {1}: {0} ended before {1} began", from, to,
                         edge.order == Order::process ? "process" : "realtime");
    }
    const bool has_lists = transactions_.has_lists();
    const char* const pattern =
        edge.relation == Relation::wr ? "{0} -wr-> {1}: {1} read {3} in key {2}, which {0} wrote"
        : edge.relation == Relation::ww
            ? (has_lists ? "{0} -ww-> {1}: {1} appended {4} to key {2} after {0} appended {3}"
                         : "{0} -ww-> {1}: {1} wrote {4} to key {2} after {0} wrote {3}")
            : (has_lists ? "{0} -rw-> {1}: {0} read key {2} without {4}, which {1} appended"
                         : "{0} -rw-> {1}: {0} read {3} in key {2} before {1} wrote {4}");
    return fmt::format(fmt::runtime(pattern), from, to, transactions_.key_text(edge.key),
                       transactions_.value_text(edge.key, edge.from_value),
                       transactions_.value_text(edge.key, edge.to_value));
  }

  static constexpr std::size_t kShown = 20;

  const Isolation& level_;
  Transactions transactions_;
};

}  // namespace

std::unique_ptr<ModelChecker> make_transaction_checker(const CheckOptions& options) {
  return std::make_unique<TransactionChecker>(options);
}

}  // namespace keelson::checker
