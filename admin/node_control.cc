// Tested by tests/core/node/operator_test.cc and tests/core/node/backup_test.cc.
#include "admin/node_control.h"

#include <fmt/format.h>

#include <algorithm>

#include "admin/backup/backup_source.h"
#include "admin/backup/partial_backup.h"
#include "core/base/version.h"
#include "core/date/dates.h"
#include "core/node/key_requirement.h"
#include "core/node/secret_watch.h"
#include "core/placement/placement.h"
#include "core/recovery/recovery.h"
#include "core/repair/state_replacement.h"
#include "core/repair/value_repair.h"
#include "core/runtime/address.h"
#include "core/transport/certificate_end.h"

namespace keelson::admin {

namespace {

// Between attempts to choose the time of a backup.
constexpr Duration kPause = std::chrono::milliseconds(5);

}  // namespace

ClusterStatus NodeControl::status() const {
  ClusterStatus status{.node_id = node_.config().node_id,
                       .cluster_id = node_.config().cluster_id,
                       .version = KEELSON_VERSION,
                       .groups = {},
                       .cluster = node_.cluster()};
  for (const GroupId group : node_.raft().groups()) status.groups.push_back(describe(group));
  return status;
}

ShardsStatus NodeControl::shards() const {
  ShardsStatus status{.map = node_.coordinator().shards(), .phase = ""};
  const std::optional<kv::ShardMove>& move = status.map.move();
  if (!move) return status;
  const kv::GroupMemory& source = node_.state().memory(move->source);
  const bool is_fenced = source.ownership.find(move->number, kv::Ownership::State::fenced) &&
                         source.locks.holder_in(move->range) == nullptr;
  status.phase = move->is_switched ? "dropping" : is_fenced ? "copying" : "fencing";
  return status;
}

NodeStatus NodeControl::node_status() const {
  NodeStatus status{.disk_free = std::nullopt,
                    .is_disk_full = node_.raft().disk_is_full(),
                    .is_draining = node_.coordinator().is_draining()};
  if (const auto free = env_.disk.free_bytes()) {
    status.disk_free = *free;
    status.is_disk_low = *free <= 10 * node_.config().disk_reserve_bytes;
  }
  if (disk_size_) status.disk_size = disk_size_();
  status.foreign_peers = node_.foreign_peers();
  status.peers_of_other_releases = node_.peers_of_other_releases();
  status.known_peers = node_.recovery().epochs().connected_peers();
  for (const auto& [id, address] : node_.config().peers) {
    if (id != node_.config().node_id && std::ranges::count(status.known_peers, id) == 0) {
      status.known_peers.push_back(id);
    }
  }
  status.listeners = listeners();
  status.key_problem = node_.key_requirement().problem();
  status.secret_problems = node_.secret_watch().problems();
  status.planner_stalls = node_.placement().stalls();
  if (node_.coordinator().is_leader()) status.date_problem = date::describe_hold(node_.clock());
  status.job_stalls = node_.job_stalls();
  status.damaged_values = node_.value_repair().unrepaired();
  status.state_damage = node_.state_replacement().problem();
  status.disk_problems = node_.disk_problems();
  status.rolled_back_ms = node_.rollback().noticed_ms();
  status.groups_before_rollback = node_.groups_before_rollback();
  status.obstacle_to_resuming = node_.obstacle_to_resuming();
  status.resumed_from_ms = node_.resumed_from_ms();
  status.parted_peers = node_.parted_peers();
  status.successors = node_.successors();
  status.kept_groups = node_.kept_groups();
  status.withheld_addresses = node_.withheld_addresses();
  const std::pair<const char*, const std::string&> kShown[] = {
      {"admin", node_.admin_keys().tls.certificate},
      {"clients", node_.certificate()},
      {"peers", node_.peer_certificate()}};
  for (const auto& [shown_to, certificate] : kShown) {
    if (const auto end_ms = raft::certificate_end_ms(certificate)) {
      status.certificate_ends[shown_to] = *end_ms;
    }
  }
  return status;
}

GroupStatus NodeControl::describe(GroupId group) const {
  const raft::Raft& core = node_.raft().core(group);
  const raft::Configuration& configuration = core.configuration();
  const kv::StateStore::Digested applied = node_.state().digested(group);
  GroupStatus status{.group_id = group,
                     .leader_id = core.leader(),
                     .term = core.current_term(),
                     .commit_index = core.commit_index(),
                     .applied_index = applied.index,
                     .last_log_index = core.last_log_index(),
                     .snapshot_index = core.log_start().index,
                     .state_digest = applied.digest,
                     .configuration_index = configuration.index,
                     .is_joint = configuration.is_joint(),
                     .members = {},
                     .is_leader = core.role() == raft::Role::leader,
                     .is_transferring = core.is_transferring(),
                     .move_obstacle = node_.coordinator().shard_mover().obstacle(group)};
  status.snapshot_bytes = node_.recovery().arrivals().received_bytes(group);
  const auto match_indexes = core.match_indexes();
  for (const NodeId id : configuration.nodes()) {
    const raft::Member* const member = configuration.find(id);
    const auto known = match_indexes.find(id);
    const bool stays = configuration.members.contains(id);
    status.members.push_back(
        {.id = id,
         .role = !stays ? "leaving" : member->is_voter ? "voter" : "learner",
         .match_index = known == match_indexes.end() ? raft::LogIndex() : known->second,
         .address = address_of(id, *member),
         .incarnation = member->incarnation});
  }
  const bool is_member = !core.is_removed() && configuration.find(node_.config().node_id);
  if (!is_member && !status.is_leader) describe_from_outside(status);
  return status;
}

// This node's own record of a group ends when it leaves the group. Roll calls bring newer facts.
void NodeControl::describe_from_outside(GroupStatus& status) const {
  const placement::GroupReport* const heard = node_.placement().agent().heard_of(status.group_id);
  status.is_elsewhere = node_.raft().core(status.group_id).is_removed();
  if (heard == nullptr || heard->voters.empty()) return;
  status.leader_id.reset();
  if (heard->leader != placement::kNoNode) status.leader_id = heard->leader;
  status.term = heard->term;
  status.configuration_index = heard->configuration;
  status.is_joint = false;
  std::map<NodeId, const char*> roles;
  for (const NodeId id : heard->voters) roles[id] = "voter";
  for (const NodeId id : heard->learners) roles[id] = "learner";
  status.is_elsewhere = !roles.contains(node_.config().node_id);
  status.members.clear();
  for (const auto& [id, role] : roles) {
    status.members.push_back({id, role, {}, address_of(id, {}), {}});
  }
}

// A listener on all addresses of the machine is reached where peers reach the node.
std::map<std::string, std::string> NodeControl::listeners() const {
  const NodeConfig& config = node_.config();
  const auto peer = config.peers.find(config.node_id);
  const auto known = split_address(peer == config.peers.end() ? "" : peer->second);
  const std::pair<const char*, const Address&> kAll[] = {{"admin", config.admin_listen},
                                                         {"s3", config.s3_listen},
                                                         {"dynamodb", config.dynamodb_listen},
                                                         {"sqs", config.sqs_listen},
                                                         {"shared", config.shared_listen}};
  std::map<std::string, std::string> urls;
  for (const auto& [name, address] : kAll) {
    const auto own = split_address(address);
    if (!own || own->port == 0) continue;  // A port that the system chose is for tests alone.
    const bool is_everywhere = own->host.empty() || own->host == "0.0.0.0" || own->host == "[::]";
    // A peer may ask before all listeners are open.
    const bool is_secured = name == std::string_view("admin") ? !node_.admin_keys().tls.empty()
                                                              : !node_.certificate().empty();
    urls[name] = fmt::format("{}://{}:{}", is_secured ? "https" : "http",
                             is_everywhere && known ? known->host : own->host, own->port);
  }
  return urls;
}

// The planner adds members without an address, as the default group has it. A founder's address
// is in no configuration: nodes are started with it.
std::string NodeControl::address_of(NodeId id, const raft::Member& member) const {
  if (!member.address.empty()) return member.address;
  const raft::Member* const joined = node_.raft().core(GroupId(0)).configuration().find(id);
  if (joined != nullptr && !joined->address.empty()) return joined->address;
  const auto configured = node_.config().peers.find(id);
  return configured == node_.config().peers.end() ? "" : configured->second;
}

Result<void> NodeControl::check_address_is_free(GroupId group,
                                                const raft::AddLearner& learner) const {
  if (learner.address.empty()) return {};
  for (const MemberStatus& member : describe(group).members) {
    if (share_machine(member.id, learner.id) || member.address != learner.address) continue;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("address: {0} is that of {1}. If {1} is gone, start the new machine "
                             "as {1} with an empty data directory, or remove {1} first",
                             learner.address, to_string(member.id))};
  }
  return {};
}

