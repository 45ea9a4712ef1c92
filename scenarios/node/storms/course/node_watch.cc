// Tested by every storm, and by the planted bugs whose ids begin with O.
#include "scenarios/node/storms/course/node_watch.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/node/readiness.h"
#include "scenarios/node/oracles/member_checks.h"
#include "scenarios/node/storms/course/cluster_oracles.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

// A node with much room looks at its disk once a second.
constexpr Duration kUntilRoomIsKnown = milliseconds(2000);

bool has_quorum_among(const raft::Configuration& members,
                      const std::function<bool(NodeId)>& counts) {
  std::set<NodeId> nodes;
  for (const NodeId id : members.nodes()) {
    if (counts(id)) nodes.insert(id);
  }
  return scenarios::is_quorum(members, nodes);
}

}  // namespace

NodeWatch::NodeWatch(RunContext& context, Cluster& cluster, const ClusterOracles& oracles)
    : context_(context), cluster_(cluster), oracles_(oracles), nodes_(cluster.size()) {}

void NodeWatch::on_starting(std::size_t number, const NodeConfig& config) {
  Watched& watched = nodes_[number - 1];
  watched.stalled = context_.world.now();
  // A group without a leader does not count, and a node that starts first waits for one.
  watched.young_until = watched.stalled + 2 * config.election_timeout;
  // The clock may thaw before the next look, which would then not know of it.
  if (cluster_.machine(number).clock().is_frozen()) watched.young_until = watched.stalled;
  watched.reserve_bytes = config.disk_reserve_bytes;
  // A follower is silent after two heartbeats, and a connection ends after two election timeouts.
  // A leader needs as long to give up. The rest allows for slow clocks and for rare looks.
  watched.until_silent = 6 * config.heartbeat_interval + milliseconds(300);
  watched.until_disconnected = 6 * config.election_timeout + milliseconds(500);
  watched.owed = reigns_;
  watched.leading.clear();
}

void NodeWatch::look() {
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    if (Node* const node = cluster_.node(number)) follow_lag(number, *node);
  }
  follow_reigns();
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    follow_machine(number);
    Node* const node = cluster_.node(number);
    if (node == nullptr || !oracles_.follows_logs()) continue;
    context_.report.count("beliefs of nodes compared");
    check_readiness(number, *node);
    check_disk(number, *node);
    check_peers(number, *node);
    check_leaders(number, *node);
    check_shard_map(number, *node);
    check_proposals(number, *node);
  }
  looked_ = context_.world.now();
}

// --- the truth ---

void NodeWatch::follow_reigns() {
  std::map<GroupId, Reign> reigns;
  std::set<GroupId> contested;
  for (std::size_t number = 1; number <= cluster_.size(); ++number) {
    Node* const node = cluster_.node(number);
    if (node == nullptr) continue;
    for (const GroupId group : node->raft().groups()) {
      const raft::Raft& core = node->raft().core(group);
      if (core.role() != raft::Role::leader) continue;
      Reign reign{number, core.current_term(), context_.world.now(),
                  std::min(core.commit_index(), oracles_.raft().highest_applied(group))};
      const auto last = reigns_.find(group);
      // A cluster that was founded anew has the same terms again.
      reign.life = cluster_.machine(number).incarnation();
      if (last != reigns_.end() && last->second.term == reign.term &&
          last->second.life == reign.life)
        reign.since = last->second.since;
      if (!reigns.emplace(group, reign).second) contested.insert(group);
    }
  }
  for (const GroupId group : contested) reigns.erase(group);
  reigns_ = std::move(reigns);
}

void NodeWatch::follow_machine(std::size_t number) {
  const sim::TrueTime now = context_.world.now();
  sim::Machine& machine = cluster_.machine(number);
  Watched& watched = nodes_[number - 1];
  Node* const node = cluster_.node(number);
  const bool is_disturbed =
      disturbances_ != nullptr && disturbances_->touched(machine.name(), looked_, now);
  if (node == nullptr || is_disturbed || machine.is_paused() || machine.clock().is_frozen() ||
      machine.slowness() > Duration())
    watched.stalled = now;
  // A clock that thaws may make up for the time before the start, too.
  if (machine.clock().is_frozen()) watched.young_until = std::min(watched.young_until, now);
  // A start that is held up for that long has waited for the leaders in vain.
  if (node == nullptr && now >= watched.young_until) watched.owed.clear();
  if (machine.disk().free_bytes() <= 10 * watched.reserve_bytes) watched.short_of_room = now;
}

