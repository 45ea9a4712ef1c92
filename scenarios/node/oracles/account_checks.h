// Compares what a node tells an operator with what the simulator has seen on the wire and on the
// disks. Each function returns what is wrong, or an empty text.
//
// An answer describes some moment between its request and its arrival. So it is held only against
// facts that were true all that time, or that stay true once they are.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/raft/types.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/oracles/raft_checks.h"

namespace keelson::scenarios {

// A node says this of its replica of one group, in the admin API or in its metrics.
struct ReplicaAccount {
  NodeId node;
  GroupId group;
  raft::Term term = {};
  std::optional<NodeId> leader = {};
  bool is_leader = false;
  raft::LogIndex commit_index = {};
  raft::LogIndex applied_index = {};
  raft::LogIndex last_log_index = {};
  raft::LogIndex snapshot_index = {};
  std::size_t voters = 0;
  std::size_t learners = 0;
  std::map<NodeId, raft::LogIndex> match_indexes = {};
  // The metrics lack the rest.
  std::optional<std::uint64_t> digest = {};
  std::optional<raft::LogIndex> configuration_index = {};
  std::map<NodeId, std::string> roles = {};
  bool is_hearsay = false;  // The members are those that the planner's last roll call has named.
};

// Reads an element of "groups" in the answer of GET cluster.
ReplicaAccount account_in_status(NodeId node, const JsonText& group);

// The series of one scrape, by their names with labels.
using Series = std::map<std::string, std::uint64_t, std::less<>>;
Series series_of(std::string_view metrics);
// Returns nothing if the node has no series of the group.
std::optional<ReplicaAccount> account_in_metrics(NodeId node, GroupId group, const Series& series);
// Both scrapes are of one process.
std::string find_counter_that_fell(const Series& earlier, const Series& later);

// `asked` describes the replica when the request was sent. The process is still the same.
std::string find_false_account(const ReplicaAccount& said, const RaftChecks::Replica& asked,
                               const RaftChecks& raft);

// The simulator knows this of the time in which an overview was made.
struct OverviewFacts {
  std::set<NodeId> down = {};      // These nodes did not run at any moment of it.
  std::set<NodeId> stopping = {};  // These were stopping all the time.
  std::set<NodeId> serving = {};   // These ran all the time, and were not told to stop.
  // These reasons held all the time, so the cluster was not well.
  std::set<std::string> troubles = {};
  // No other code of a reason can be true.
  std::set<std::string> possible_codes = {};
  // The asked node has led this group all the time, and the group had fewer than three voters.
  std::optional<GroupId> weak_group = {};
};

std::string find_false_overview(const JsonText& overview, const OverviewFacts& facts);

}  // namespace keelson::scenarios
