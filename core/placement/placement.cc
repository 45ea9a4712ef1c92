// Tested by the scenarios of growth and tests/real/cluster/growth_test.py.
#include "core/placement/placement.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/coordinator/ask_leader.h"
#include "core/placement/planner.h"

namespace keelson::placement {

namespace {

// After a longer gap between roll calls, nobody knows for how long a machine has been silent.
constexpr int kGapIntervalsMax = 10;
// The planner is stalled when a small task takes this many intervals, or so many rounds fail.
constexpr int kTaskIntervalsMax = 60;
constexpr int kFailedRoundsMax = 5;

}  // namespace

// The row's key has the cluster's identity, so a restored backup starts with placement off.
Placement::Placement(Env& env, const Options& options, raft::RaftNode& raft, kv::StateStore& state,
                     kv::Coordinator& coordinator, kv::PeerCaller& peers)
    : env_(env),
      options_(options),
      raft_(raft),
      coordinator_(coordinator),
      peers_(peers),
      row_(Bytes(kv::kDirectoryRows) + to_string(options.cluster)),
      local_row_(state, {row_, row_ + '\0'}),
      agent_(env, options_, raft, state, coordinator),
      surveyor_(raft.groups()),
      fibers_(env.scheduler) {}

void Placement::start() {
  fibers_.spawn("planner", [this] {
    while (true) {
      env_.scheduler.sleep_for(options_.interval);
      const Directory directory = local_directory();
      adopt_groups(directory);
      plan_round(directory);
    }
  });
  fibers_.spawn("group sizes", [this] {
    while (true) {
      env_.scheduler.sleep_for(options_.interval);
      agent_.measure_groups();
    }
  });
}

// Looks at this node's own state, which costs no message.
Directory Placement::local_directory() {
  const auto rows = local_row_.scan(kDefaultGroup, 1);
  if (!rows || rows->empty()) return {};
  auto directory = decode_directory(rows->front().value.value);
  return directory ? *std::move(directory) : Directory();
}

std::size_t Placement::count_groups() {
  const std::vector<NewGroup> created = local_directory().new_groups;
  return created.empty() ? raft_.groups().size() : created.back().id.value + 1;
}

void Placement::adopt_groups(const Directory& directory) {
  for (const NewGroup& group : directory.new_groups) {
    if (raft_.has_group(group.id) || !raft_.has_group(GroupId(group.id.value - 1))) continue;
    const auto adopted = options_.adopt_group(group, Deadline::never());
    if (adopted) continue;
    // The next round tries again. Until then this node forwards the group's requests.
    return env_.log.event("placement", fmt::format("cannot add {}: {}", to_string(group.id),
                                                   adopted.error().message));
  }
}

void Placement::plan_round(const Directory& directory) {
  if (!coordinator_.is_leader() || !directory.is_on) {
    stalls_.clear();
    failed_rounds_ = 0;
    return;
  }
  const auto planned = plan_once(Deadline::in(env_.clock, 4 * options_.interval));
  failed_rounds_ = planned ? 0 : std::min(failed_rounds_ + 1, kFailedRoundsMax);
  if (failed_rounds_ == kFailedRoundsMax) stalls_ = {"it cannot plan: " + planned.error().message};
}

Result<void> Placement::plan_once(Deadline deadline) {
  call_roll(true);
  TRY(const Stored before, load(deadline));
  TRY(const Survey survey, own_survey(false));
  const Plan next = plan(before.directory, survey);
  const Directory& after = next.directory;
  TRY(const bool is_stored, store(before, after, deadline));
  const Duration patience = kTaskIntervalsMax * options_.interval;
  stalls_ = find_stalls(next, survey, patience / std::chrono::milliseconds(1));
  if (!is_stored) return {};
  TaskGroup steps(env_.scheduler);
  for (const Task& task : after.tasks) {
    const auto step = next_step(task, after, survey);
    if (!step) continue;
    const NodeId leader = find_by_id(survey.groups, task.group)->leader;
    steps.spawn("step of a task", [this, leader, request = Request{*step}] {
      (void)call(leader, request, Deadline::in(env_.clock, 2 * options_.interval));
    });
  }
  (void)steps.join(Deadline::never());
  return {};
}

void Placement::call_roll(bool is_on) {
  if (surveyed_at_ && env_.clock.now() - *surveyed_at_ > kGapIntervalsMax * options_.interval) {
    surveyor_ = Surveyor(raft_.groups());
  }
  surveyor_.add_groups(raft_.groups());
  std::set<NodeId> nodes = surveyor_.nodes_to_call();
  for (const GroupId group : raft_.groups()) {
    for (const NodeId id : raft_.core(group).configuration().nodes()) nodes.insert(id);
  }
  const Request request{RollCall{is_on, surveyor_.survey().groups}};
  std::vector<Survey> answers;
  TaskGroup calls(env_.scheduler);
  for (const NodeId node : nodes) {
    calls.spawn("roll call", [&, node] {
      auto answer = call(node, request, Deadline::in(env_.clock, options_.interval));
      if (answer) answers.push_back(*std::move(answer));
    });
  }
  (void)calls.join(Deadline::never());
  surveyed_at_ = env_.clock.now();
  surveyor_.take(answers, *surveyed_at_);
}

Result<Survey> Placement::own_survey(bool is_fresh) {
  Error deposed{ErrorCode::not_leader, "this node does not lead the default group"};
  if (!coordinator_.is_leader()) return deposed;
  const raft::Raft& core = raft_.core(kDefaultGroup);
  const GroupReport& known = surveyor_.survey().groups.front();
  if (is_fresh || known.term != core.current_term() ||
      known.configuration != core.committed_configuration().index) {
    call_roll(false);
  }
  Survey survey = surveyor_.survey();
  if (survey.groups.front().leader != options_.self) return deposed;
  survey.now_ms = kv::ms_of(coordinator_.now());
  survey.is_shard_moving = coordinator_.shards().move().has_value();
  if (coordinator_.shards().version() != 0) survey.shards = shards_of(coordinator_.shards());
  return survey;
}

// --- the operator ---

Result<Status> Placement::status(Deadline deadline) {
  TRY(const Stored stored, load(deadline));
  TRY(const Survey survey, ask_for_survey(stored.directory, deadline));
  return Status{stored.directory, survey, plan(stored.directory, survey).waits};
}

Result<void> Placement::change(const Order& order, Deadline deadline) {
  while (env_.clock.now() < deadline.at) {
    TRY(const Stored before, load(deadline));
    TRY(const Survey survey, ask_for_survey(before.directory, deadline));
    TRY(const Directory after, after_order(before.directory, order, survey));
    TRY(const bool is_stored, store(before, after, deadline));
    if (is_stored) return {};
  }
  return Error{ErrorCode::unavailable, "the planner kept changing the directory"};
}

Result<Survey> Placement::ask_for_survey(const Directory& directory, Deadline deadline) {
  Result<Survey> survey = Error{ErrorCode::unavailable, "the default group has no leader"};
  const auto attempt = [&](std::optional<NodeId> leader) -> std::optional<ErrorCode> {
    if (leader) survey = call(*leader, {SurveyRequest{.is_fresh = !directory.is_on}}, deadline);
    return survey ? std::nullopt : std::optional(ErrorCode::unavailable);
  };
  if (kv::ask_leader(coordinator_.client(), kDefaultGroup, kv::Effect::none, attempt, deadline)) {
    return Error{ErrorCode::unavailable, survey.error().message};
  }
  return survey;
}

// --- the directory's row ---

Result<Placement::Stored> Placement::load(Deadline deadline) {
  using Kind = kv::Condition::Kind;
  TRY(const auto reply, coordinator_.client().read(kDefaultGroup, {.keys = {row_}}, deadline));
  const auto& row = reply.values.at(0);
  if (!row) return Stored{{}, {.key = row_, .kind = Kind::absent}};
  TRY(Directory directory, decode_directory(row->value));
  return Stored{std::move(directory),
                {.key = row_, .kind = Kind::version_is, .version = row->version}};
}

// Returns false if somebody else has changed the directory meanwhile.
Result<bool> Placement::store(const Stored& before, const Directory& after, Deadline deadline) {
  if (after == before.directory) return true;
  kv::Batch batch{env_.random.identifier(), {before.unchanged}, {{row_, encode(after)}}};
  TRY(const auto outcome, coordinator_.client().execute(kDefaultGroup, std::move(batch), deadline));
  for (const Task& task : after.tasks) {
    if (!outcome.applied || task.number <= before.directory.last_task) continue;
    env_.log.event("placement", fmt::format("task {}: {}", task.number, describe(task)));
  }
  return outcome.applied;
}

// --- calls ---

Result<Survey> Placement::call(NodeId node, const Request& request, Deadline deadline) {
  if (node == options_.self) return carry_out(request);
  TRY(const Bytes bytes, peers_.call(node, encode(request), deadline));
  if (bytes.empty()) {
    return Error{ErrorCode::unavailable, to_string(node) + " is starting"};
  }
  TRY(Reply reply, decode_reply(bytes));
  if (!reply.refusal.empty()) return Error{ErrorCode::unavailable, reply.refusal};
  return std::move(reply.survey);
}

Bytes Placement::serve(BytesView request) {
  const auto decoded = decode_request(request);
  if (!decoded) return encode(Reply{.refusal = decoded.error().message});
  const auto survey = carry_out(*decoded);
  return encode(survey ? Reply{.survey = *survey} : Reply{.refusal = survey.error().message});
}

Result<Survey> Placement::carry_out(const Request& request) {
  if (const auto* const roll = std::get_if<RollCall>(&request.what)) return agent_.answer(*roll);
  if (const auto* const step = std::get_if<Step>(&request.what)) {
    TRY(agent_.take(*step, Deadline::in(env_.clock, options_.interval)));
    return Survey();
  }
  return own_survey(std::get<SurveyRequest>(request.what).is_fresh);
}

}  // namespace keelson::placement
