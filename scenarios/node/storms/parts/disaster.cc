// The operator loses machines or the whole cluster, and follows the runbooks to get it back. Faults
// then strike again, while the nodes repair what the loss has left. DataLoss is told which writes
// that may cost, by the logs from before the loss.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "admin/backup/restore.h"
#include "core/base/number.h"
#include "scenarios/node/clients/json_text.h"
#include "scenarios/node/storms/parts/drawn_episode.h"
#include "scenarios/node/storms/parts/log_watch.h"
#include "scenarios/node/workloads/spread_groups.h"
#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr const char* kRecoveryRoute = "/admin/api/v1/recovery";
constexpr Duration kOperatorBound = seconds(20);

// Returns 4 for "g4", "n4" and "n4.1".
std::size_t number_in(std::string_view name) {
  return parse_number<std::size_t>(name.substr(1, name.find('.') - 1)).value_or(0);
}

class Disaster : public DrawnEpisode {
 public:
  Disaster(Storm& storm, StormDraft& draft);

  Turn turn() const override { return Turn::last; }
  void play() override;
  void after_healing() override;

 private:
  // These run the world, and return false if the run has failed.
  bool await_copies();
  bool lose_and_recover();
  bool recover();
  bool back_up_and_restore();
  bool restore(const Bytes& backup);

  void lose_machines(std::size_t count);
  // Returns a backup, after which clients go on. A partial one follows a loss of two machines.
  std::optional<Bytes> back_up(bool is_partial);
  void give_up(GroupId group, bool has_replica);
  bool await_repair(sim::TrueTime limit);
  void look_at_repair();
  void pause_moves(bool is_paused);
  bool has_surviving_voter(GroupId group) const;
  std::size_t any_survivor();
  std::vector<sim::Machine*> nodes_of(std::size_t machine);

  const StormDraft& draft_;
  DataLoss& loss_;
  LogWatch logs_{storm_.config()};
  const std::size_t founders_ = storm_.config().peers.size();  // Only these machines are lost.
  std::string cluster_id_ = storm_.config().cluster_id;
  std::set<std::size_t> lost_;
  bool needs_repair_ = false;

  // Every voter has the writes that had ended by this time. The logs then said what follows.
  sim::TrueTime copied_until_;
  std::map<GroupId, raft::Configuration> groups_before_;
  kv::ShardMap shards_before_;
};

Disaster::Disaster(Storm& storm, StormDraft& draft)
    : DrawnEpisode(storm, draft, "rescuer"), draft_(draft), loss_(draft.loss) {
  storm.add_observer(logs_);
  storm.keep_all_nodes();
  draft.flags.emplace_back([this](NodeConfig& config) { config.cluster_id = cluster_id_; });
}