// The reigns are those of the last look, because a follower always applies a little later.
void NodeWatch::follow_lag(std::size_t number, Node& node) {
  const sim::TrueTime now = context_.world.now();
  const auto is_current = [&](GroupId group) {
    const auto reign = reigns_.find(group);
    if (node.coordinator().client().is_outside(group)) return group != GroupId(0);
    return reign != reigns_.end() && node.raft().last_applied(group) >= reign->second.committed;
  };
  std::optional<sim::TrueTime>& current = nodes_[number - 1].current;
  longest_lag_ = std::max(longest_lag_, now - current.value_or(now));
  if (!current || std::ranges::all_of(node.raft().groups(), is_current)) current = now;
}

bool NodeWatch::has_lacked_room(std::size_t number, sim::TrueTime since) const {
  const std::optional<sim::TrueTime> last = nodes_[number - 1].short_of_room;
  return last && *last >= since;
}

// The result is empty unless the node itself has been running for that long.
std::set<NodeId> NodeWatch::unheard_at(std::size_t number, Duration span) const {
  const sim::TrueTime now = context_.world.now();
  std::set<NodeId> unheard;
  if (!oracles_.follows_logs() || now - nodes_[number - 1].stalled < span) return unheard;
  for (std::size_t other = 1; other <= cluster_.size(); ++other) {
    if (other != number && now - oracles_.last_heard(number - 1, other - 1) >= span)
      unheard.insert(cluster_.id_of(other));
  }
  return unheard;
}

std::set<NodeId> NodeWatch::silent_at(std::size_t number) const {
  return unheard_at(number, nodes_[number - 1].until_silent);
}

// --- the beliefs ---

void NodeWatch::fail(std::size_t number, std::string_view kind, const std::string& what) {
  context_.fail("self report", kind, to_string(cluster_.id_of(number)) + " " + what);
}

void NodeWatch::check_readiness(std::size_t number, Node& node) {
  const std::string lack = find_lack(number, node);
  if (lack.empty()) return;
  context_.report.reached("self report: a node had a reason not to be ready");
  if (node.readiness().is_machine_ready()) fail(number, "ready", "is ready, although " + lack);
}

// A sibling or the node itself may still lead a group whose only voter it is.
bool NodeWatch::is_cut_off(std::size_t number, Node& node) const {
  const NodeId id = cluster_.id_of(number);
  const std::set<NodeId> unheard = unheard_at(number, nodes_[number - 1].until_disconnected);
  if (cluster_.size() > cluster_.first_nodes() || unheard.size() + 1 < cluster_.size())
    return false;
  const auto is_only_voter = [&](GroupId group) {
    return has_quorum_among(node.raft().core(group).configuration(),
                            [id](NodeId other) { return other == id; });
  };
  return !unheard.empty() && std::ranges::none_of(node.raft().groups(), is_only_voter);
}

// Returns why the node must not be ready, or an empty text.
std::string NodeWatch::find_lack(std::size_t number, Node& node) {
  if (cluster_.is_stopping(number)) return "it was told to stop";
  const NodeId id = cluster_.id_of(number);
  if (is_cut_off(number, node)) return "it has long heard no other machine";
  Watched& watched = nodes_[number - 1];
  const sim::TrueTime now = context_.world.now();
  const bool is_young = now < watched.young_until;
  std::erase_if(watched.owed, [&](const auto& each) {
    const auto reign = reigns_.find(each.first);
    if (reign == reigns_.end() || reign->second.since != each.second.since) return true;
    const Duration silence = now - oracles_.last_heard(number - 1, reign->second.leader - 1);
    return !is_young &&
           (silence > node.config().election_timeout / 2 || watched.stalled == now ||
            !node.raft().has_group(each.first) || !node.raft().core(each.first).leader());
  });
  for (const auto& [group, reign] : watched.owed) {
    const raft::Configuration members = oracles_.members_of(group);
    if (!seats_of(members).contains(id) || !node.raft().has_group(group)) continue;
    // A leader tells the node of its removal once that is committed, and may apply it much later.
    const auto lacks_seat = [id](const raft::Configuration& later) {
      return !seats_of(later).contains(id);
    };
    const RaftChecks& logs = oracles_.raft();
    if (std::ranges::any_of(logs.configurations_since(group, logs.highest_applied(group)),
                            lacks_seat))
      continue;
    if (node.raft().last_applied(group) < reign.committed && members.index <= reign.committed)
      return fmt::format("it lacks entries that {} had before its start", to_string(group));
    if (!members.is_voter(id)) return "it has not got its vote back in " + to_string(group);
  }
  return {};
}

