// Tested by tests/scenarios/checker/transactions_test.cc.
#include "scenarios/base/checker/transactions/cycle_search.h"

#include <algorithm>
#include <array>
#include <deque>
#include <map>
#include <numeric>
#include <optional>

namespace keelson::checker {

namespace {

// A rule says which walks count. A walk goes from state to state: state 2n is node n, and
// state 2n + 1 is node n just after an rw edge, if the rule cares about that.
struct WalkRule {
  Order order = Order::none;
  bool allows_wr = true;
  bool allows_rw = true;
  bool separates_rw = false;  // No two rw edges in a row.

  // Returns the next state, or kNil if the walk may not take this edge.
  std::uint32_t follow(std::uint32_t state, const Edge& edge) const {
    if (edge.order > order || (edge.relation == Relation::wr && !allows_wr)) return kNil;
    const std::uint32_t after_rw = state % 2;
    if (edge.relation == Relation::link) return 2 * edge.to + after_rw;
    if (edge.relation != Relation::rw) return 2 * edge.to;
    if (!allows_rw || after_rw == 1) return kNil;
    return 2 * edge.to + (separates_rw ? 1 : 0);
  }
};

// The edges of a graph by their source.
class Adjacency {
 public:
  explicit Adjacency(const TransactionGraph& graph)
      : begins_(graph.nodes() + 1), edges_(graph.edges().size()) {
    for (const Edge& edge : graph.edges()) ++begins_[edge.from];
    std::partial_sum(begins_.begin(), begins_.end(), begins_.begin());
    for (const Edge& edge : graph.edges()) edges_[--begins_[edge.from]] = &edge;
  }

  std::uint32_t states() const { return 2 * static_cast<std::uint32_t>(begins_.size() - 1); }
  std::span<const Edge* const> leaving(std::uint32_t state) const {
    const std::uint32_t node = state / 2;
    return std::span(edges_).subspan(begins_[node], begins_[node + 1] - begins_[node]);
  }

 private:
  std::vector<std::uint32_t> begins_;
  std::vector<const Edge*> edges_;
};

// The strongly connected components of the states, by Tarjan's algorithm without recursion.
class Components {
 public:
  Components(const Adjacency& adjacency, const WalkRule& rule)
      : rule_(rule), component_(adjacency.states(), kNil) {
    std::vector<std::uint32_t> index(adjacency.states(), kNil);
    for (std::uint32_t state = 0; state < adjacency.states(); state += 2) {
      if (index[state] == kNil) explore(adjacency, state, index);
    }
  }

  bool are_connected(std::uint32_t a, std::uint32_t b) const {
    return b != kNil && component_[a] == component_[b];
  }
  bool is_on_cycle(const Edge& edge) const {
    return are_connected(2 * edge.from, rule_.follow(2 * edge.from, edge));
  }
  bool has_cycle() const { return has_cycle_; }
  const WalkRule& rule() const { return rule_; }

 private:
  struct Frame {
    std::uint32_t state = 0;
    std::uint32_t low = 0;  // The lowest index that the state reaches.
    std::uint32_t next_edge = 0;
  };

  // The index of a state is its position in `open`, which is all that the algorithm compares.
  void explore(const Adjacency& adjacency, std::uint32_t root, std::vector<std::uint32_t>& index) {
    const auto enter = [&](std::uint32_t state) {
      index[state] = static_cast<std::uint32_t>(open_.size());
      open_.push_back(state);
      path_.push_back({.state = state, .low = index[state]});
    };
    enter(root);
    while (!path_.empty()) {
      Frame& frame = path_.back();
      const auto edges = adjacency.leaving(frame.state);
      if (frame.next_edge < edges.size()) {
        const std::uint32_t next = rule_.follow(frame.state, *edges[frame.next_edge++]);
        if (next == kNil || component_[next] != kNil) continue;
        if (index[next] == kNil) {
          enter(next);
        } else {
          frame.low = std::min(frame.low, index[next]);
        }
        continue;
      }
      const Frame done = frame;
      path_.pop_back();
      if (done.low < index[done.state]) {
        path_.back().low = std::min(path_.back().low, done.low);
        has_cycle_ = true;
        continue;
      }
      for (; open_.size() > done.low; open_.pop_back()) component_[open_.back()] = done.state;
    }
  }

