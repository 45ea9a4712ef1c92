// Tested by tests/scenarios/checker/brute_force_test.cc and transactions_test.cc.
#include "scenarios/base/checker/transactions/write_order_check.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <queue>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "scenarios/base/checker/transactions/version_table.h"

namespace keelson::checker {

namespace {

// Is there an order of each key's writes under which a few transactions have no forbidden cycle?
//
// The question is NP-complete (Papadimitriou, 1979). For each two writes of a key, one is the
// earlier, and its readers precede the other. The search first settles every pair for which one
// choice would close a cycle, which is usually enough, and then guesses and backtracks.
//
// Under snapshot isolation a transaction is two events, its start and its commit. An rw edge leads
// from a start to a commit, and every other edge from a commit to a start. So the cycles of events
// are those without two rw edges in a row.

// The transactions are numbered from 0.
struct WriteOrderProblem {
  std::uint32_t transactions = 0;
  bool has_snapshots = false;
  std::vector<VersionsOfKey> keys;
  // The first of each pair ended before the second began.
  std::vector<std::pair<std::uint32_t, std::uint32_t>> ordered;
};

enum class WriteOrderAnswer : std::uint8_t { exists, impossible, undecided };

// Precedence: which events must come before which, closed under transitivity. What was added last
// can be taken back.
class Precedence {
 public:
  using Successors = std::vector<std::vector<std::uint32_t>>;  // The index is the event.

  // Starts anew from these pairs. Returns false if they form a cycle.
  bool reset(const Successors& successors);

  bool precedes(std::uint32_t first, std::uint32_t second) const {
    return (rows_[first * words_ + second / 64] >> (second % 64) & 1) != 0;
  }
  // REQUIRES: the events differ, and `second` does not precede `first`.
  void add(std::uint32_t first, std::uint32_t second);

  std::size_t mark() const { return trail_.size(); }
  // Takes back what was added since mark() returned this.
  void undo(std::size_t mark);

  // Returns the work so far, in operations on words.
  std::uint64_t steps() const { return steps_; }

 private:
  // Puts `second`, and all that it precedes, after `first` alone.
  void extend_row(std::uint32_t first, std::uint32_t second);

  std::uint32_t events_ = 0;
  std::size_t words_ = 0;            // In each row.
  std::vector<std::uint64_t> rows_;  // A row has a bit for each event that its own precedes.
  std::vector<std::pair<std::size_t, std::uint64_t>> trail_;  // Changed words, and their old bits.
  std::uint64_t steps_ = 0;
};

bool Precedence::reset(const Successors& successors) {
  events_ = static_cast<std::uint32_t>(successors.size());
  words_ = (events_ + 63) / 64;
  rows_.assign(events_ * words_, 0);
  std::vector<std::uint32_t> waits_for(events_);
  for (const auto& later : successors) {
    for (const std::uint32_t event : later) ++waits_for[event];
  }
  std::vector<std::uint32_t> sorted;
  for (std::uint32_t event = 0; event < events_; ++event) {
    if (waits_for[event] == 0) sorted.push_back(event);
  }
  for (std::size_t next = 0; next < sorted.size(); ++next) {
    for (const std::uint32_t event : successors[sorted[next]]) {
      if (--waits_for[event] == 0) sorted.push_back(event);
    }
  }
  if (sorted.size() < events_) return false;
  for (auto first = sorted.rbegin(); first != sorted.rend(); ++first) {
    for (const std::uint32_t second : successors[*first]) {
      if (!precedes(*first, second)) extend_row(*first, second);
    }
    trail_.clear();
  }
  return true;
}

void Precedence::add(std::uint32_t first, std::uint32_t second) {
  CHECK(first != second && !precedes(second, first));
  if (precedes(first, second)) return;
  steps_ += events_;
  for (std::uint32_t event = 0; event < events_; ++event) {
    const bool is_affected = event == first || precedes(event, first);
    if (is_affected && !precedes(event, second)) extend_row(event, second);
  }
}

void Precedence::extend_row(std::uint32_t first, std::uint32_t second) {
  steps_ += words_;
  for (std::size_t word = 0; word < words_; ++word) {
    const std::uint64_t own = word == second / 64 ? std::uint64_t{1} << (second % 64) : 0;
    const std::uint64_t added = rows_[second * words_ + word] | own;
    const std::size_t at = first * words_ + word;
    if ((added & ~rows_[at]) == 0) continue;
    trail_.emplace_back(at, rows_[at]);
    rows_[at] |= added;
  }
}

void Precedence::undo(std::size_t mark) {
  for (; trail_.size() > mark; trail_.pop_back()) rows_[trail_.back().first] = trail_.back().second;
}

class WriteOrderSearch {
 public:
  WriteOrderSearch(const WriteOrderProblem& problem, std::int64_t steps_max)
      : problem_(problem), steps_max_(steps_max) {}

  WriteOrderAnswer run() {
    Precedence::Successors known(std::size_t{problem_.transactions} *
                                 (problem_.has_snapshots ? 2 : 1));
    add_known_edges(known);
    for (const VersionsOfKey& key : problem_.keys) add_pairs(key.versions, known);
    if (!precedence_.reset(known)) return WriteOrderAnswer::impossible;
    open_ = pairs_.size();
    while (steps() < steps_max_) {
      if (!settle_forced_pairs()) {
        if (!backtrack()) return WriteOrderAnswer::impossible;
      } else if (open_ > 0) {
        guess();
      } else if (steps() < steps_max_) {
        return WriteOrderAnswer::exists;
      }
    }
    return WriteOrderAnswer::undecided;
  }

  std::int64_t steps() const { return steps_ + static_cast<std::int64_t>(precedence_.steps()); }

