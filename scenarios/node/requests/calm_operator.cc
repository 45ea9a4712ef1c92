// Tested by tests/scenarios/node/requests/requests_test.cc.
#include "scenarios/node/requests/calm_operator.h"

#include <fmt/format.h>

#include "core/recovery/recovery.h"

namespace keelson::scenarios::requests {

namespace {

constexpr GroupId kKeptGroup(0);
constexpr GroupId kLostGroup(1);

// A repair leaves such data as it is, so every later one reports it again.
bool is_about_kept_data(const recovery::Finding& finding) {
  return finding.what == "record_lost";
}

}  // namespace

bool CalmOperator::achieve(std::size_t number, const char* what, const NodeWork& work) {
  return achieve_in_node(context_, cluster_, number, what, work);
}

void CalmOperator::maintain() {
  chance_.begin_item();
  switch (chance_.choose_weighted({1, 3, 4, 2})) {
    case 1:
      return restart();
    case 2:
      return move_rows();
    case 3:
      return demand_clean_repair();
    default:
      return;
  }
}

void CalmOperator::restart() {
  const std::size_t number = 1 + chance_.choose(cluster_.size());
  // Without a compaction, the rows come back from the log.
  if (chance_.chance(500'000)) {
    achieve(number, "a healthy node did not cut its log",
            [](Node& node, Deadline) { return node.raft().compact_now().has_value(); });
  }
  cluster_.machine(number).kill();
  cluster_.start();
  for (std::size_t each = 1; each <= cluster_.size(); ++each) {
    achieve(each, "a group did not serve after a restart", [](Node& node, Deadline deadline) {
      kv::GroupClient& groups = node.coordinator().client();
      return groups.read(kKeptGroup, {.keys = {Bytes(kv::kOwnershipRow)}}, deadline) &&
             groups.read(kLostGroup, {.keys = {Bytes(kv::kOwnershipRow)}}, deadline);
    });
  }
  context_.report.reached("requests: a node restarted");
}

void CalmOperator::move_rows() {
  std::vector<Bytes> keys;
  kv::ShardMap map;
  // The last node has a replica of both groups.
  const bool is_read =
      achieve(cluster_.size(), "a healthy node did not read its rows", [&](Node& node, Deadline) {
        map = node.coordinator().shards();
        for (const GroupId group : {kKeptGroup, kLostGroup}) {
          const auto rows = node.state().scan(group, kv::first_user_key(""), {}, SIZE_MAX);
          if (!rows) return false;
          for (const kv::Row& row : *rows) keys.push_back(row.key);
        }
        return true;
      });
  if (!is_read || keys.empty()) return;
  const Bytes& key = keys[chance_.choose(keys.size())];
  const Bytes first = map.range_of(key).from;
  if (key != first) change_shards(kv::SplitShard{key});
  change_shards(kv::MoveShard{chance_.chance(500'000) ? first : key,
                              map.group_of(key) == kKeptGroup ? kLostGroup : kKeptGroup});
  context_.report.reached("requests: a shard was split at a stored row, and moved");
}

void CalmOperator::change_shards(const kv::ShardChange& change) {
  std::uint64_t before = 0;
  achieve(1, "a healthy cluster did not change its shards", [&](Node& node, Deadline deadline) {
    before = node.coordinator().shards().version();
    return node.coordinator().shard_directory().change(change, before, deadline).has_value();
  });
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    achieve(number, "a shard did not end its move", [before](Node& node, Deadline) {
      const kv::ShardMap& map = node.coordinator().shards();
      return map.version() > before && !map.move();
    });
  }
}

std::vector<recovery::Finding> CalmOperator::await_repair() {
  recovery::RepairReport report;
  const sim::TrueTime limit = context_.world.now() + std::chrono::seconds(20);
  while (report.state != recovery::RepairReport::State::done &&
         context_.run_for(std::chrono::milliseconds(100))) {
    if (context_.world.now() > limit) context_.fail("unfinished", "a repair did not end");
    achieve(1, "a healthy cluster did not tell of its repair", [&](Node& node, Deadline deadline) {
      const auto read = node.recovery().repairs().report(deadline);
      if (read) report = *read;
      return read.has_value();
    });
  }
  return report.findings;
}

void CalmOperator::demand_clean_repair() {
  achieve(1, "a healthy cluster did not begin a repair", [](Node& node, Deadline deadline) {
    return node.recovery().repairs().request(deadline).has_value();
  });
  auto unreported = kept_;
  for (const recovery::Finding& finding : await_repair()) {
    if (is_about_kept_data(finding) && unreported.erase({finding.kind, finding.name}) > 0) continue;
    context_.fail("requests", "a repair without cause",
                  fmt::format("the rows should agree, but a repair says of the {} {}: {} {}",
                              finding.kind, finding.name, finding.text, finding.item));
  }
  for (const auto& [kind, id] : unreported) {
    context_.fail("requests", "kept data is gone",
                  fmt::format("a repair kept the {} {}, but the next one lacks it", kind, id));
  }
  context_.run_for(std::chrono::seconds(1));  // A job that met the repair pauses for this long.
}

void CalmOperator::hand_over(GroupId group, std::size_t number) {
  achieve(0, "a healthy group did not change its leader", [&](Node& node, Deadline deadline) {
    if (cluster_.leader_of(group) == number) return true;
    return node.raft().transfer_leadership(group, NodeId(number), deadline).has_value();
  });
}

void CalmOperator::change_members(GroupId group, std::size_t leader,
                                  const raft::ConfigurationChange& change) {
  achieve(leader, "a healthy group did not change its members", [&](Node& node, Deadline deadline) {
    const raft::LogIndex index = node.raft().core(group).configuration().index;
    return node.raft().change_configuration(group, change, index, deadline).has_value();
  });
}

void CalmOperator::separate_groups() {
  hand_over(kKeptGroup, 1);
  change_members(kKeptGroup, 1, raft::Demote{NodeId(2)});
  change_members(kKeptGroup, 1, raft::Demote{NodeId(3)});
  hand_over(kLostGroup, 2);
  change_members(kLostGroup, 2, raft::Remove{NodeId(1)});
  change_members(kLostGroup, 2, raft::Demote{NodeId(3)});
}

void CalmOperator::stop_copy() {
  context_.run_for(std::chrono::milliseconds(500));  // Transactions end, and n3 catches up.
  cluster_.machine(3).kill();
}

void CalmOperator::lose_and_recover() {
  context_.run_for(std::chrono::milliseconds(500));
  cluster_.machine(2).kill();
  cluster_.machine(3).restart();
  achieve(1, "a group with a good copy was not recovered", [](Node& node, Deadline deadline) {
    return node.recovery().recover({kLostGroup}, {NodeId(2)}, deadline).has_value();
  });
  const std::vector<recovery::Finding> findings = await_repair();
  if (!findings.empty()) context_.report.reached("requests: a repair had findings");
  for (const recovery::Finding& finding : findings) {
    if (is_about_kept_data(finding)) kept_.emplace(finding.kind, finding.name);
  }
}

}  // namespace keelson::scenarios::requests