  const WalkRule rule_;
  std::vector<std::uint32_t> component_;  // The index is the state.
  bool has_cycle_ = false;
  std::vector<Frame> path_;
  std::vector<std::uint32_t> open_;  // Visited states that have no component yet.
};

// Looks for the smallest cycle that begins with one of some edges.
class SmallestCycle {
 public:
  // After its first edge, the cycle follows `rest`.
  SmallestCycle(const Adjacency& adjacency, const Components& components, const WalkRule& rest)
      : adjacency_(adjacency),
        components_(components),
        rest_(rest),
        reached_(adjacency.states()),
        steps_left_(2'000'000 + std::int64_t{4} * adjacency.states()) {}

  bool is_done() const { return steps_left_ <= 0 || best_.size() == 2; }
  const std::vector<Edge>& best() const { return best_; }

  // Links cost nothing, so this is a breadth-first search with a double-ended queue.
  void try_from(const Edge& first) {
    const std::uint32_t goal = 2 * first.from;
    reach(components_.rule().follow(goal, first), {.length = 1, .from = kNil, .edge = &first});
    while (!queue_.empty() && queue_.front() != goal) {
      const std::uint32_t state = queue_.front();
      queue_.pop_front();
      for (const Edge* edge : adjacency_.leaving(state)) {
        --steps_left_;
        const std::uint32_t next = rest_.follow(state, *edge);
        if (!components_.are_connected(goal, next)) continue;
        const std::uint32_t cost = edge->relation == Relation::link ? 0 : 1;
        reach(next, {.length = reached_[state].length + cost, .from = state, .edge = edge});
      }
    }
    if (!queue_.empty()) best_ = walk_to(goal);
    queue_.clear();
    for (const std::uint32_t state : touched_) reached_[state] = {};
    touched_.clear();
  }

 private:
  struct Reached {
    std::uint32_t length = kNil;
    std::uint32_t from = kNil;
    const Edge* edge = nullptr;
  };

  void reach(std::uint32_t state, const Reached& how) {
    if (how.length >= reached_[state].length) return;
    if (!best_.empty() && how.length >= best_.size()) return;
    reached_[state] = how;
    touched_.push_back(state);
    if (how.edge->relation == Relation::link) {
      queue_.push_front(state);
    } else {
      queue_.push_back(state);
    }
  }

  // Merges each run of links into the edge before it.
  std::vector<Edge> walk_to(std::uint32_t goal) const {
    std::vector<Edge> edges;
    const Edge* last_link = nullptr;
    for (std::uint32_t state = goal; state != kNil; state = reached_[state].from) {
      const Edge* const edge = reached_[state].edge;
      if (edge->relation == Relation::link) {
        if (last_link == nullptr) last_link = edge;
        continue;
      }
      edges.push_back(*edge);
      if (last_link == nullptr) continue;
      edges.back().to = last_link->to;
      edges.back().to_value = last_link->to_value;
      last_link = nullptr;
    }
    std::reverse(edges.begin(), edges.end());
    return edges;
  }

