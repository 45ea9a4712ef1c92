// The node that runs a recovery.
// Tested by the scenario lost_majority and tests/real/operations/test_recovery.py.
#include "core/recovery/recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/kv/spread.h"
#include "core/recovery/map_repair.h"
#include "core/recovery/replica_state.h"
#include "core/runtime/knob.h"

namespace keelson::recovery {

namespace {

constexpr GroupId kGroupOfMap(0);

// All groups count, because nodes compare their greatest epochs (core/node/timeline.h).
raft::Epoch next_epoch(const Survey& survey, NodeId self) {
  raft::Term term;
  raft::LogIndex index;
  for (const GroupId group : survey.groups()) {
    for (const Replica* const replica : survey.replicas_of(group)) {
      term = std::max(term, replica->term);
      index = std::max(index, replica->last_index);
    }
  }
  return raft::epoch_after(term, index, self);
}

// The seal spreads the epoch, so the forks are those of the plan. A log that grows until then only
// makes a returning machine keep more than it needs to.
std::vector<Fork> forks_of(const Plan& planned, const Survey& survey, raft::Epoch epoch) {
  std::vector<Fork> forks;
  for (const GroupPlan& one : planned.groups) {
    const Replica* const best = survey.best_replica(one.group);
    if (best != nullptr && one.loss < Loss::latest_writes) continue;
    Fork& fork = forks.emplace_back(Fork{one.group, epoch});
    fork.is_of_all_groups = planned.ids() == survey.groups();
    if (best == nullptr) continue;
    fork.ends = best->term_ends;
    if (fork.ends.empty()) fork.ends = {{best->last_term, best->last_index}};
    fork.last_stamp = best->last_command.stamp;
  }
  return forks;
}

// Returns the other nodes that may have rows or entries of the group.
std::vector<NodeId> donors_for(const Survey& survey, GroupId group, NodeId node) {
  std::vector<NodeId> donors;
  for (const Replica* const replica : survey.replicas_of(group)) {
    if (replica->node != node && replica->last_index.value > 0) donors.push_back(replica->node);
  }
  return donors;
}

// Adds the keys that this prepared transaction locks, if one of the lost groups decides it.
void add_undecided_keys(const kv::Row& row, const std::set<GroupId>& lost, std::set<Bytes>& keys) {
  const auto stamped = kv::decode_command(row.value.value);
  const auto* const prepare = stamped ? std::get_if<kv::Prepare>(&stamped->command) : nullptr;
  if (prepare == nullptr || !lost.contains(prepare->primary)) return;
  for (const kv::Condition& condition : prepare->conditions) keys.insert(condition.key);
  for (const kv::Mutation& mutation : prepare->mutations) keys.insert(mutation.key);
}

}  // namespace

Recovery::Recovery(Env& env, Options options, raft::RaftNode& raft, raft::MessageSender& sender,
                   kv::StateStore& state, kv::Coordinator& coordinator, kv::PeerCaller& calls)
    : env_(env),
      options_(std::move(options)),
      raft_(raft),
      state_(state),
      coordinator_(coordinator),
      calls_(calls),
      epochs_(env, options_.self, options_.peers, raft, sender, coordinator, calls),
      repairs_(env.random, epochs_, state, coordinator.client()) {}

Survey Recovery::survey(Deadline deadline, bool examines) {
  const Deadline soon = std::min(deadline, Deadline::in(env_.clock, options_.election_timeout));
  std::set<NodeId> nodes = epochs_.peers();
  nodes.insert(options_.self);
  Survey found;
  TaskGroup calls(env_.scheduler);
  for (const NodeId node : nodes) {
    calls.spawn("survey", [&, node] {
      auto reply = call(node, {ReportRequest{.examines = examines}}, soon);
      if (reply) {
        found.add(std::move(reply->report));
      } else if (reply.error().code == ErrorCode::unsupported) {
        found.add_unable(node, reply.error().message + ": wait for it");
      } else if (const auto refused = options_.peers_of_other_releases(); refused.contains(node)) {
        // It may serve with others, so it must not be given up.
        found.add_unable(node, refused.at(node) +
                                   ". It is up, and may be serving. Follow the "
                                   "runbook upgrade.md before any recovery. Stop it "
                                   "if it is no member");
      } else {
        found.add_unreachable(node);
      }
    });
  }
  (void)calls.join(Deadline::never());
  // A peer may have connected for the first time during the calls.
  for (const NodeId node : epochs_.peers()) {
    if (!nodes.contains(node)) found.add_unreachable(node);
  }
  return found;
}

Result<std::vector<Recovered>> Recovery::run(const Order& order, Deadline deadline) {
  // Two recoveries of one node could choose the same epoch.
  if (std::exchange(is_recovering_, true)) {
    return Error{ErrorCode::unavailable, "this node is running another recovery"};
  }
  struct Turn {
    ~Turn() { is_taken = false; }
    bool& is_taken;
  } const turn{is_recovering_};

  const Survey before = survey(deadline, /*examines=*/true);
  const Plan planned = plan(before, order);
  if (planned.obstacle) return *planned.obstacle;
  const std::set<GroupId> lost = planned.ids();
  if (lost.empty()) return std::vector<Recovered>();
  for (const GroupId group : lost) {
    // After damage, only an operator goes back before an epoch that may have begun.
    CHECK(!order.is_unasked || planned.is_of_images || !before.may_lack_founder(group));
  }
  if (planned.is_of_images) TRY(check_logs_agree(before, lost, asker(deadline)));
  TRY(restart_damaged(planned, deadline));
  const raft::Epoch epoch = next_epoch(before, options_.self);
  ReportRequest request{{lost.begin(), lost.end()}, epoch};
  if (!order.is_unasked) request.forks = forks_of(planned, before, epoch);
  TRY(const Survey sealed, seal_and_merge(before, request, deadline));
  TRY(check_loss_is_planned(planned, order, sealed));
  return begin_epoch(planned, order, sealed, epoch, deadline);
}

Result<std::vector<Recovered>> Recovery::begin_epoch(const Plan& planned, const Order& order,
                                                     const Survey& sealed, raft::Epoch epoch,
                                                     Deadline deadline) {
  CHECK(is_recovering_ && !planned.obstacle);
  const std::set<GroupId> lost = planned.ids();
  TRY(kv::ShardMap map, shard_map(sealed, deadline));
  if (planned.is_of_images) TRY(check_shards_agree(sealed, map, asker(deadline)));
  std::vector<Beginning> beginnings;
  for (const GroupId group : lost) {
    TRY(Beginning beginning, catch_up(sealed, group, deadline));
    beginnings.push_back(std::move(beginning));
  }
  TRY(check_founders(sealed, order, beginnings, deadline));
  if (planned.is_of_images) TRY(store_point(sealed, lost, epoch, deadline));
  if (lost.contains(kGroupOfMap)) {
    // Nodes keep the map with the highest version, and one that returns may have seen later ones.
    map = kv::ShardMap::of(raft::first_index_of(epoch).value, map.shards(), map.move());
  }
  TRY(auto locked_mirrors, remove_mirrors(sealed, map, lost, deadline));
  const Duration short_wait = 3 * options_.election_timeout;
  const auto soon = [&] { return std::min(deadline, Deadline::in(env_.clock, short_wait)); };
  std::vector<Recovered> recovered;
  bool must_ask = false;
  // The request is a row of the default group. No other group waits long for that one.
  const auto ask_for_repair = [&] { must_ask = must_ask && !repairs_.request(soon()); };
  // This has a time of its own, because an attempt that fails has often used up the order's. A
  // single request gives up at once on a group that has long had no leader.
  const auto ask_a_last_time = [&] {
    const Deadline end = Deadline::in(env_.clock, short_wait);
    while (must_ask && !repairs_.request(end)) {
      if (env_.clock.now() >= end.at)
        return env_.log.event("recovery", "could not ask for the repair of a partly moved shard");
      env_.scheduler.sleep_for(options_.election_timeout / 10);
    }
  };
  // The default group comes first, so that a second attempt finds the same map.
  for (const Beginning& beginning : beginnings) {
    const GroupPlan& one = beginning.plan;
    RefoundRequest request{epoch,
                           one.group,
                           map,
                           sealed.latest_time(),
                           donors_for(sealed, one.group, one.founder),
                           one.members,
                           beginning.digest,
                           sealed.reports().at(one.founder).replicas.at(one.group.value)};
    // Only a founder with a merge can lose further rows.
    if (order.consents && may_take(*request.sealed, Step::merge)) {
      request.has_limit = true;
      request.greatest_loss =
          std::ranges::find(planned.groups, one.group, &GroupPlan::group)->greatest_loss;
    }
    // The new epoch keeps no sign of a torn shard, but a pass that is asked for expects one
    // (RepairJob::may_have_moved()). That pass waits for the group, so it is asked for first: an
    // attempt that fails may still begin the epoch, and the next one then leaves the group out.
    const Replica* const best = sealed.best_replica(one.group);
    const bool is_torn = best != nullptr && gets_partial_shard(map, one.group, best->ownership);
    if (is_torn) SOMETIMES(env_.marks, "recovery: a shard was partly copied or dropped");
    must_ask = must_ask || is_torn;
    if (is_torn && one.group != kGroupOfMap) ask_for_repair();
    auto founded = refound(beginning, request, deadline);
    if (!founded) {
      ask_a_last_time();
      return founded.error();
    }
    if (one.group == kGroupOfMap) ask_for_repair();
    recovered.push_back({one.group, one.founder, one.last_index, std::move(founded->missing)});
  }
  ask_a_last_time();
  // Their locks can be decided now. The repair removes those for which this time is too short.
  const Deadline last = soon();
  for (auto& [group, removal] : locked_mirrors)
    (void)coordinator_.client().execute(group, std::move(removal), last);
  return recovered;
}

// The logs may have grown before the seal, so the group is planned again.
Result<Recovery::Beginning> Recovery::catch_up(const Survey& sealed, GroupId group,
                                               Deadline deadline) {
  Beginning beginning{plan_group(sealed, group), {}};
  beginning.nodes.push_back(beginning.plan.founder);
  const Replica* const best = sealed.best_replica(group);
  for (const Replica* const replica : sealed.replicas_of(group)) {
    if (!beginning.plan.in_place.contains(replica->node)) continue;
    CHECK(best != nullptr && may_take(*best, Step::catch_up) && may_take(*replica, Step::catch_up));
    TRY(const bool is_continued, continues(sealed, *best, *replica, asker(deadline)));
    if (!is_continued) continue;
    TRY(const Reply reply, call(replica->node, {CatchUpRequest{group, best->node}}, deadline));
    if (std::ranges::count(reply.report.replicas, best->digest, &Replica::digest) == 0) continue;
    beginning.nodes.push_back(replica->node);
    beginning.digest = best->digest;
  }
  return beginning;
}

// The voters begin at once, because the first would soon send the others snapshots. That also
// serves an equal replica which fails here. The learners wait for the first voter: if only they had
// the epoch, no node could lead it, and its members would no longer show the rollbacks.
Result<Reply> Recovery::refound(const Beginning& beginning, const RefoundRequest& request,
                                Deadline deadline) {
  // Only equal replicas begin the same epoch.
  CHECK(beginning.nodes.size() == 1 || request.digest != 0);
  CHECK(beginning.nodes.front() == beginning.plan.founder && request.sealed);
  Result<Reply> founded = Reply();
  std::vector<NodeId> voters;
  std::vector<NodeId> learners;
  for (const NodeId node : beginning.nodes)
    (beginning.plan.members.is_voter(node) ? voters : learners).push_back(node);
  TaskGroup calls(env_.scheduler);
  for (const NodeId node : voters) {
    calls.spawn("refounding", [&, node] {
      const auto reply = call(node, {request}, deadline);
      if (node == beginning.plan.founder) founded = reply;
      if (!reply) return;
      for (const NodeId learner : std::exchange(learners, {}))
        calls.spawn("refounding", [&, learner] { (void)call(learner, {request}, deadline); });
    });
  }
  (void)calls.join(Deadline::never());
  if (!learners.empty()) SOMETIMES(env_.marks, "recovery: a learner waited in vain for a voter");
  return founded;
}

// Damage must be found first: the rows of a donor that is not equal are void in the new epoch, and
// a damaged founder cannot give the voters their snapshots. An order with a plan must also not go
// on from damage that no read has met yet.
Result<void> Recovery::check_founders(const Survey& sealed, const Order& order,
                                      const std::vector<Beginning>& beginnings, Deadline deadline) {
  std::map<NodeId, ReportRequest> requests;
  for (const auto& [one, nodes, digest] : beginnings) {
    const Replica* const founder = sealed.best_replica(one.group);
    const bool is_unread = founder != nullptr && !founder->is_set_aside;
    if ((order.consents && is_unread) ||
        donors_for(sealed, one.group, one.founder).size() >= nodes.size() ||
        one.members.voters_count() > nodes.size())
      requests[one.founder].check.push_back(one.group);
  }
  // A large group needs the other half to begin its epoch.
  const Deadline half = Deadline::in(env_.clock, (deadline.at - env_.clock.now()) / 2);
  Result<void> result;
  TaskGroup calls(env_.scheduler);
  for (const auto& each : requests) {
    calls.spawn("check of a founder", [&] {
      if (const auto reply = call(each.first, {each.second}, half); !reply) {
        result = reply.error();
      }
    });
  }
  (void)calls.join(Deadline::never());
  if (result || env_.clock.now() < half.at) return result;
  return Error{ErrorCode::timed_out, "the nodes are still checking their pages"};
}

// From now on each node refuses a latecomer that has more. One that has got in before must take
// part, or it would be overwritten.
Result<void> Recovery::store_point(const Survey& sealed, const std::set<GroupId>& lost,
                                   raft::Epoch epoch, Deadline deadline) {
  TRY(const Survey stored, seal(sealed, {.point = resume_point(sealed, lost, epoch)}, deadline));
  for (const auto& [node, report] : stored.reports()) {
    for (const NodeId peer : report.connected) {
      if (sealed.reports().contains(peer)) continue;
      return Error{ErrorCode::unavailable, to_string(peer) + " has connected meanwhile"};
    }
  }
  return {};
}

// Rows are saved into a new database, which a node makes only when it starts.
Result<void> Recovery::restart_damaged(const Plan& planned, Deadline deadline) {
  if (planned.restarts.empty()) return {};
  for (const NodeId node : planned.restarts) TRY(call(node, {RestartRequest{}}, deadline));
  return Error{ErrorCode::unavailable,
               "the damaged nodes now set their states aside and end: wait until they run again"};
}

// This node seals first. After a restart it then chooses a later epoch, never this one again.
Result<Survey> Recovery::seal(const Survey& before, const ReportRequest& request,
                              Deadline deadline) {
  Survey sealed;
  TRY(Reply own, call(options_.self, {request}, deadline));
  sealed.add(std::move(own.report));
  for (const auto& [node, report] : before.reports()) {
    if (node == options_.self) continue;
    TRY(Reply reply, call(node, {request}, deadline));
    sealed.add(std::move(reply.report));
  }
  return sealed;
}

Result<Survey> Recovery::seal_and_merge(const Survey& before, const ReportRequest& request,
                                        Deadline deadline) {
  TRY(Survey sealed, seal(before, request, deadline));
  bool has_merged = false;
  for (const GroupId group : request.seal) {
    std::set<raft::LogIndex> stops;
    std::vector<NodeId> damaged;
    for (const Replica* const replica : sealed.replicas_of(group)) {
      // A former leader may be behind this log at its saved index, and have left it at its end.
      stops.insert({replica->log_start.index, replica->applied, replica->last_index});
      if (may_take(*replica, Step::merge) && !is_void(sealed, *replica))
        damaged.push_back(replica->node);
    }
    // The first round brings all replicas to the stop. In the second, each finds the others there.
    for (const raft::LogIndex stop : stops) {
      for (std::size_t turn = 0; turn < 2 * damaged.size(); ++turn) {
        const NodeId node = damaged[turn % damaged.size()];
        TRY(call(node, {MergeRequest{group, stop, donors_for(sealed, group, node)}}, deadline));
        has_merged = true;
      }
    }
  }
  if (!has_merged) return sealed;
  return seal(before, request, deadline);
}

Result<kv::ShardMap> Recovery::shard_map(const Survey& survey, Deadline deadline) {
  kv::GroupClient& client = coordinator_.client();
  if (!survey.is_lost(kGroupOfMap)) {
    const auto reply = client.read(kGroupOfMap, {.keys = {Bytes(kv::kShardMapRow)}}, deadline);
    if (!reply) return Error{ErrorCode::unavailable, "no shard map: " + reply.error().message};
    const auto& row = reply->values.at(0);
    if (!row) return coordinator_.shards();
    return kv::decode_shard_map(row->value);
  }
  std::map<GroupId, GroupEvidence> groups;
  for (const GroupId group : survey.groups()) {
    groups[group].is_lost = survey.is_lost(group);
    const Replica* const leader = survey.leader(group);
    const Replica* const best = leader != nullptr ? leader : survey.best_replica(group);
    if (best != nullptr) groups[group].ownership = best->ownership;
  }
  const auto has_rows = [&](GroupId group, const kv::KeyRange& range) -> Result<bool> {
    const Replica* const best = survey.best_replica(group);
    if (best == nullptr) return false;
    TRY(const Reply reply, call(best->node, {RowsRequest{group, range, 1}}, deadline));
    TRY(check_has_state(*best, reply));
    return !reply.rows.empty();
  };
  return repair_map(survey.newest_map(), groups, has_rows);
}

// A mirror in a healthy group may state a fact that only the lost entries had made true, or be on a
// list that only they had extended. The list lies in the spread of the mirrored row. A lock that a
// lost group must decide lasts until the new epoch, so the removals of such mirrors are returned.
Result<std::map<GroupId, kv::Batch>> Recovery::remove_mirrors(const Survey& survey,
                                                              const kv::ShardMap& map,
                                                              const std::set<GroupId>& lost,
                                                              Deadline deadline) {
  std::map<GroupId, kv::Batch> later;
  const kv::KeyRange mirrors{Bytes(kv::kMirrorRows), kv::end_of(kv::kMirrorRows)};
  const kv::KeyRange prepared{Bytes(kv::kPreparedRows), kv::end_of(kv::kPreparedRows)};
  for (const GroupId group : survey.groups()) {
    const Replica* const best = survey.best_replica(group);
    if (best == nullptr || survey.is_lost(group)) continue;
    std::set<Bytes> locked;
    const auto note_locks = [&](const kv::Row& row) { add_undecided_keys(row, lost, locked); };
    TRY(visit_rows(*best, prepared, note_locks, deadline));
    kv::Batch batch{.token = kv::own_token(env_.random.identifier())};
    const auto note = [&](const kv::Row& row) {
      const Bytes spread(kv::row_of_mirror(row.key).substr(0, kv::nth_spread(0).size()));
      const bool is_in_doubt =
          std::ranges::any_of(map.parts_of({spread, kv::end_of(spread)}),
                              [&](const auto& part) { return lost.contains(part.first); });
      if (!is_in_doubt) return;
      (locked.contains(row.key) ? later[group] : batch).mutations.push_back({row.key, {}});
    };
    TRY(visit_rows(*best, mirrors, note, deadline));
    if (later.contains(group)) later[group].token = kv::own_token(env_.random.identifier());
    if (batch.mutations.empty()) continue;
    const auto removed = coordinator_.client().execute(group, std::move(batch), deadline);
    if (!removed) return Error{ErrorCode::unavailable, removed.error().message};
  }
  return later;
}

Result<void> Recovery::visit_rows(const Replica& replica, kv::KeyRange range,
                                  const std::function<void(const kv::Row&)>& visit,
                                  Deadline deadline) {
  return visit_pages(replica, {replica.group, std::move(range)}, visit, deadline);
}

Result<void> Recovery::visit_rows_with_log(const Replica& replica, kv::KeyRange range,
                                           const std::function<void(const kv::Row&)>& visit,
                                           Deadline deadline) {
  return visit_pages(replica,
                     {.group = replica.group, .range = std::move(range), .has_unapplied = true},
                     visit, deadline);
}

Result<void> Recovery::visit_pages(const Replica& replica, RowsRequest request,
                                   const std::function<void(const kv::Row&)>& visit,
                                   Deadline deadline) {
  static constexpr Knob<std::size_t> kRowsAtOnce{"recovery.recovery.rows_at_once", 100, 2};
  request.limit = kRowsAtOnce();
  while (true) {
    if (env_.clock.now() >= deadline.at) return Error{ErrorCode::unavailable, "too many rows"};
    TRY(const Reply reply, call(replica.node, {request}, deadline));
    if (!request.has_unapplied) TRY(check_has_state(replica, reply));
    for (const kv::Row& row : reply.rows) visit(row);
    if (reply.rows.size() < kRowsAtOnce()) return {};
    request.range.from = reply.rows.back().key + '\0';
  }
}

AskNode Recovery::asker(Deadline deadline) {
  return
      [this, deadline](NodeId node, const Request& asked) { return call(node, asked, deadline); };
}

CallPeer Recovery::caller(Duration patience) {
  return [this, patience](NodeId node, const Request& request) {
    return call(node, request, Deadline::in(env_.clock, patience));
  };
}

// Errors: unsupported (the node is starting), unavailable.
Result<Reply> Recovery::call(NodeId node, const Request& request, Deadline deadline) {
  const auto failure = [node](const std::string& why) {
    return Error{ErrorCode::unavailable, fmt::format("{}: {}", to_string(node), why)};
  };
  if (node == options_.self) {
    auto own =
        std::visit([&](const auto& what) { return carry_out(what, deadline); }, request.what);
    if (!own) return failure(own.error().message);
    return own;
  }
  const Result<Bytes> bytes = calls_.call(node, encode(request), deadline);
  if (!bytes) return failure(bytes.error().message);
  if (bytes->empty()) return Error{ErrorCode::unsupported, to_string(node) + " is starting"};
  auto reply = decode_reply(*bytes);
  if (!reply) return failure(reply.error().message);
  if (!reply->refusal.empty()) return failure(reply->refusal);
  return reply;
}

}  // namespace keelson::recovery
