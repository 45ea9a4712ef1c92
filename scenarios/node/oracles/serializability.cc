// Tested by serializability_test.cc, against a search through all orders.
#include "scenarios/node/oracles/serializability.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <utility>

#include "core/base/check.h"
#include "scenarios/base/checker/check_in_progress.h"
#include "scenarios/base/checker/transactions/cycle_search.h"
#include "scenarios/base/checker/transactions/dependencies.h"
#include "scenarios/base/checker/transactions/read_anomalies.h"
#include "scenarios/base/words.h"
#include "scenarios/node/oracles/store_models.h"

namespace keelson::scenarios {

namespace {

// What is before one that is before a third, in real time, is before the third.
std::vector<Dependency> joined(const std::vector<Dependency>& cycle) {
  std::vector<Dependency> short_one;
  for (const Dependency& edge : cycle) {
    const bool goes_on = !short_one.empty() && edge.kind == Dependency::Kind::real_time &&
                         short_one.back().kind == Dependency::Kind::real_time;
    if (goes_on) {
      short_one.back().to = edge.to;
    } else {
      short_one.push_back(edge);
    }
  }
  return short_one;
}

}  // namespace

void DependencyGraph::add(Dependency dependency) {
  CHECK(dependency.from < nodes_ && dependency.to < nodes_);
  if (dependency.from == dependency.to) return;
  edges_.push_back(std::move(dependency));
}

std::vector<Dependency> DependencyGraph::smallest_cycle(Kind through,
                                                        const std::vector<Kind>& by) const {
  // The search for G1c begins with a wr edge and goes on by wr and ww. That for G-single begins
  // with an rw edge and takes no other.
  const bool may_repeat = std::ranges::count(by, through) > 0;
  const checker::Relation first = may_repeat ? checker::Relation::wr : checker::Relation::rw;
  checker::TransactionGraph graph(static_cast<std::uint32_t>(nodes_));
  for (std::uint32_t index = 0; index < edges_.size(); ++index) {
    const Dependency& edge = edges_[index];
    if (edge.kind != through && std::ranges::count(by, edge.kind) == 0) continue;
    graph.add({.from = static_cast<std::uint32_t>(edge.from),
               .to = static_cast<std::uint32_t>(edge.to),
               .relation = edge.kind == through ? first : checker::Relation::ww,
               .key = index});
  }
  const auto kind = may_repeat ? checker::CycleKind::g1c : checker::CycleKind::g_single;
  std::vector<Dependency> cycle;
  for (const checker::Edge& edge : checker::smallest_cycle(graph, kind, checker::Order::none)) {
    cycle.push_back(edges_[edge.key]);
  }
  return joined(cycle);
}

namespace {

using Id = TransactionHistory::Id;
using Values = std::vector<std::uint64_t>;

boost::json::array steps_for_checker(const Transaction& transaction) {
  const auto number = [](std::uint64_t value) { return static_cast<std::int64_t>(value); };
  boost::json::array steps;
  for (const TransactionStep& step : transaction.steps) {
    const boost::json::value key = checker::string_value(step.key);
    if (step.kind == TransactionStep::Kind::append) {
      steps.push_back(boost::json::array{"append", key, number(step.value)});
      continue;
    }
    boost::json::array list;
    for (const std::uint64_t value : step.list) list.push_back(number(value));
    steps.push_back(boost::json::array{"r", key, std::move(list)});
  }
  return steps;
}

// The checker's number of a transaction, and its line, are its id. Each has a process of its own.
checker::Transactions transactions_for_checker(const TransactionHistory& history) {
  checker::Transactions transactions(true);
  std::vector<std::size_t> invoked(history.transactions().size());
  const std::string none;
  std::size_t position = 0;
  for (const auto& [id, is_return] : history.events()) {
    const Transaction& transaction = history.transactions()[id];
    const std::string process = std::to_string(id);
    const boost::json::value steps = steps_for_checker(transaction);
    ++position;
    if (!is_return) invoked[id] = position;
    const checker::Event event{.process = process,
                               .op = none,
                               .key = none,
                               .argument = steps,
                               .value = steps,
                               .record = steps,
                               .outcome = outcome_for_checker(transaction.outcome),
                               .position = position,
                               .line = id,
                               .invoked_position = invoked[id]};
    CHECK(is_return || id == transactions.size());
    const Result<void> taken =
        is_return ? transactions.complete(event) : transactions.invoke(event);
    CHECK(taken.has_value());
  }
  transactions.mark_seen();
  return transactions;
}

struct AnomalyNames {
  Anomaly anomaly;
  std::string_view name;
  std::string_view in_checker = {};  // Only the anomalies of single reads have one.
};
constexpr AnomalyNames kAnomalies[] = {
    {Anomaly::unwritten_read, "read of what nobody wrote", "garbage read"},
    {Anomaly::aborted_read, "G1a (aborted read)", "G1a"},
    {Anomaly::intermediate_read, "G1b (intermediate read)", "G1b"},
    {Anomaly::internal, "internal inconsistency", "internal"},
    {Anomaly::duplicate_append, "duplicate append", "duplicate elements"},
    {Anomaly::incompatible_orders, "incompatible orders", "incompatible order"},
    {Anomaly::dirty_write, "G0 (dirty write)"},
    {Anomaly::circular_information, "G1c (circular information flow)"},
    {Anomaly::lost_update, "G-single (lost update)"},
    {Anomaly::read_skew, "G-single (read skew)"},
    {Anomaly::write_skew, "G2 (write skew)"},
    {Anomaly::real_time_order, "order against real time"},
    {Anomaly::stale_read, "stale read"},
    {Anomaly::stale_skew, "stale reads (G2 in real time)"},
};

Anomaly anomaly_of_cycle(const checker::Cycle& cycle) {
  const std::string& name = cycle.name;
  const bool has_rw = !name.starts_with("G0") && !name.starts_with("G1c");
  const bool has_one_rw = name.starts_with("G-single");
  if (name.ends_with("-realtime")) {
    return has_one_rw ? Anomaly::stale_read
           : has_rw   ? Anomaly::stale_skew
                      : Anomaly::real_time_order;
  }
  if (!has_rw) return name == "G0" ? Anomaly::dirty_write : Anomaly::circular_information;
  if (!has_one_rw) return Anomaly::write_skew;
  const std::vector<checker::Edge>& edges = cycle.edges;
  const bool is_on_one_list = edges.size() == 2 && edges[0].key == edges[1].key;
  return is_on_one_list && edges[1].relation == checker::Relation::ww ? Anomaly::lost_update
                                                                      : Anomaly::read_skew;
}

// Runs the checker of list-append, and says what it finds with the clients and times of a storm.
class SerializabilityCheck {
 public:
  SerializabilityCheck(const TransactionHistory& history, std::string_view level)
      : all_(history.transactions()),
        level_(*checker::find_isolation(level)),
        transactions_(transactions_for_checker(history)) {}