// A disk can be full between two looks, so a belief is wrong only if it has been so for long.
void NodeWatch::check_disk(std::size_t number, Node& node) {
  Watched& watched = nodes_[number - 1];
  const sim::TrueTime now = context_.world.now();
  const sim::SimDisk& disk = cluster_.machine(number).disk();
  const bool says_full = node.raft().disk_is_full();
  const bool is_wrong =
      says_full ? watched.short_of_room != now : disk.free_bytes() < watched.reserve_bytes / 4;
  // An operation that a slow disk has begun keeps its latency after the healing.
  const sim::DiskConditions& conditions = disk.conditions();
  const Duration tail = conditions.tail_per_million > 0 ? conditions.tail_most : Duration();
  if (!is_wrong || disk.is_slow())
    watched.may_be_right_about_room = std::max(watched.may_be_right_about_room, now + tail);
  if (now - std::max(watched.stalled, watched.may_be_right_about_room) < kUntilRoomIsKnown) return;
  fail(number, "room",
       says_full ? "says that its disk is full, although it has long had room"
                 : "takes writes, although its disk has long been full");
}

// A drain, and the move of a lost value, ask who else is there.
void NodeWatch::check_peers(std::size_t number, Node& node) {
  const raft::RaftNode& raft = node.raft();
  const NodeId id = cluster_.id_of(number);
  const std::set<NodeId> unheard = unheard_at(number, nodes_[number - 1].until_disconnected);
  const auto is_other = [&](NodeId other) { return other != id && !unheard.contains(other); };
  for (const GroupId group : raft.groups()) {
    const raft::Configuration& members = raft.core(group).configuration();
    for (const NodeId peer : members.nodes()) {
      if (peer == id || !unheard.contains(peer) || !raft.reaches_all_members(group)) continue;
      fail(number, "connected",
           fmt::format("believes that it reaches all of {}, but {} is gone", to_string(group),
                       to_string(peer)));
    }
    if (members.is_voter(id) && members.voters_count() > 1 &&
        !has_quorum_among(members, is_other) && !raft.group_that_needs_this_node()) {
      fail(number, "needed",
           fmt::format("would accept a drain, although {} has no majority without it",
                       to_string(group)));
    }
  }
}

// Jobs run at a group's leader. A queue's receivers wait for writes while the node has a leader.
void NodeWatch::check_leaders(std::size_t number, Node& node) {
  const NodeId id = cluster_.id_of(number);
  const std::set<NodeId> unheard = unheard_at(number, nodes_[number - 1].until_disconnected);
  if (unheard.empty()) return;
  const auto is_heard = [&](NodeId other) { return !unheard.contains(other); };
  kv::Coordinator& coordinator = node.coordinator();
  for (const kv::Shard& shard : coordinator.shards().shards()) {
    if (!node.raft().has_group(shard.group)) continue;
    const raft::Raft& core = node.raft().core(shard.group);
    if (coordinator.client().leads(shard.group) &&
        !has_quorum_among(core.configuration(), is_heard)) {
      fail(number, "leads",
           fmt::format("runs the jobs of {}, although it has long heard no majority",
                       to_string(shard.group)));
    }
    if (core.leader() && (*core.leader() == id || is_heard(*core.leader()))) continue;
    context_.report.reached("self report: a node had long heard no leader");
    if (!coordinator.hears_of(shard.from)) continue;
    fail(number, "hears",
         fmt::format("believes that it hears of the writes of {}, but it has long heard no leader",
                     to_string(shard.group)));
  }
}

// Jobs find their keys, and the moves that they must go on with, by this map.
void NodeWatch::check_shard_map(std::size_t number, Node& node) {
  const std::vector<kv::ShardMap>& maps = oracles_.shard_maps();
  const kv::ShardMap& own = node.coordinator().shards();
  if (maps.empty() || own.version() == 0) return;
  if (own.version() < maps.size() && own.shards() == maps[own.version()].shards() &&
      own.move() == maps[own.version()].move())
    return;
  fail(number, "shard map",
       fmt::format("goes by a version {} of the shard map that the log never had", own.version()));
}

// A configuration that is new in the same term was proposed since the last look.
void NodeWatch::check_proposals(std::size_t number, Node& node) {
  std::map<GroupId, Leading>& leading = nodes_[number - 1].leading;
  for (const GroupId group : node.raft().groups()) {
    const raft::Raft& core = node.raft().core(group);
    if (core.role() != raft::Role::leader) {
      leading.erase(group);
      continue;
    }
    Leading& last = leading[group];
    if (last.term == core.current_term() && last.members.index == core.configuration().index)
      continue;
    if (last.term == core.current_term()) {
      const std::string wrong =
          find_needed_absentee(last.members, core.configuration(), silent_at(number));
      if (!wrong.empty()) {
        context_.fail("members", "a change needs an absent voter",
                      fmt::format("{} changed {} without hearing all: {}",
                                  to_string(cluster_.id_of(number)), to_string(group), wrong));
      }
    }
    last = {core.current_term(), core.configuration()};
  }
}

}  // namespace keelson::scenarios