  const Adjacency& adjacency_;
  const Components& components_;
  const WalkRule rest_;
  std::vector<Reached> reached_;  // The index is the state.
  std::vector<std::uint32_t> touched_;
  std::deque<std::uint32_t> queue_;
  std::int64_t steps_left_;
  std::vector<Edge> best_;
};

// A walk that keeps rw edges apart may pass a transaction twice. If the walk is the shortest, it
// arrives first by rw and then by another edge, so the loop between has no two rw in a row either.
std::vector<Edge> first_loop(const std::vector<Edge>& walk) {
  std::map<std::uint32_t, std::ptrdiff_t> left_at;
  for (auto edge = walk.begin(); edge != walk.end(); ++edge) {
    // The start of the walk counts as an arrival only at its end.
    if (edge != walk.begin()) left_at.emplace(edge->from, edge - walk.begin());
    const auto again = left_at.find(edge->to);
    if (again != left_at.end()) return {walk.begin() + again->second, edge + 1};
  }
  return walk;
}

std::string cycle_name(const std::vector<Edge>& edges) {
  std::size_t rw = 0;
  bool has_wr = false;
  bool has_adjacent_rw = false;
  Order order = Order::none;
  Relation previous = edges.back().relation;
  for (const Edge& edge : edges) {
    rw += edge.relation == Relation::rw ? 1 : 0;
    has_wr = has_wr || edge.relation == Relation::wr;
    has_adjacent_rw =
        has_adjacent_rw || (edge.relation == Relation::rw && previous == Relation::rw);
    order = std::max(order, edge.order);
    previous = edge.relation;
  }
  const char* const kind = has_adjacent_rw ? "G2-item"
                           : rw > 1        ? "G-nonadjacent"
                           : rw == 1       ? "G-single"
                           : has_wr        ? "G1c"
                                           : "G0";
  constexpr std::array kSuffixes{"", "-process", "-realtime"};
  return std::string(kind) + kSuffixes[static_cast<std::size_t>(order)];
}

// The rule whose cycles are exactly those up to `kind`. G-single has none, and shares the next one.
WalkRule rule_for(CycleKind kind, Order order) {
  return {.order = order,
          .allows_wr = kind >= CycleKind::g1c,
          .allows_rw = kind >= CycleKind::g_single,
          .separates_rw = kind == CycleKind::g_single || kind == CycleKind::g_nonadjacent};
}

std::vector<Edge> smallest_of_kind(const TransactionGraph& graph, const Adjacency& adjacency,
                                   CycleKind kind, Order order) {
  const Components components(adjacency, rule_for(kind, order));
  if (!components.has_cycle()) return {};
  std::optional<Components> milder;
  if (kind == CycleKind::g2_item) milder.emplace(adjacency, rule_for(CycleKind::g_single, order));
  WalkRule rest = components.rule();
  if (kind == CycleKind::g_single) rest.allows_rw = false;
  const Relation first = kind == CycleKind::g0    ? Relation::ww
                         : kind == CycleKind::g1c ? Relation::wr
                                                  : Relation::rw;
  SmallestCycle search(adjacency, components, rest);
  for (const Edge& edge : graph.edges()) {
    if (edge.relation != first || !components.is_on_cycle(edge)) continue;
    // Through such an edge the search would only find the milder cycle again.
    if (milder && milder->is_on_cycle(edge)) continue;
    search.try_from(edge);
    if (search.is_done()) break;
  }
  return first_loop(search.best());
}

}  // namespace

std::vector<Cycle> find_cycles(const TransactionGraph& graph, CycleKind worst, Order order) {
  const Adjacency adjacency(graph);
  std::vector<Cycle> cycles;
  if (!Components(adjacency, rule_for(worst, order)).has_cycle()) return cycles;
  for (const Order used : {Order::none, Order::process, Order::real_time}) {
    if (used > order || !cycles.empty()) break;
    for (const CycleKind kind : {CycleKind::g0, CycleKind::g1c, CycleKind::g_single,
                                 CycleKind::g_nonadjacent, CycleKind::g2_item}) {
      if (kind > worst) break;
      std::vector<Edge> edges = smallest_of_kind(graph, adjacency, kind, used);
      if (edges.empty()) continue;
      std::string name = cycle_name(edges);
      const auto has_name = [&](const Cycle& known) { return known.name == name; };
      if (std::any_of(cycles.begin(), cycles.end(), has_name)) continue;
      cycles.push_back({.name = std::move(name), .edges = std::move(edges)});
    }
  }
  CHECK(!cycles.empty());
  return cycles;
}

bool has_cycle(const TransactionGraph& graph, CycleKind worst, Order order) {
  return Components(Adjacency(graph), rule_for(worst, order)).has_cycle();
}

std::vector<Edge> smallest_cycle(const TransactionGraph& graph, CycleKind kind, Order order) {
  return smallest_of_kind(graph, Adjacency(graph), kind, order);
}

}  // namespace keelson::checker
