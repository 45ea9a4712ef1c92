// Tested by tests/core/coordinator/leader_search_test.cc.
#include "core/coordinator/leader_search.h"

namespace keelson::kv {

std::optional<NodeId> LeaderSearch::node_to_ask(GroupId group,
                                                const std::vector<NodeId>& nodes) const {
  const auto found = searches_.find(group);
  if (found != searches_.end() && found->second.leader) return found->second.leader;
  if (nodes.empty()) return std::nullopt;
  return nodes[(found == searches_.end() ? 0 : found->second.asked) % nodes.size()];
}

std::optional<LeaderHint> LeaderSearch::hint(GroupId group) const {
  const auto found = searches_.find(group);
  if (found == searches_.end() || !found->second.leader) return std::nullopt;
  return LeaderHint{*found->second.leader, found->second.term};
}

void LeaderSearch::on_leader(GroupId group, LeaderHint leader) {
  searches_[group] = {.leader = leader.leader, .term = leader.term};
}

void LeaderSearch::on_failure(GroupId group, const std::vector<NodeId>& nodes, NodeId asked,
                              std::optional<LeaderHint> its_hint) {
  const bool is_current = node_to_ask(group, nodes) == asked;
  Search& search = searches_[group];
  const bool had_its_turn = is_current && !search.leader;
  if (had_its_turn) ++search.asked;
  if (is_current) search.leader.reset();
  if (!its_hint) return;
  const bool is_newer = its_hint->term > search.term;
  if (is_newer || (had_its_turn && its_hint->term == search.term)) {
    search.leader = its_hint->leader;
    search.term = its_hint->term;
    search.has_news = is_newer;
  }
}

bool LeaderSearch::take_news(GroupId group) {
  Search& search = searches_[group];
  const bool has_news = search.has_news;
  search.has_news = false;
  return has_news;
}

}  // namespace keelson::kv
