// Tested by tests/scenarios/node/oracles/account_checks_test.cc.
#include "scenarios/node/oracles/account_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "admin/cluster/operator_request.h"
#include "core/base/number.h"
#include "scenarios/node/oracles/quorum_checks.h"

namespace keelson::scenarios {

namespace {

std::uint64_t number_at(const JsonText& json, const std::string& pointer) {
  return parse_number<std::uint64_t>(json.text(pointer)).value_or(0);
}

std::map<NodeId, std::string> roles_in(const raft::Configuration& members) {
  std::map<NodeId, std::string> roles;
  for (const auto& [id, member] : members.outgoing) roles[id] = "leaving";
  for (const auto& [id, member] : members.members)
    roles[id] = member.is_voter ? "voter" : "learner";
  return roles;
}

// The only voter leads before its disk has the term, and may tell that to nodes outside the group.
bool may_lead_unrecorded(NodeId node, const ReplicaAccount& said, const RaftChecks& raft) {
  const auto votes_alone = [node](const raft::Configuration& members) {
    return members.is_voter(node) && members.voters_count() == 1;
  };
  const RaftChecks::Replica named = raft.replica(node, said.group);
  return named.durable_term < said.term &&
         std::ranges::any_of(
             raft.configurations_since(said.group, raft.highest_applied(said.group)), votes_alone);
}

// A leader may answer a roll call before it has sent its first heartbeat, and never send one.
bool has_won_election(NodeId node, const ReplicaAccount& said, const RaftChecks& raft) {
  const std::set<NodeId> voters = raft.voters_for(node, said.group, said.term);
  return std::ranges::any_of(
      raft.configurations_since(said.group, raft.highest_applied(said.group)),
      [&voters](const raft::Configuration& members) {
        return scenarios::is_quorum(members, voters);
      });
}

std::string check_leader(const ReplicaAccount& said, const RaftChecks& raft) {
  if (said.is_leader && said.leader != said.node) return "it leads, but names another leader";
  const std::optional<NodeId> leader = raft.leader_of(said.group, said.term);
  // A leader knows of its election before anybody else can.
  if (!said.leader || said.leader == leader || (!leader && said.is_leader)) return {};
  if (!leader && may_lead_unrecorded(*said.leader, said, raft)) return {};
  if (!leader && has_won_election(*said.leader, said, raft)) return {};
  return fmt::format("it names {} as the leader of term {}, but {} has led that term",
                     to_string(*said.leader), said.term.value,
                     leader ? to_string(*leader) : "no node");
}

std::string check_indexes(const ReplicaAccount& said, const RaftChecks::Replica& asked,
                          const RaftChecks& raft) {
  const RaftChecks::Replica now = raft.replica(said.node, said.group);
  if (said.term < asked.durable_term) {
    return fmt::format("its term is {}, but its disk had {} before", said.term.value,
                       asked.durable_term.value);
  }
  if (said.commit_index > said.last_log_index || said.snapshot_index > said.last_log_index) {
    return fmt::format("its log goes from {} to {}, and its commit index is {}",
                       said.snapshot_index.value, said.last_log_index.value,
                       said.commit_index.value);
  }
  // A snapshot gets into the state before Raft hears of it, so either index may be the higher one.
  const raft::LogIndex committed = std::max(said.commit_index, said.applied_index);
  if (!raft.may_be_committed(said.group, committed)) {
    return fmt::format("it takes entry {} for committed, but no majority has stored that",
                       committed.value);
  }
  // The simulator hears of an applied entry only when its transaction ends.
  const bool has_same_state = asked.applied && now.states_dropped == asked.states_dropped;
  const raft::LogIndex applied = has_same_state ? *asked.applied : raft::LogIndex();
  if (said.applied_index < applied) {
    return fmt::format("its applied index is {}, but it had applied {} before",
                       said.applied_index.value, applied.value);
  }
  const auto digest = raft.digest_after(said.group, said.applied_index);
  if (!said.digest || !digest || said.digest == digest) return {};
  return fmt::format("its digest is not that of the states after index {}",
                     said.applied_index.value);
}

std::string check_followers(const ReplicaAccount& said, const RaftChecks& raft) {
  for (const auto& [peer, match] : said.match_indexes) {
    const RaftChecks::Replica its = raft.replica(peer, said.group);
    // A later leader may have cut that log since.
    if (peer == said.node || its.has_lost_disk || its.durable_term > said.term) continue;
    if (match <= its.durable_last) continue;
    return fmt::format("it says that {} has the log up to {}, but that disk has it only up to {}",
                       to_string(peer), match.value, its.durable_last.value);
  }
  return {};
}

std::string check_members(const ReplicaAccount& said, const RaftChecks::Replica& asked,
                          const RaftChecks& raft) {
  const RaftChecks::Replica own = raft.replica(said.node, said.group);
  // A snapshot gets into the state before Raft hears of its members.
  if (said.applied_index > said.commit_index) return {};
  if (said.voters == 0) return {};  // A node that joins does not know the founders.
  // A proposal that has reached neither a disk nor a peer is known to the node alone.
  if (own.durable_term != said.term || own.durable_last < said.last_log_index) return {};
  const auto fits = [&](const raft::Configuration& members) {
    if (said.configuration_index)
      return members.index == *said.configuration_index && roles_in(members) == said.roles;
    return members.voters_count() == said.voters &&
           members.members.size() == said.voters + said.learners;
  };
  // A log that has outlived its state may already have committed the entries of that snapshot.
  const raft::LogIndex applied = asked.applied.value_or(raft::LogIndex());
  const auto known = raft.configurations_since(said.group, std::min(applied, said.applied_index));
  if (std::ranges::any_of(known, fits)) return {};
  return fmt::format(
      "it has {} voters and {} learners, or their roles, as no configuration since "
      "'{}' has them",
      said.voters, said.learners, raft::describe(known.front()));
}

std::string check_node_in_overview(const JsonText& node, const OverviewFacts& facts) {
  const NodeId id = admin::parse_node_id(node.text("/id")).value_or(NodeId());
  const std::string draining = node.text("/draining");
  const auto is_seen = [](const auto& by) { return by.second.json() != "null"; };
  if (facts.down.contains(id) &&
      (!draining.empty() || std::ranges::any_of(node.members("/seen_by"), is_seen)))
    return to_string(id) + " has answered, but it did not run";
  if (draining == "true" && facts.serving.contains(id))
    return to_string(id) + " is draining, but it was not told to stop";
  if (draining == "false" && facts.stopping.contains(id))
    return to_string(id) + " is not draining, but it was told to stop";
  return {};
}

}  // namespace

ReplicaAccount account_in_status(NodeId node, const JsonText& group) {
  const auto index = [&](const char* pointer) { return raft::LogIndex(number_at(group, pointer)); };
  ReplicaAccount said{.node = node,
                      .group = admin::parse_group_id(group.text("/group_id")).value_or(GroupId()),
                      .term = raft::Term(number_at(group, "/term")),
                      .leader = admin::parse_node_id(group.text("/leader_id")),
                      .is_leader = group.text("/is_leader") == "true",
                      .commit_index = index("/commit_index"),
                      .applied_index = index("/applied_index"),
                      .last_log_index = index("/last_log_index"),
                      .snapshot_index = index("/snapshot_index"),
                      .configuration_index = index("/configuration_index")};
  const std::string digest = group.text("/state_digest");
  std::from_chars(digest.data(), digest.data() + digest.size(), said.digest.emplace(), 16);
  for (const std::string& member : group.elements("/members")) {
    const NodeId id = admin::parse_node_id(group.text(member + "/id")).value_or(NodeId());
    // A roll call names no data directories.
    if (id == node) said.is_hearsay = group.text(member + "/incarnation") == "0000000000000000";
    const std::string& role = said.roles[id] = group.text(member + "/role");
    said.voters += role == "voter" ? 1 : 0;
    said.learners += role == "learner" ? 1 : 0;
    said.match_indexes[id] = raft::LogIndex(number_at(group, member + "/match_index"));
  }
  return said;
}

Series series_of(std::string_view metrics) {
  Series series;
  while (!metrics.empty()) {
    const std::string_view line = metrics.substr(0, metrics.find('\n'));
    metrics.remove_prefix(std::min(metrics.size(), line.size() + 1));
    const std::size_t space = line.rfind(' ');
    if (line.starts_with('#') || space == std::string_view::npos) continue;
    if (const auto value = parse_number<std::uint64_t>(line.substr(space + 1)))
      series.emplace(line.substr(0, space), *value);
  }
  return series;
}

std::optional<ReplicaAccount> account_in_metrics(NodeId node, GroupId group, const Series& series) {
  const auto name_of = [&](std::string_view name) {
    return fmt::format("keelson_raft_{}{{group=\"{}\"}}", name, to_string(group));
  };
  if (!series.contains(name_of("term"))) return std::nullopt;
  const auto value = [&](std::string_view name) {
    const auto found = series.find(name_of(name));
    return found == series.end() ? 0 : found->second;
  };
  ReplicaAccount said{.node = node,
                      .group = group,
                      .term = raft::Term(value("term")),
                      .is_leader = value("is_leader") == 1,
                      .commit_index = raft::LogIndex(value("commit_index")),
                      .applied_index = raft::LogIndex(value("applied_index")),
                      .last_log_index = raft::LogIndex(value("last_log_index")),
                      .snapshot_index = raft::LogIndex(value("snapshot_index")),
                      .voters = value("voters"),
                      .learners = value("learners")};
  if (value("leader") != 0) said.leader = NodeId(value("leader"));
  const std::string lag =
      fmt::format(R"(keelson_raft_peer_lag_entries{{group="{}",peer=")", to_string(group));
  for (auto at = series.lower_bound(lag); at != series.end() && at->first.starts_with(lag); ++at) {
    const std::string rest = at->first.substr(lag.size());
    const auto peer = admin::parse_node_id(rest.substr(0, rest.rfind('"')));
    const raft::LogIndex match(said.last_log_index.value - at->second);
    // A lag counts only the entries of the present epoch.
    if (peer && epoch_of_index(match) == epoch_of_index(said.last_log_index))
      said.match_indexes[*peer] = match;
  }
  return said;
}

std::string find_counter_that_fell(const Series& earlier, const Series& later) {
  for (const auto& [name, value] : later) {
    const bool is_counter = std::string_view(name).substr(0, name.find('{')).ends_with("_total");
    // A sibling has a process of its own in the simulator.
    if (!is_counter || name.contains("core=")) continue;
    const auto before = earlier.find(name);
    if (before != earlier.end() && before->second > value)
      return fmt::format("the counter {} fell from {} to {}", name, before->second, value);
  }
  return {};
}

std::string find_false_account(const ReplicaAccount& said, const RaftChecks::Replica& asked,
                               const RaftChecks& raft) {
  // A sealed replica applies entries that were never committed.
  const bool is_sealed = raft.has_left_epoch(said.node, said.group, said.applied_index) ||
                         raft::epoch_of(said.term) != epoch_of_index(said.applied_index);
  // A node without a replica tells what it has heard of the group.
  const bool has_replica = said.applied_index.value > 0 && !said.is_hearsay &&
                           (!said.configuration_index || said.roles.contains(said.node));
  std::string wrong = check_leader(said, raft);
  if (is_sealed || !has_replica) return wrong;
  if (wrong.empty()) wrong = check_indexes(said, asked, raft);
  if (wrong.empty()) wrong = check_followers(said, raft);
  if (wrong.empty()) wrong = check_members(said, asked, raft);
  return wrong;
}

std::string find_false_overview(const JsonText& overview, const OverviewFacts& facts) {
  const std::vector<std::string> reasons = overview.elements("/reasons");
  const bool is_well = overview.text("/well") == "true";
  if (is_well != reasons.empty()) return "its verdict does not fit its reasons";
  if (is_well && !facts.troubles.empty()) return "all is well, but " + *facts.troubles.begin();
  const auto is_of_redundancy = [&](const std::string& reason) {
    return overview.text(reason + "/code") == "redundancy";
  };
  if (facts.weak_group && std::ranges::none_of(reasons, is_of_redundancy))
    return "it does not say that " + to_string(*facts.weak_group) + " has too few voters";
  for (const std::string& reason : reasons) {
    if (facts.possible_codes.contains(overview.text(reason + "/code"))) continue;
    return fmt::format("nothing explains its reason '{}': {}", overview.text(reason + "/code"),
                       overview.text(reason + "/text"));
  }
  for (const std::string& node : overview.elements("/nodes")) {
    std::string wrong = check_node_in_overview(JsonText(overview.json(node)), facts);
    if (!wrong.empty()) return wrong;
  }
  return {};
}

}  // namespace keelson::scenarios
