// Tested by tests/core/node/readiness_test.cc and every storm.
#include "core/node/readiness.h"

#include <algorithm>

#include "core/base/protobuf_record.h"
#include "core/raft/epoch.h"

namespace keelson {

struct StandingRequest {
  Incarnation incarnation = {};
  std::vector<GroupId> groups = {};
  bool may_lack_groups = false;  // The node has started, and does not know yet how many there are.
};
struct StandingReply {
  std::vector<Standing> standings = {};  // Has those of the groups that the node leads.
  std::uint64_t groups = 0;              // The number of groups that it knows.
  bool is_whole = false;
};

constexpr auto wire_form(protobuf::Of<Standing>) {
  using protobuf::field;
  return std::tuple(field(1, &Standing::group), field(2, &Standing::term),
                    field(3, &Standing::commit_index), field(4, &Standing::configuration),
                    field(5, &Standing::is_member), field(6, &Standing::is_voter),
                    field(7, &Standing::lacks_vote));
}
constexpr auto wire_form(protobuf::Of<StandingRequest>) {
  using protobuf::field;
  return std::tuple(field(1, &StandingRequest::incarnation), field(2, &StandingRequest::groups),
                    field(3, &StandingRequest::may_lack_groups));
}
constexpr auto wire_form(protobuf::Of<StandingReply>) {
  using protobuf::field;
  return std::tuple(field(1, &StandingReply::standings), field(2, &StandingReply::groups),
                    field(3, &StandingReply::is_whole));
}

namespace {

constexpr GroupId kFirstGroup(0);

bool has_lost_vote(const raft::Member& member, Incarnation incarnation) {
  return member.regains_vote || (member.is_voter && member.incarnation != incarnation);
}

// A node keeps the state of a group until it is told of its removal, whatever its own log says. One
// that has lost its state or its disk has forgotten that it was told, and would seem to lag.
bool may_be_member(const raft::RaftNode& raft, GroupId id) {
  if (!raft.has_group(id)) return false;
  const raft::Raft& core = raft.core(id);
  return !core.is_removed() || (raft.last_applied(id).value > 0 && !core.needs_snapshot());
}

std::optional<NodeId> heard_leader(const raft::RaftNode& raft, GroupId id, Instant now) {
  if (!raft.has_group(id) || !raft.core(id).leader_is_alive(now)) return std::nullopt;
  return raft.core(id).leader();
}

// The first leader of an epoch serves only when a majority has its state.
bool awaits_first_majority(const raft::RaftNode& raft, GroupId id) {
  if (!raft.has_group(id) || raft.core(id).role() != raft::Role::leader) return false;
  const raft::Raft& core = raft.core(id);
  const raft::Epoch epoch = raft::epoch_of(core.current_term());
  return epoch != raft::Epoch() &&
         core.log().term_at(core.commit_index()) <= raft::first_term_of(epoch);
}

}  // namespace

Readiness::Readiness(Env& env, const NodeConfig& config, Incarnation incarnation,
                     raft::RaftNode& raft, kv::Coordinator& coordinator,
                     const raft::Transport& /*transport*/, kv::PeerCaller& peers)
    : env_(env),
      config_(config),
      incarnation_(incarnation),
      raft_(raft),
      coordinator_(coordinator),
      peers_(peers),
      patience_(3 * config.election_timeout),
      fibers_(env.scheduler) {
  track_groups(raft_.groups().size(), false);
}

void Readiness::start() {
  fibers_.spawn("readiness", [this] {
    const Duration interval = 5 * config_.heartbeat_interval;
    const Instant begun = env_.clock.now();
    for (;; ++round_) {
      track_groups(raft_.groups().size(), knows_all_groups_);
      if (!was_ready_) coordinator_.client().look_for_leaders(Deadline::in(env_.clock, interval));
      TaskGroup calls(env_.scheduler);
      for (const auto& question : questions()) {
        calls.spawn("ask a leader", [this, question] { ask(question.first, question.second); });
      }
      (void)calls.join(Deadline::never());
      was_ready_ = was_ready_ || is_machine_ready();
      // A node that starts asks often, so that it is ready soon.
      const Duration soon = std::max(interval / 200, (env_.clock.now() - begun) / 8);
      env_.scheduler.sleep_for(was_ready_ ? interval : std::min(soon, interval));
    }
  });
}

// --- the decision ---

bool Readiness::is_node_ready() const {
  const auto is_served = [this](const kv::Shard& shard) {
    return reachable_leader(shard.group) && !awaits_first_majority(raft_, shard.group);
  };
  const auto is_member = [this](GroupId id) { return !coordinator_.client().is_outside(id); };
  return coordinator_.is_ready() && is_whole() && std::ranges::any_of(raft_.groups(), is_member) &&
         std::ranges::any_of(coordinator_.shards().shards(), is_served);
}

// A sibling that the planner admits later has no votes yet.
bool Readiness::is_machine_ready() const {
  return is_node_ready() && std::ranges::all_of(siblings(), [this](NodeId sibling) {
           const auto told = is_sibling_whole_.find(sibling);
           return told == is_sibling_whole_.end() ? was_ready_ : told->second;
         });
}

bool Readiness::is_whole() const {
  return std::ranges::none_of(groups_, [this](const auto& entry) {
    const auto& [id, group] = entry;
    const Instant now = env_.clock.now();
    // The questions after a start may miss a leader whose connection comes and goes.
    const bool is_led =
        now < group.led_at + patience_ || (!group.is_confirmed && heard_leader(raft_, id, now));
    return is_led && lacks_something(id, group);
  });
}

bool Readiness::lacks_something(GroupId id, const Group& group) const {
  if (!group.is_confirmed && !has_caught_up(id, group)) return true;
  if (!raft_.has_group(id) || raft_.core(id).is_removed()) return false;
  const raft::Member* const self = raft_.core(id).configuration().find(config_.node_id);
  if (self == nullptr) return false;
  const bool lacks_state = raft_.core(id).needs_snapshot() || raft_.core(id).is_replaced();
  return has_lost_vote(*self, incarnation_) || (self->is_voter && lacks_state);
}

bool Readiness::has_caught_up(GroupId id, const Group& group) const {
  return group.due && raft_.has_group(id) && raft_.last_applied(id) >= *group.due;
}

std::optional<NodeId> Readiness::reachable_leader(GroupId id) const {
  return coordinator_.client().reachable_leader(id);
}

std::vector<NodeId> Readiness::siblings() const {
  std::vector<NodeId> admitted;
  for (std::size_t core = 0; core < config_.cores; ++core) {
    const NodeId id = node_on_core(config_.node_id, core);
    if (id == config_.node_id) continue;
    if (raft_.core(kFirstGroup).configuration().find(id) != nullptr) admitted.push_back(id);
  }
  return admitted;
}

// --- asking ---

// This node cannot have lost anything of a group that was created while it ran.
void Readiness::track_groups(std::uint64_t count, bool are_new) {
  while (groups_.size() < count) {
    groups_.emplace(GroupId(groups_.size()),
                    Group{.is_confirmed = are_new, .led_at = env_.clock.now()});
  }
}

std::map<NodeId, std::vector<GroupId>> Readiness::questions() {
  std::map<NodeId, std::vector<GroupId>> asked;
  for (const NodeId sibling : siblings()) asked.try_emplace(sibling);
  std::vector<NodeId> others = raft_.core(kFirstGroup).configuration().nodes();
  for (const auto& [id, address] : config_.peers) others.push_back(id);
  // A node that has left g0 knows those that joined later only from its other groups.
  for (const GroupId group : raft_.groups()) {
    for (const NodeId id : raft_.core(group).configuration().nodes()) {
      if (std::ranges::count(others, id) == 0) others.push_back(id);
    }
  }
  for (auto& [id, group] : groups_) {
    const bool is_member = !coordinator_.client().is_outside(id);
    // A node that awaits its first snapshot knows no members, but it hears the leader.
    const auto heard = heard_leader(raft_, id, env_.clock.now());
    const auto leader = heard && !is_member ? heard : reachable_leader(id);
    const bool is_followed = raft_.has_group(id) && raft_.core(id).leader() == leader;
    if (heard || (leader && (is_member || is_followed))) group.led_at = env_.clock.now();
    // The node adds the planner's groups only when it has g0's state, and hears no leader before.
    const Group& first = groups_.at(kFirstGroup);
    if (!raft_.has_group(id) && lacks_something(kFirstGroup, first))
      group.led_at = std::max(group.led_at, first.led_at);
    if (leader && (may_be_member(raft_, id) || !group.is_confirmed)) asked[*leader].push_back(id);
    // Nobody tells a node that was removed while it was away. One that cannot stand for election
    // does not even notice that its leader is gone. So the other nodes are asked in turn.
    if (may_be_member(raft_, id) && (!leader || !raft_.core(id).may_stand())) {
      const NodeId other = others[round_ % others.size()];
      if (other != leader) asked[other].push_back(id);
    }
  }
  return asked;
}

void Readiness::ask(NodeId node, const std::vector<GroupId>& groups) {
  const Bytes request =
      protobuf::encode_record(StandingRequest{incarnation_, groups, !knows_all_groups_});
  const Deadline deadline = Deadline::in(env_.clock, config_.election_timeout);
  const auto bytes = node == config_.node_id ? Result<Bytes>(serve(node, request))
                                             : peers_.call(node, request, deadline);
  if (!bytes) return;
  const auto reply = protobuf::decode_record<StandingReply>(*bytes, "standing");
  if (!reply) return;
  const bool is_starting = bytes->empty();
  if (share_machine(node, config_.node_id)) is_sibling_whole_[node] = reply->is_whole;
  for (const Standing& standing : reply->standings) {
    take(standing);
    if (standing.group != kFirstGroup || knows_all_groups_) continue;
    track_groups(reply->groups, false);
    knows_all_groups_ = true;
  }
  for (const GroupId id : groups) {
    const bool leads = std::ranges::count(reply->standings, id, &Standing::group) > 0;
    if (leads || reachable_leader(id) != node) continue;
    // Such a leader cannot tell, so this node goes by what it knows itself.
    if (is_starting) groups_.at(id) = {.is_confirmed = true, .led_at = env_.clock.now()};
    if (!is_starting) coordinator_.client().correct(id, node, ErrorCode::not_leader, deadline);
  }
}

void Readiness::take(const Standing& standing) {
  const GroupId id = standing.group;
  const auto found = groups_.find(id);
  if (found == groups_.end()) return;
  Group& group = found->second;
  const Instant now = env_.clock.now();
  group.led_at = now;
  if (standing.lacks_vote) {
    group = {.is_confirmed = false, .led_at = now};
    return;
  }
  // An operator has given up the epoch of that index, so no leader will reach it.
  if (group.due >= raft::first_index_of(raft::epoch_of(standing.term).next())) group.due.reset();
  // A replica that the planner is moving here is not counted on yet.
  const bool is_arriving = group.is_confirmed && !standing.is_voter && id != kFirstGroup;
  if (!standing.is_member || is_arriving) {
    group = {.is_confirmed = true, .led_at = now};
  } else if (!group.due || has_caught_up(id, group)) {
    group.is_confirmed = group.is_confirmed || group.due.has_value();
    group.due = standing.commit_index;
    group.due_since = now;
  } else if (now >= group.due_since + patience_) {
    group.is_confirmed = false;
  }
  if (standing.is_member || !may_be_member(raft_, id)) return;
  if (standing.term >= raft_.core(id).current_term()) {
    // The founders' configuration has the index 0 in any epoch, since a restored cluster goes on in
    // that of its backup. So the news is dated by the commit index, at which it is also true.
    raft_.note_removal(id, std::max(standing.commit_index, raft::LogIndex(1)));
  }
}

// --- answering ---

Bytes Readiness::serve(NodeId from, BytesView request) const {
  const auto asked = protobuf::decode_record<StandingRequest>(request, "standing");
  // A new leader of g0 may not have added a group yet that has long run on other nodes.
  const bool must_count = asked && asked->may_lack_groups && count_planned_groups_ &&
                          coordinator_.client().leads(kFirstGroup);
  const std::size_t planned = must_count ? count_planned_groups_() : 0;
  StandingReply reply{.groups = std::max(groups_.size(), planned),
                      .is_whole = share_machine(from, config_.node_id) && is_whole()};
  if (asked) {
    for (const GroupId id : asked->groups) {
      if (!coordinator_.client().leads(id)) continue;
      reply.standings.push_back(standing_of(from, asked->incarnation, id));
    }
  }
  return protobuf::encode_record(reply);
}

// A change of members counts against the node at once, and for it only when it is committed.
Standing Readiness::standing_of(NodeId node, Incarnation incarnation, GroupId id) const {
  const raft::Raft& core = raft_.core(id);
  Standing standing{.group = id,
                    .term = core.current_term(),
                    .commit_index = core.commit_index(),
                    .configuration = core.committed_configuration().index};
  for (const auto* const members : {&core.configuration(), &core.committed_configuration()}) {
    const raft::Member* const member = members->find(node);
    if (member == nullptr) continue;
    standing.is_member = true;
    standing.is_voter = standing.is_voter || members->is_voter(node);
    standing.lacks_vote = standing.lacks_vote || has_lost_vote(*member, incarnation);
  }
  return standing;
}

}  // namespace keelson
