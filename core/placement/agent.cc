// Tested by the scenarios of growth and tests/real/cluster/growth_test.py.
#include "core/placement/agent.h"

#include <utility>

#include "core/runtime/knob.h"

namespace keelson::placement {

namespace {

// A leader's processor time for one request, in microseconds (bench/README.md).
constexpr std::uint64_t kWriteCost = 25;
constexpr std::uint64_t kReadCost = 12;
// A member that lacks no more committed entries than this has caught up.
constexpr Knob<std::uint64_t> kLagMax{"placement.agent.lag_max", 1000, 4};
constexpr int kRecentIntervals = 30;

}  // namespace

std::vector<Shard> shards_of(const kv::ShardMap& map) {
  std::vector<Shard> shards;
  for (const kv::Shard& shard : map.shards()) shards.push_back({shard.from, shard.group});
  return shards;
}

Agent::Agent(Env& env, const Options& options, raft::RaftNode& raft, kv::StateStore& state,
             kv::Coordinator& coordinator)
    : env_(env),
      options_(options),
      raft_(raft),
      state_(state),
      coordinator_(coordinator),
      heard_until_(env.clock.now()) {}

Survey Agent::answer(const RollCall& call) {
  heard_ = call.groups;
  heard_until_ = env_.clock.now() + kRecentIntervals * options_.interval;
  if (call.is_on) raft_.pause_balance_until(heard_until_);
  MachineReport machine{.id = options_.self,
                        .is_stopping = coordinator_.is_draining(),
                        .incarnation = options_.incarnation,
                        .groups_known = raft_.groups().size(),
                        .cores = options_.cores};
  if (const auto free = env_.disk.free_bytes()) {
    machine.free_bytes = (*free - std::min(*free, options_.disk_reserve_bytes)) / options_.cores;
  }
  Survey survey{.machines = {machine}};
  for (const GroupId group : raft_.groups()) {
    const GroupReport* const heard = heard_of(group);
    if (coordinator_.client().leads(group)) {
      survey.groups.push_back(report_on(group));
    } else if (heard != nullptr && !contains(heard->voters, options_.self) &&
               !contains(heard->learners, options_.self)) {
      raft_.note_removal(group, heard->configuration);
    }
    const std::optional<NodeId> leader = raft_.core(group).leader();
    if (leader && leader != options_.self && (heard == nullptr || heard->leader == kNoNode)) {
      SOMETIMES(env_.marks, "placement: a follower named a leader that the planner has not heard");
      survey.unheard_leaders.push_back(*leader);
    }
  }
  return survey;
}

const GroupReport* Agent::heard_of(GroupId group) const {
  return env_.clock.now() < heard_until_ ? find_by_id(heard_, group) : nullptr;
}

GroupReport Agent::report_on(GroupId group) {
  const raft::Raft& core = raft_.core(group);
  const raft::Configuration& members = core.committed_configuration();
  GroupReport report{.id = group,
                     .leader = options_.self,
                     .term = core.current_term(),
                     .configuration = members.index,
                     .is_changing = !core.may_change_configuration(),
                     .bytes = measures_of(group).bytes,
                     .load = load_since_last_report(group),
                     .half = measures_of(group).half};
  for (const NodeId id : members.nodes()) {
    (members.is_voter(id) ? report.voters : report.learners).push_back(id);
  }
  for (const auto& [id, match] : core.match_indexes()) {
    const bool is_near = match.value > 0 && match.value + kLagMax() >= core.commit_index().value;
    if (is_near) report.caught_up.push_back(id);
    if (!raft_.would_keep_lead(group, id)) report.unfit.push_back(id);
  }
  return report;
}

std::uint64_t Agent::load_since_last_report(GroupId group) {
  Measures& measures = measures_of(group);
  const auto reads = raft_.read_rounds(group);
  const std::uint64_t work = kWriteCost * raft_.core(group).last_log_index().value +
                             kReadCost * (reads.begun + reads.shared);
  const std::uint64_t before = std::exchange(measures.work, work);
  const auto since = std::exchange(measures.reported_at, env_.clock.now());
  if (!since) return 0;
  const auto ms = (env_.clock.now() - *since) / std::chrono::milliseconds(1);
  return (work - before) * 1000 / static_cast<std::uint64_t>(ms + 1);
}

Agent::Measures& Agent::measures_of(GroupId group) {
  Measures& measures = measures_[group];
  const raft::Term term = raft_.core(group).current_term();
  if (measures.term != term) measures = {.term = term, .measure_after = env_.clock.now()};
  return measures;
}

Result<void> Agent::take(const Step& step, Deadline deadline) {
  if (!raft_.has_group(step.group)) {
    return Error{ErrorCode::invalid_argument, "there is no " + to_string(step.group)};
  }
  if (step.kind == Step::Kind::move_shard) return move_shard(step, deadline);
  if (step.kind == Step::Kind::hand_over) {
    TRY(raft_.transfer_leadership(step.group, step.to, deadline));
  } else {
    TRY(raft_.change_configuration(step.group, change_of(step), step.configuration, deadline));
  }
  return {};
}

raft::ConfigurationChange Agent::change_of(const Step& step) const {
  if (step.kind == Step::Kind::add_learner) {
    // The default group has the addresses. A sibling joins it with that of its machine.
    const bool joins = step.group == kDefaultGroup;
    return raft::AddLearner{step.to, joins ? address_of(machine_of(step.to)) : Address(), {}};
  }
  if (step.kind == Step::Kind::promote) return raft::Promote{step.to};
  if (step.kind == Step::Kind::replace) return raft::Replace{step.from, step.to};
  if (step.kind == Step::Kind::demote) return raft::Demote{step.from};
  CHECK(step.kind == Step::Kind::remove);
  return raft::Remove{step.from};
}

Address Agent::address_of(NodeId machine) const {
  const raft::Member* const member = raft_.core(kDefaultGroup).configuration().find(machine);
  if (member != nullptr && !member->address.empty()) return member->address;
  const auto peer = options_.peers.find(machine);
  return peer == options_.peers.end() ? Address() : peer->second;
}

// Splits the shard if no shard begins at the step's key. The next step then moves it.
Result<void> Agent::move_shard(const Step& step, Deadline deadline) {
  const kv::ShardMap& map = coordinator_.shards();
  if (map.group_of(step.shard) != step.source) return {};
  const kv::ShardChange change = map.range_of(step.shard).from == step.shard
                                     ? kv::ShardChange(kv::MoveShard{step.shard, step.group})
                                     : kv::ShardChange(kv::SplitShard{step.shard});
  return coordinator_.shard_directory().change(change, map.version(), deadline);
}

void Agent::measure_groups() {
  if (env_.clock.now() >= heard_until_) return;
  for (const GroupId group : raft_.groups()) {
    if (!coordinator_.client().leads(group)) continue;
    const Measures before = measures_of(group);
    const raft::StateLabel applied = state_.label(group);
    const Instant begun = env_.clock.now();
    if (applied.term != before.term || applied.index == before.measured_index) continue;
    if (begun < before.measure_after) continue;
    // A moving shard has rows in two groups.
    const auto& move = coordinator_.shards().move();
    if (move && (move->source == group || move->target == group)) continue;
    const Sizes sizes = sizes_of(group);
    Measures& measures = measures_of(group);
    if (measures.term != before.term) continue;
    measures.bytes = sizes.total();
    measures.half = sizes.half();
    measures.measured_index = applied.index;
    // A large group is measured seldom, so that this takes a small share of the processor.
    measures.measure_after = env_.clock.now() + 20 * (env_.clock.now() - begun);
  }
}

Sizes Agent::sizes_of(GroupId group) {
  static constexpr Knob<std::size_t> kRowsAtOnce{"placement.agent.rows_at_once", 500, 16};
  Sizes sizes(group, shards_of(coordinator_.shards()));
  Bytes from = kv::first_user_key({});
  while (true) {
    const auto rows = state_.scan_sizes(group, from, {}, kRowsAtOnce());
    if (!rows) return sizes;
    for (const kv::RowSize& row : *rows) sizes.add(row.key, row.bytes);
    if (rows->size() < kRowsAtOnce()) return sizes;
    from = rows->back().key + '\0';
    env_.scheduler.sleep_for(options_.interval / 100);
  }
}

}  // namespace keelson::placement