  SerializabilityReport run() {
    checker::AnomalyList anomalies;
    checker::TransactionGraph graph(transactions_.size());
    checker::find_read_anomalies(transactions_, level_, anomalies);
    checker::add_list_dependencies(transactions_, level_, graph, anomalies);
    graph.add_order(transactions_, level_.order);
    count(graph);
    for (const checker::Anomaly& each : anomalies.conclusion().anomalies) {
      if (each.name == "lost update") continue;  // It also leaves a cycle.
      const auto* const known = std::ranges::find(kAnomalies, each.name, &AnomalyNames::in_checker);
      CHECK(known != std::end(kAnomalies));
      const std::string sentence = each.explanation.substr(0, each.explanation.find('\n'));
      found(known->anomaly, sentence + ".", each.lines);
    }
    if (report_.holds()) {
      const std::vector<checker::Cycle> cycles = find_cycles(graph, level_.worst, level_.order);
      if (!cycles.empty()) found_cycle(cycles.front());
    }
    return std::move(report_);
  }

 private:
  void count(const checker::TransactionGraph& graph) {
    for (std::uint32_t id = 0; id < transactions_.size(); ++id) {
      if (transactions_[id].is_committed()) ++report_.committed;
      if (all_[id].outcome != Outcome::ok) continue;
      report_.lists_read += static_cast<std::size_t>(
          std::ranges::count(all_[id].steps, TransactionStep::Kind::read, &TransactionStep::kind));
    }
    for (const checker::Edge& edge : graph.edges()) {
      if (edge.relation != checker::Relation::link) ++report_.dependencies;
    }
  }