 private:
  // Two versions of a key whose order is not known.
  struct Pair {
    const InstalledVersion* first = nullptr;
    const InstalledVersion* second = nullptr;
    std::uint32_t conflicts = 0;
  };

  // The pair at index `open` was guessed to be in its own order.
  struct Guess {
    std::size_t open = 0;
    std::size_t mark = 0;
  };

  std::uint32_t start(std::uint32_t transaction) const {
    return problem_.has_snapshots ? 2 * transaction : transaction;
  }
  std::uint32_t commit(std::uint32_t transaction) const {
    return problem_.has_snapshots ? 2 * transaction + 1 : transaction;
  }

  // Calls `visit` with the edges that hold if `earlier` is before `later`.
  template <typename Visit>
  void for_each_edge(const InstalledVersion& earlier, const InstalledVersion& later,
                     const Visit& visit) {
    steps_ += 2 + std::ssize(earlier.readers);
    if (earlier.writer != kNil) visit(commit(earlier.writer), start(later.writer));
    for (const std::uint32_t reader : earlier.readers) {
      if (reader != later.writer) visit(start(reader), commit(later.writer));
    }
  }

  void add_known_edges(Precedence::Successors& known) {
    for (std::uint32_t each = 0; problem_.has_snapshots && each < problem_.transactions; ++each) {
      known[start(each)].push_back(commit(each));
    }
    for (const auto& [first, second] : problem_.ordered)
      known[commit(first)].push_back(start(second));
    steps_ += std::ssize(problem_.ordered);
    for (const VersionsOfKey& key : problem_.keys) {
      for (const InstalledVersion& version : std::span(key.versions).subspan(1)) {
        for (const std::uint32_t reader : version.readers) {
          known[commit(version.writer)].push_back(start(reader));
        }
      }
    }
  }

  void add_pairs(const std::vector<InstalledVersion>& versions, Precedence::Successors& known) {
    constexpr std::int64_t kStepsPerPair = 8;  // This bounds the memory, too.
    const auto add = [&](std::uint32_t from, std::uint32_t to) { known[from].push_back(to); };
    for (auto second = versions.begin() + 1; second != versions.end(); ++second) {
      if (steps() >= steps_max_) return;
      for_each_edge(versions.front(), *second, add);
      for (auto first = versions.begin() + 1; first != second; ++first) {
        steps_ += kStepsPerPair;
        if (first->rank < second->rank) {
          for_each_edge(*first, *second, add);
        } else if (second->rank < first->rank) {
          for_each_edge(*second, *first, add);
        } else if (problem_.has_snapshots || !first->readers.empty() || !second->readers.empty()) {
          // Without snapshots, two writes that no transaction read fit into any serial order.
          pairs_.push_back({.first = &*first, .second = &*second});
        }
      }
    }
  }

  // All the edges end in one transaction, so they close a cycle only if one of them does alone.
  bool is_possible(const InstalledVersion& earlier, const InstalledVersion& later) {
    bool closes_cycle = false;
    for_each_edge(earlier, later, [&](std::uint32_t from, std::uint32_t to) {
      closes_cycle = closes_cycle || precedence_.precedes(to, from);
    });
    return !closes_cycle;
  }

  void put_in_order(const InstalledVersion& earlier, const InstalledVersion& later) {
    for_each_edge(earlier, later,
                  [&](std::uint32_t from, std::uint32_t to) { precedence_.add(from, to); });
  }

  // Returns false if a pair fits in neither order.
  bool settle_forced_pairs() {
    for (std::size_t mark = kNone; mark != precedence_.mark();) {
      mark = precedence_.mark();
      for (std::size_t at = 0; at < open_ && steps() < steps_max_;) {
        Pair& pair = pairs_[at];
        const bool may_keep = is_possible(*pair.first, *pair.second);
        const bool may_swap = is_possible(*pair.second, *pair.first);
        if (!may_keep && !may_swap) {
          ++pair.conflicts;
          return false;
        }
        if (may_keep && may_swap) {
          ++at;
          continue;
        }
        put_in_order(may_keep ? *pair.first : *pair.second, may_keep ? *pair.second : *pair.first);
        std::swap(pair, pairs_[--open_]);
      }
    }
    return true;
  }

  // Pairs that were in conflicts go first. Otherwise the same contradiction would be found again
  // under every combination of unrelated guesses.
  void guess() {
    if (steps() >= steps_max_) return;  // The pairs may not all have been examined.
    const auto open = std::span(pairs_).first(open_);
    std::swap(*std::ranges::max_element(open, {}, &Pair::conflicts), open.back());
    guesses_.push_back({.open = --open_, .mark = precedence_.mark()});
    put_in_order(*pairs_[open_].first, *pairs_[open_].second);
  }

  // Reverses the last guess, which is then no guess any more. Returns false if there is none.
  bool backtrack() {
    if (guesses_.empty()) return false;
    open_ = guesses_.back().open;
    precedence_.undo(guesses_.back().mark);
    guesses_.pop_back();
    ++pairs_[open_].conflicts;
    put_in_order(*pairs_[open_].second, *pairs_[open_].first);
    return true;
  }

  const WriteOrderProblem& problem_;
  const std::int64_t steps_max_;
  std::int64_t steps_ = 0;
  Precedence precedence_;
  std::vector<Pair> pairs_;  // The first `open_` of them are not settled.
  std::size_t open_ = 0;
  std::vector<Guess> guesses_;
};

// Subtracts its work from `steps_left`, and gives up when none is left. A step takes a few
// nanoseconds.
WriteOrderAnswer search_write_order(const WriteOrderProblem& problem, std::int64_t& steps_left) {
  WriteOrderSearch search(problem, steps_left);
  const WriteOrderAnswer answer = search.run();
  steps_left -= search.steps();
  return answer;
}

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
