// Tested by tests/scenarios/node/oracles/serializability_test.cc.
#include "scenarios/node/oracles/dependency_graph.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "scenarios/checker/transactions/cycle_search.h"

namespace keelson::scenarios {

namespace {

bool contains(const std::vector<Dependency::Kind>& kinds, Dependency::Kind kind) {
  return std::find(kinds.begin(), kinds.end(), kind) != kinds.end();
}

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
  const bool may_repeat = contains(by, through);
  const checker::Relation first = may_repeat ? checker::Relation::wr : checker::Relation::rw;
  checker::TransactionGraph graph(static_cast<std::uint32_t>(nodes_));
  for (std::uint32_t index = 0; index < edges_.size(); ++index) {
    const Dependency& edge = edges_[index];
    if (edge.kind != through && !contains(by, edge.kind)) continue;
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

}  // namespace keelson::scenarios