  void found(Anomaly anomaly, std::string message, std::vector<Id> transactions) {
    for (const Id id : transactions) message += fmt::format("\n  T{} = {}", id, describe(all_[id]));
    report_.findings.push_back({anomaly, std::move(message), std::move(transactions)});
  }

  void found_cycle(const checker::Cycle& cycle) {
    std::string message = fmt::format("No order of these {} explains them:", cycle.edges.size());
    std::vector<Id> transactions;
    for (const checker::Edge& edge : cycle.edges) {
      message += fmt::format("\n  T{} before T{}: {}", edge.from, edge.to, explain(edge));
      transactions.push_back(edge.from);
    }
    found(anomaly_of_cycle(cycle), std::move(message), std::move(transactions));
  }

  std::string explain(const checker::Edge& edge) const {
    if (edge.relation == checker::Relation::order) {
      return fmt::format("T{} had returned at {}, and T{} was called at {}", edge.from,
                         say(all_[edge.from].returned), edge.to, say(all_[edge.to].called));
    }
    const std::string quoted = transactions_.key_text(edge.key);
    const std::string key = quoted.substr(1, quoted.size() - 2);
    if (edge.relation == checker::Relation::wr) {
      return fmt::format("T{} saw {}, which T{} had appended to {}", edge.to,
                         transactions_.value_text(edge.key, edge.from_value), edge.from, key);
    }
    const std::string value = transactions_.value_text(edge.key, edge.to_value);
    return edge.relation == checker::Relation::ww
               ? fmt::format("T{} appended {} to {} later", edge.to, value, key)
               : fmt::format("T{} read {} without {}, which T{} appended", edge.from, key, value,
                             edge.to);
  }

  const std::vector<Transaction>& all_;
  const checker::Isolation& level_;
  const checker::Transactions transactions_;
  SerializabilityReport report_;
};

// Those that only read are as many as they have read lists.
TransactionHistory with_readers_list_by_list(const TransactionHistory& history) {
  TransactionHistory split;
  std::map<Id, std::vector<Id>> parts;
  for (const TransactionHistory::Event& event : history.events()) {
    const Transaction& one = history.transactions()[event.id];
    const bool only_reads = std::all_of(one.steps.begin(), one.steps.end(), [](const auto& step) {
      return step.kind == TransactionStep::Kind::read;
    });
    if (only_reads && one.outcome != Outcome::ok) continue;
    std::map<std::string, std::vector<TransactionStep>> steps;
    for (const TransactionStep& step : one.steps) steps[only_reads ? step.key : ""].push_back(step);
    if (!event.is_return) {
      for (const auto& [key, of_part] : steps) {
        parts[event.id].push_back(split.invoke(one.client, of_part, one.where, one.called));
      }
      continue;
    }
    auto part = parts[event.id].begin();
    for (const auto& [key, of_part] : steps) {
      std::vector<Values> lists;
      for (const TransactionStep& step : of_part) {
        if (step.kind == TransactionStep::Kind::read) lists.push_back(step.list);
      }
      split.finish(*part++, one.outcome, one.returned, std::move(lists));
    }
  }
  return split;
}

}  // namespace

std::string_view name_of(Anomaly anomaly) {
  const auto* const known = std::ranges::find(kAnomalies, anomaly, &AnomalyNames::anomaly);
  CHECK(known != std::end(kAnomalies));
  return known->name;
}

SerializabilityReport check_serializability(const TransactionHistory& history, Readers readers) {
  const checker::CheckInProgress in_progress;
  constexpr std::string_view kStrict = "strict-serializable";
  if (readers == Readers::in_real_time) return SerializabilityCheck(history, kStrict).run();
  SerializabilityReport report = SerializabilityCheck(history, "serializable").run();
  if (!report.holds()) return report;
  const TransactionHistory split = with_readers_list_by_list(history);
  report.findings = SerializabilityCheck(split, kStrict).run().findings;
  return report;
}

}  // namespace keelson::scenarios