void Disaster::play() {
  constexpr Duration kFaultSpan = milliseconds(1200);
  if (!context_.run_for(kFaultSpan) || !storm_.calm_down() || !storm_.prepare_for_loss()) return;
  if (!chance_.chance(400'000)) {
    // The oracles know more about a loss without moves. One that goes on only makes them lenient.
    pause_moves(true);
    (void)context_.run_until([this] { return !logs_.shards().move(); }, now() + seconds(2));
  }
  if (!(draft_.has("recovery") ? lose_and_recover() : back_up_and_restore())) return;
  pause_moves(false);
  storm_.rage_on(kFaultSpan);
  (void)await_repair(now() + kFaultSpan);
}

void Disaster::after_healing() {
  if (await_repair(now() + kOperatorBound)) return;
  context_.fail("unfinished", "the repair after a loss did not end");
}

void Disaster::pause_moves(bool is_paused) {
  if (ShardOperator* const mover = storm_.shard_operator()) mover->set_paused(is_paused);
}

std::vector<sim::Machine*> Disaster::nodes_of(std::size_t machine) {
  std::vector<sim::Machine*> nodes;
  for (const std::size_t node : with_siblings(machine - 1))
    nodes.push_back(&cluster_.machine(node + 1));
  return nodes;
}

std::size_t Disaster::any_survivor() {
  std::size_t machine = 1 + chance_.choose(founders_);
  while (lost_.contains(machine)) machine = 1 + machine % founders_;
  return machine;
}

// --- the loss ---

// Waits until the open transactions have ended, and then until each voter has applied all that any
// node had. A node that claimed this too early would only make the oracles stricter.
bool Disaster::await_copies() {
  copied_until_ = now();
  shards_before_ = logs_.shards();
  const auto all_voters = [this](const std::function<bool(Node&, GroupId)>& holds) {
    for (const auto& [group, members] : logs_.groups()) {
      for (const NodeId id : members.nodes()) {
        Node* const node = cluster_.node(cluster_.number_of(id));
        if (members.is_voter(id) && (node == nullptr || !holds(*node, group))) return false;
      }
    }
    return true;
  };
  const auto demand = [&](const std::function<bool(Node&, GroupId)>& holds) {
    const sim::TrueTime limit = now() + kOperatorBound;
    while (!all_voters(holds) && context_.run_for(milliseconds(5))) {
      if (now() > limit) context_.fail("liveness", "a voter did not catch up");
    }
    return !context_.report.failed();
  };
  const kv::Timestamp stamp = logs_.latest_stamp();
  const auto has_applied = [](std::map<GroupId, raft::LogIndex> applied) {
    return [applied = std::move(applied)](Node& node, GroupId group) {
      return node.raft().last_applied(group) >= applied.at(group);
    };
  };
  const auto has_no_old_lock = [stamp](Node& node, GroupId group) {
    return std::ranges::none_of(node.state().memory(group).locks.locks(),
                                [&](const kv::Lock& lock) { return lock.prepared_at <= stamp; });
  };
  if (!demand(has_applied(logs_.applied())) || !demand(has_no_old_lock)) return false;
  groups_before_ = logs_.groups();
  return demand(has_applied(logs_.applied()));
}

// The loss aims at the voters of one group. The next of them mostly misses the last writes, so that
// the groups end at different moments.
void Disaster::lose_machines(std::size_t count) {
  const GroupId group(groups_before_.size() - 1 - chance_.choose(groups_before_.size()));
  std::vector<std::size_t> machines;
  for (const NodeId id : groups_before_.at(group).nodes()) machines.push_back(machine_of(id).value);
  std::erase_if(machines, [this](std::size_t machine) { return machine > founders_; });
  while (lost_.size() < count && !machines.empty()) {
    const auto next =
        machines.begin() + static_cast<std::ptrdiff_t>(chance_.choose(machines.size()));
    lost_.insert(*next);
    std::erase_if(machines, [this](std::size_t machine) { return lost_.contains(machine); });
  }
  std::vector<sim::Machine*> laggard;
  if (chance_.choose(6) > 0) laggard = nodes_of(machines.empty() ? any_survivor() : machines[0]);
  for (sim::Machine* const node : laggard) node->kill();
  context_.run_for(milliseconds(600 + chance_.choose(600)));
  context_.world.trace().remark(fmt::format("the machines {} are lost", lost_));
  loss_.strike(now());
  for (const std::size_t machine : lost_) {
    storm_.claim().given_up(NodeId(machine));
    for (sim::Machine* const node : nodes_of(machine)) node->kill();
  }
  for (sim::Machine* const node : laggard) node->restart();
  context_.run_for(milliseconds(100 + chance_.choose(400)));
}

bool Disaster::has_surviving_voter(GroupId group) const {
  const raft::Configuration& before = groups_before_.at(group);
  return std::ranges::any_of(before.nodes(), [&](NodeId id) {
    return before.is_voter(id) && logs_.groups().at(group).is_voter(id) &&
           !lost_.contains(machine_of(id).value);
  });
}

// A move may have taken old rows into the entries that are lost.
void Disaster::give_up(GroupId group, bool has_replica) {
  if (shards_before_.move() || shards_before_ != logs_.shards()) {
    context_.report.reached("all protocols: a group was lost during a move");
    return loss_.give_up({}, {});
  }
  if (!has_replica) context_.report.reached("all protocols: a group began empty");
  for (const auto& [owner, keys] : shards_before_.parts_of({})) {
    if (owner == group) loss_.give_up(keys, has_replica ? copied_until_ : sim::TrueTime());
  }
}

// --- recover ---

// Loses two or three machines, and recovers the groups that this costs their majority. Then the
// machines return, with their disks or without.
bool Disaster::lose_and_recover() {
  if (!await_copies()) return false;
  lose_machines(2 + (founders_ == 5 ? chance_.choose(2) : 0));
  if (!recover()) return false;
  loss_.note_recovery(now());
  context_.run_for(milliseconds(chance_.choose(400)));
  const bool are_wiped = chance_.choose(3) == 2;
  if (are_wiped) context_.report.reached("all protocols: lost machines returned empty");
  for (const std::size_t machine : std::exchange(lost_, {})) {
    for (sim::Machine* const node : nodes_of(machine)) {
      if (are_wiped) node->disk().wipe();
      node->restart();
    }
  }
  return !context_.report.failed();
}

bool Disaster::recover() {
  std::vector<std::string> machines;
  for (const std::size_t machine : lost_) machines.push_back(to_string(NodeId(machine)));
  const sim::TrueTime limit = now() + kOperatorBound;
  HttpResponse answer;
  for (; now() < limit; context_.run_for(milliseconds(100))) {
    answer = ask_as_operator(any_survivor(), {.target = kRecoveryRoute});
    if (context_.report.failed()) return false;
    const JsonText survey(answer.body);
    const auto is_lost = [&](const std::string& node) {
      return lost_.contains(number_in(survey.text(node)));
    };
    if (answer.status != 200 || !std::ranges::all_of(survey.elements("/silent"), is_lost)) continue;
    std::vector<std::string> groups;
    for (const std::string& lost : survey.elements("/lost")) {
      groups.push_back(survey.text(lost + "/id"));
      const GroupId group(number_in(groups.back()));
      give_up(group, has_surviving_voter(group));
    }
    if (groups.empty()) return true;
    needs_repair_ = true;
    answer = ask_as_operator(
        any_survivor(), {"POST",
                         kRecoveryRoute,
                         {},
                         fmt::format(R"({{"accept_data_loss":{},"lost":{}}})", groups, machines)});
    if (answer.status != 200) continue;
    context_.report.reached(groups.size() < logs_.groups().size()
                                ? "all protocols: some groups were recovered"
                                : "all protocols: all groups were recovered");
    return true;
  }
  context_.fail("liveness", "recovery", "the recovery did not succeed: " + answer.body);
  return false;
}

bool Disaster::await_repair(sim::TrueTime limit) {
  while (loss_.phase() == DataLoss::Phase::recovered) {
    if (now() >= limit || !context_.run_for(milliseconds(200))) return false;
    look_at_repair();
  }
  return true;
}

void Disaster::look_at_repair() {
  if (needs_repair_) {
    const HttpResponse answer = ask_as_operator(any_survivor(), {.target = kRecoveryRoute});
    if (answer.status != 200) return;
    if (JsonText(answer.body).text("/repair/state") != "done") return;
  }
  loss_.note_repair();
}

// --- restore ---

bool Disaster::back_up_and_restore() {
  const auto backup = back_up(draft_.has("partial_restore"));
  if (!backup) return false;
  pause_moves(true);
  cluster_id_ = "restored";
  const auto end_outage =
      storm_.nemesis().strike_until({.kind = FaultKind::crash_all, .targets = {}}, "for a restore");
  storm_.end_epoch();
  if (!restore(*backup)) return false;
  cluster_.start();
  if (storm_.options().probes) storm_.probes().start();
  end_outage();
  return !storm_.options().places_groups || turn_placement_on(context_, cluster_);
}

std::optional<Bytes> Disaster::back_up(bool is_partial) {
  if (is_partial) {
    if (!await_copies()) return std::nullopt;
    lose_machines(2);
  }
  const HttpRequest request{
      .target = fmt::format("/admin/api/v1/cluster/backup{}", is_partial ? "?partial=true" : "")};
  const sim::TrueTime limit = now() + kOperatorBound;
  HttpResponse answer;
  while (answer.status != 200) {
    if (now() > limit) {
      context_.fail("liveness", "backup", "no backup was taken: " + answer.body);
    }
    if (!context_.run_for(milliseconds(100))) return std::nullopt;
    if (!is_partial) copied_until_ = now();
    answer = ask_as_operator(any_survivor(), request);
  }
  context_.run_for(milliseconds(chance_.choose(300)));
  return answer.body;
}

bool Disaster::restore(const Bytes& backup) {
  const bool with_placement = storm_.options().places_groups;
  if (lost_.empty()) loss_.strike(now());
  lost_.clear();
  for (sim::Machine* const node : cluster_.machines()) node->disk().wipe();
  storage::Identity identity{.cluster_id = cluster_id_, .node_id = {}};
  for (std::size_t id = 1; id <= founders_; ++id) identity.founders[NodeId(id)] = Incarnation(id);
  std::optional<Result<admin::backup::Summary>> summary;
  for (const auto& [id, incarnation] : identity.founders) {
    identity.node_id = id;
    identity.incarnation = incarnation;
    sim::Machine& machine = cluster_.machine(id.value);
    machine.start([&](Env& env) {
      admin::Restore work(env, identity, with_placement ? std::optional(3) : std::nullopt);
      const auto taken = work.put(backup);
      summary = taken ? work.finish() : taken.error();
    });
    const bool has_ended = context_.demand("restore", "a restore did not end", kOperatorBound,
                                           [&] { return !machine.is_running(); });
    machine.kill();
    if (has_ended && !*summary) context_.fail("restore", "refused", summary->error().message);
    if (context_.report.failed()) return false;
  }
  const std::vector<GroupId> absent = (*summary)->header.absent();
  for (const GroupId group : absent) give_up(group, /*has_replica=*/false);
  needs_repair_ = !absent.empty();
  context_.report.reached(needs_repair_ ? "all protocols: a partial backup was restored"
                                        : "all protocols: a whole backup was restored");
  loss_.give_up({}, copied_until_);
  loss_.note_recovery(now());
  return true;
}

}  // namespace

void add_disaster(StormDraft& draft) {
  draft.allow_calm();
  draft.options.keeps_writes = false;
  draft.configure([](NodeConfig& config) {
    config.admin_token = kOperatorToken;
    config.bootstrap_wait = milliseconds(100);  // It also sets how soon a node dials its peers.
    config.request_timeout = seconds(1);        // A survey waits for an election timeout.
  });
  draft.add_episode<Disaster>();
}

}  // namespace keelson::scenarios