Result<raft::LogIndex> NodeControl::change_configuration(GroupId group,
                                                         const raft::ConfigurationChange& change,
                                                         raft::LogIndex expected_index,
                                                         Deadline deadline) {
  if (const auto* learner = std::get_if<raft::AddLearner>(&change)) {
    TRY(check_address_is_free(group, *learner));
  }
  return node_.raft().change_configuration(group, change, expected_index, deadline);
}

// As a reader of all keys would take a snapshot of them: see core/coordinator/transaction.h.
Result<kv::Timestamp> NodeControl::choose_backup_time(Deadline deadline) {
  kv::Coordinator& coordinator = node_.coordinator();
  while (true) {
    kv::Timestamp at;
    for (const GroupId group : node_.raft().groups()) {
      TRY(const kv::ReadReply reply,
          coordinator.client().read(group, {.at = kv::Timestamp()}, deadline));
      at = std::max(at, reply.at);
    }
    const auto settled = settle_until(at, deadline);
    if (settled) return at;
    // The versions are gone, or the map has changed meanwhile.
    if (settled.error().code != ErrorCode::conflict || env_.clock.now() >= deadline.at) {
      return settled.error();
    }
    SOMETIMES(env_.marks, "admin: a backup chose another time");
    env_.scheduler.sleep_for(kPause);
  }
}

