// LeaderSearch: finds the leaders of the groups that this node does not belong to. No leader tells
// it, so it asks one node after another. Each reply may bring a hint: a leader and its term.
//
// A hint is followed if its term is the highest so far. A hint of the same term is followed only if
// it comes from the node whose turn it was. So every second failure at least moves on to the next
// node, and no set of stale hints can keep the search from the leader.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "core/raft/types.h"

namespace keelson::kv {

struct LeaderHint {
  NodeId leader;
  raft::Term term;  // The term in which that node led.
};

class LeaderSearch {
 public:
  // Returns the hinted leader, or else the one of `nodes` whose turn it is.
  std::optional<NodeId> node_to_ask(GroupId group, const std::vector<NodeId>& nodes) const;
  std::optional<LeaderHint> hint(GroupId group) const;

  // A node has answered as the leader.
  void on_leader(GroupId group, LeaderHint leader);
  // The node `asked` has not answered, or does not lead. Concurrent requests that fail at the same
  // node count as one failure.
  void on_failure(GroupId group, const std::vector<NodeId>& nodes, NodeId asked,
                  std::optional<LeaderHint> its_hint = std::nullopt);

  // Returns true if a hint of a higher term has come since the last call. Follow it at once.
  bool take_news(GroupId group);

 private:
  struct Search {
    std::optional<NodeId> leader;
    raft::Term term;        // The highest term of a hint, or the term of the last real leader.
    std::size_t asked = 0;  // How many nodes have had their turn.
    bool has_news = false;
  };

  std::map<GroupId, Search> searches_;
};

}  // namespace keelson::kv
