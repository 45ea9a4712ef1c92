// Tested by tests/scenarios/checker/brute_force_test.cc and transactions_test.cc.
#include "scenarios/checker/transactions/write_order_check.h"

#include <algorithm>
#include <functional>
#include <queue>
#include <set>
#include <utility>

#include "scenarios/checker/transactions/write_order_search.h"

namespace keelson::checker {

namespace {

using Part = std::vector<std::uint32_t>;  // Committed transactions, ascending.

constexpr std::size_t kWholeMax = 1000;  // A longer history is searched only in windows.
constexpr std::int64_t kStepsForWhole = 50'000'000;
constexpr std::size_t kWindow = 64;
constexpr std::size_t kWindowWithSourcesMax = 256;
constexpr std::int64_t kStepsForWindow = 100'000;

// Returns the place of each node in an order that follows the graph, and else the completions.
std::vector<std::uint32_t> likeliest_places(const Transactions& transactions,
                                            const TransactionGraph& graph, bool has_snapshots) {
  std::vector<std::vector<std::uint32_t>> successors(graph.nodes());
  std::vector<std::uint32_t> waits_for(graph.nodes());
  for (const Edge& edge : graph.edges()) {
    // An rw edge does not order the commits of transactions that read from snapshots.
    if (has_snapshots && edge.relation == Relation::rw) continue;
    successors[edge.from].push_back(edge.to);
    ++waits_for[edge.to];
  }
  using Ready = std::pair<std::size_t, std::uint32_t>;  // A position, and a node.
  std::priority_queue<Ready, std::vector<Ready>, std::greater<>> ready;
  const auto make_ready = [&](std::uint32_t node) {
    if (node >= transactions.size()) return ready.emplace(0, node);
    const Transaction& each = transactions[node];
    ready.emplace(each.outcome == Outcome::ok ? each.completed : each.invoked, node);
  };
  for (std::uint32_t node = 0; node < graph.nodes(); ++node) {
    if (waits_for[node] == 0) make_ready(node);
  }
  std::vector<std::uint32_t> places(graph.nodes(), kNil);
  for (std::uint32_t place = 0; !ready.empty(); ++place) {
    const std::uint32_t node = ready.top().second;
    ready.pop();
    places[node] = place;
    for (const std::uint32_t next : successors[node]) {
      if (--waits_for[next] == 0) make_ready(next);
    }
  }
  return places;
}

class WriteOrderCheck {
 public:
  WriteOrderCheck(const Transactions& transactions, const Isolation& level)
      : transactions_(transactions), level_(level), table_(transactions) {}

  WriteOrderResult run(TransactionGraph graph) {
    if (!table_.has_unknown_order()) return {};
    Part all;
    for (std::uint32_t number = 0; number < transactions_.size(); ++number) {
      if (transactions_[number].is_committed()) all.push_back(number);
    }
    places_ = likeliest_places(transactions_, graph, level_.has_snapshots());
    add_likeliest_dependencies(all, graph);
    if (!has_cycle(graph, level_.worst, level_.order)) return {};
    if (all.size() <= kWholeMax) {
      std::int64_t steps = kStepsForWhole;
      const WriteOrderAnswer answer = search(all, steps);
      if (answer == WriteOrderAnswer::exists) return {};
      if (answer == WriteOrderAnswer::impossible) return explain(std::move(all));
    }
    for (std::size_t begin = 0; begin < all.size(); begin += kWindow / 2) {
      Part part =
          with_sources(std::span(all).subspan(begin, std::min(kWindow, all.size() - begin)));
      std::int64_t steps = kStepsForWindow;
      if (search(part, steps) == WriteOrderAnswer::impossible) return explain(std::move(part));
    }
    return {.is_exact = false};
  }

 private:
  // Returns the order by which `first` ends before `second` begins, if the level respects one.
  Order order_between(std::uint32_t first, std::uint32_t second) const {
    const Transaction& one = transactions_[first];
    const Transaction& other = transactions_[second];
    if (one.outcome != Outcome::ok || other.invoked < one.completed) return Order::none;
    if (one.process == other.process) return std::min(level_.order, Order::process);
    return level_.order == Order::real_time && other.has_invocation ? level_.order : Order::none;
  }