// Reading a range waits for each write that may be in it by then. It asks for no value, since
// the first one may be lost.
Result<void> NodeControl::settle_until(kv::Timestamp at, Deadline deadline) {
  kv::Coordinator& coordinator = node_.coordinator();
  TRY(coordinator.shard_directory().confirm_map(deadline));
  const kv::ShardMap shards = coordinator.shards();
  for (const kv::Shard& shard : shards.shards()) {
    if (!node_.raft().has_group(shard.group)) {
      return Error{ErrorCode::conflict, "this node has not added " + to_string(shard.group)};
    }
    kv::KeyRange range = shards.range_of(shard.from);
    range.from = kv::first_user_key(range.from);
    TRY(coordinator.client().read(shard.group,
                                  {.range = std::move(range),
                                   .rows_limit = 1,
                                   .value_octets = 0,
                                   .at = at,
                                   .uncertain_until = at},
                                  deadline));
  }
  return {};
}

Result<std::unique_ptr<api::BodySource>> NodeControl::open_backup(kv::Timestamp at) {
  TRY(auto moment, open_moment_to_cut(node_.raft(), node_.state(), node_.raft().groups(), at));
  return backup_of(std::move(moment), at);
}

Result<std::unique_ptr<api::BodySource>> NodeControl::gather_backup(kv::Timestamp at,
                                                                    Deadline deadline) {
  const kv::GroupClient& client = node_.coordinator().client();
  const std::vector<GroupId> groups = node_.raft().groups();
  if (std::none_of(groups.begin(), groups.end(), [&](auto id) { return client.is_outside(id); })) {
    return std::unique_ptr<api::BodySource>();
  }
  if (parts_ == nullptr) return Error{ErrorCode::unavailable, "this node lacks some groups"};
  std::map<GroupId, NodeId> leaders;
  for (const GroupId group : groups) {
    const auto leader = client.leader_of(group);
    if (!leader) return Error{ErrorCode::conflict, to_string(group) + " has lost its leader"};
    leaders[group] = *leader;
  }
  TRY(auto moment, parts_->gather(leaders, at, deadline));
  return backup_of(std::move(moment), at);
}

Result<std::unique_ptr<api::BodySource>> NodeControl::backup_without_lost_groups(
    bool may_be_partial, Deadline deadline) {
  if (parts_ == nullptr) return Error{ErrorCode::unavailable, "this node is starting"};
  return open_backup_without_lost_groups(
      {env_, node_.raft(), node_.coordinator().client(), node_.recovery(), *parts_,
       node_.config().cluster_id, node_.cluster(), node_.key_requirement().is_required()},
      may_be_partial, deadline);
}

std::unique_ptr<api::BodySource> NodeControl::backup_of(std::unique_ptr<kv::StateMoment> moment,
                                                        kv::Timestamp at) {
  const std::vector<GroupId> groups = node_.raft().groups();
  env_.log.event("admin", "a backup is being taken");
  return std::make_unique<BackupSource>(
      node_.raft(), std::move(moment), at, groups,
      backup::Header{.wall_ms = date::to_show(env_.clock),
                     .groups = static_cast<std::uint32_t>(groups.size()),
                     .cluster_id = node_.config().cluster_id,
                     .cluster = node_.cluster(),
                     .requires_keys = node_.key_requirement().is_required()});
}

}  // namespace keelson::admin
