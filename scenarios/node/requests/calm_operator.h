// CalmOperator: acts on a cluster of two groups while its only client waits. All functions run the
// world, and fail the run if the cluster does not follow.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "core/recovery/repairs.h"
#include "scenarios/node/workloads/operator_calls.h"

namespace keelson::scenarios::requests {

class CalmOperator {
 public:
  // The references outlive it.
  CalmOperator(RunContext& context, Cluster& cluster) : context_(context), cluster_(cluster) {}

  // --- what no client may notice ---

  // Draws a restart, a move or a repair.
  void maintain();
  // Splits a shard at a stored row, and gives one half to the other group.
  void move_rows();
  // Runs a repair. It must find what the repair after a loss has kept, and nothing else.
  void demand_clean_repair();

  // --- a loss, in three steps. REQUIRES: there are three nodes, and the client asks n1. ---

  // Only n1 votes in g0 afterwards, and only n2 in g1. The node n3 follows both.
  void separate_groups();
  // The copy that will survive ends here.
  void stop_copy();
  // Loses n2, recovers g1 from n3, and waits for the repair. All of g0 stays.
  void lose_and_recover();

 private:
  bool achieve(std::size_t number, const char* what, const NodeWork& work);
  void restart();
  void change_shards(const kv::ShardChange& change);
  void hand_over(GroupId group, std::size_t number);
  void change_members(GroupId group, std::size_t leader, const raft::ConfigurationChange& change);
  std::vector<recovery::Finding> await_repair();

  RunContext& context_;
  Cluster& cluster_;
  sim::ChoiceStream& chance_ = context_.choices.stream("requests/operator");
  // The kinds and ids of the tables and queues whose data is kept without a record.
  std::set<std::pair<std::string, std::string>> kept_;
};

}  // namespace keelson::scenarios::requests