  std::vector<std::pair<std::uint32_t, std::uint32_t>> ordered_pairs(const Part& part) const {
    std::vector<std::pair<std::uint32_t, std::uint32_t>> pairs;
    for (std::uint32_t first = 0; level_.order != Order::none && first < part.size(); ++first) {
      for (std::uint32_t second = first + 1; second < part.size(); ++second) {
        if (order_between(part[first], part[second]) != Order::none)
          pairs.emplace_back(first, second);
      }
    }
    return pairs;
  }

  WriteOrderAnswer search(const Part& part, std::int64_t& steps_left) const {
    return search_write_order({.transactions = static_cast<std::uint32_t>(part.size()),
                               .has_snapshots = level_.has_snapshots(),
                               .keys = table_.keys_of(part),
                               .ordered = ordered_pairs(part)},
                              steps_left);
  }

  // What a window has read may have been written long before it.
  Part with_sources(std::span<const std::uint32_t> window) const {
    std::set<std::uint32_t> part(window.begin(), window.end());
    for (const std::uint32_t reader : window) {
      for (const std::uint32_t source : table_.sources_of(reader)) {
        if (part.size() < kWindowWithSourcesMax) part.insert(source);
      }
    }
    return {part.begin(), part.end()};
  }

  void add_likeliest_dependencies(const Part& part, TransactionGraph& graph) const {
    for (VersionsOfKey& each : table_.keys_of(part)) {
      std::vector<InstalledVersion>& versions = each.versions;
      std::ranges::sort(versions.begin() + 1, versions.end(), {}, [&](const auto& version) {
        return std::pair(version.rank, places_[part[version.writer]]);
      });
      for (std::size_t i = 1; i < versions.size(); ++i) {
        const InstalledVersion& earlier = versions[i - 1];
        const InstalledVersion& later = versions[i];
        const auto add = [&](std::uint32_t from, Relation relation, std::uint32_t to) {
          graph.add({.from = part[from],
                     .to = part[to],
                     .relation = relation,
                     .key = each.key,
                     .from_value = relation == Relation::wr ? later.value : earlier.value,
                     .to_value = later.value});
        };
        if (earlier.writer != kNil) add(earlier.writer, Relation::ww, later.writer);
        for (const std::uint32_t reader : earlier.readers) add(reader, Relation::rw, later.writer);
        for (const std::uint32_t reader : later.readers) add(later.writer, Relation::wr, reader);
      }
    }
  }

  // Leaves out halves, quarters and at last single transactions, while the rest is impossible.
  void shrink(Part& part) const {
    std::int64_t steps_left = 4 * kStepsForWhole;
    for (std::size_t size = part.size() / 2; size > 0; size /= 2) {
      for (std::size_t begin = 0; begin < part.size() && steps_left > 0;) {
        Part rest = part;
        const auto first = rest.begin() + static_cast<std::ptrdiff_t>(begin);
        rest.erase(first, first + static_cast<std::ptrdiff_t>(std::min(size, rest.size() - begin)));
        // A rest that is valid but hard must not use up the steps.
        constexpr std::int64_t kStepsForTry = kStepsForWhole / 10;
        std::int64_t steps = kStepsForTry;
        if (search(rest, steps) == WriteOrderAnswer::impossible) {
          part = std::move(rest);
        } else {
          begin += size;
        }
        steps_left -= kStepsForTry - steps;
      }
    }
  }

  WriteOrderResult explain(Part part) const {
    shrink(part);
    TransactionGraph graph(transactions_.size());
    add_likeliest_dependencies(part, graph);
    for (const auto& [first, second] : ordered_pairs(part)) {
      graph.add({.from = part[first],
                 .to = part[second],
                 .relation = Relation::order,
                 .order = order_between(part[first], part[second])});
    }
    std::vector<Cycle> cycles = find_cycles(graph, level_.worst, level_.order);
    CHECK(!cycles.empty());
    return {.contradiction = std::move(part), .cycle = std::move(cycles.front())};
  }

  const Transactions& transactions_;
  const Isolation& level_;
  const VersionTable table_;
  std::vector<std::uint32_t> places_;  // The index is the transaction.
};

}  // namespace

WriteOrderResult check_write_orders(const Transactions& transactions, const Isolation& level,
                                    TransactionGraph graph) {
  // Without snapshots, appends that no read shows can follow any order of the graph. So can all
  // writes at a level that allows rw cycles.
  const bool is_decided =
      !level.forbids_lost_updates() || (transactions.has_lists() && !level.has_snapshots());
  return is_decided ? WriteOrderResult{}
                    : WriteOrderCheck(transactions, level).run(std::move(graph));
}

}  // namespace keelson::checker
