// The course of a storm: the set-up, safety under faults, and progress afterwards.
#include <algorithm>

#include "scenarios/node/cluster/patience.h"
#include "scenarios/node/storms/storm.h"
#include "scenarios/node/workloads/spread_groups.h"
#include "sim/side_by_side.h"

namespace keelson::scenarios {

using std::chrono::milliseconds;
using std::chrono::seconds;

void Storm::add(std::unique_ptr<Workload> workload, WorkloadDemands demands) {
  Workload& added = *workload;
  demands.bound = stretched(demands.bound, config().election_timeout);
  workloads_.add(added, std::move(demands), std::move(workload));
}

void Storm::run(Workload* workload, const StagedStorm& words) {
  if (workload != nullptr) {
    workloads_.add(*workload, {words.protocol, words.no_set_up, words.no_end});
  }
  if (!set_up() || !tell_episodes(&Episode::before_faults) || !workloads_.start()) return;
  if (!workloads_.is_empty() && context_.choices.stream("storm/has holds").chance(400'000)) {
    holds_.start();
  }
  rage();
  holds_.stop();
  context_.report.reached("storm: a batch was held after its read", holds_.count());
  if (context_.report.failed()) return;
  heal();
  workloads_.stop();
  if (!tell_episodes(&Episode::after_healing)) return;
  if (options_.changes_members() && !settle_membership()) return;
  demand_progress();
  if (context_.report.failed() || !workloads_.settle() || !tell_episodes(&Episode::at_rest)) return;
  stop_orderly();
  check();
  workloads_.check();
}

// Returns false if the run has failed.
bool Storm::tell_episodes(void (Episode::*step)()) {
  for (const auto& episode : episodes_) {
    if (!context_.report.failed()) (*episode.*step)();
  }
  return !context_.report.failed();
}

bool Storm::play_episodes() {
  const auto play_alone = [this](Episode::Turn turn) {
    for (const auto& episode : episodes_) {
      if (episode->turn() == turn && !context_.report.failed()) episode->play();
    }
    return !context_.report.failed();
  };
  if (!play_alone(Episode::Turn::first)) return false;
  std::vector<std::function<void()>> together;
  for (const auto& episode : episodes_) {
    if (episode->turn() == Episode::Turn::together) together.emplace_back([&] { episode->play(); });
  }
  if (together.size() > 1) context_.report.reached("storm: episodes overlapped");
  sim::run_side_by_side(context_.world, together);
  return play_alone(Episode::Turn::last);
}

bool Storm::set_up() {
  cluster_.start();
  if (drawn_.is_spread && !spread_groups(context_, cluster_)) return false;
  s3_->start();
  const bool is_up = context_.demand("set-up", "a healthy cluster took no writes",
                                     stretched(seconds(20), config().election_timeout),
                                     [this] { return s3_->is_set_up(); });
  if (is_up && options_.probes) probes_->start();
  return is_up;
}

void Storm::rage() {
  nemesis_->start();
  oracles_.start();
  if (operator_) operator_->start();
  if (shard_operator_) shard_operator_->start();
  rage_began_ = context_.world.now();
  rage_ends_ = rage_began_ + options_.safety_span;
  if (options_.stop_clocks_per_thousand > 0) watch_for_leaders(0);
  if (play_episodes()) context_.run_until(std::max(rage_ends_, context_.world.now()));
  for (const auto& [kind, count] : nemesis_->begun()) {
    context_.report.count(name_of(kind), count);
  }
}

bool Storm::calm_down() {
  nemesis_->hold(std::chrono::hours(1));
  const auto are_up = [this] {
    for (std::size_t number = 1; number <= cluster_.size(); ++number) {
      if (!config().peers.contains(machine_of(cluster_.id_of(number)))) continue;
      Node* const node = cluster_.node(number);
      if (node == nullptr || node->coordinator().is_draining()) return false;
    }
    return true;
  };
  // A node may have been told to stop, or have met a disk error, and not have ended yet.
  return context_.run_for(milliseconds(100)) &&
         context_.demand("start", "after faults ended, a node did not start", seconds(20), are_up);
}

void Storm::rage_on(Duration span) {
  nemesis_->resume(span);
  nemesis_->prolong(context_.world.now() + span - rage_began_);
  rage_ends_ = std::max(rage_ends_, context_.world.now() + span);
}

void Storm::let_clients_rest(bool do_rest) {
  s3_->set_resting(do_rest);
  workloads_.set_resting(do_rest);
}

bool Storm::prepare_for_loss() {
  s3_->stop();
  if (!workloads_.finish_before_loss() ||
      !context_.demand("no progress", "in a calm cluster, a client did not get its answer",
                       options_.liveness_bound, [this] { return s3_->has_stopped(); })) {
    return false;
  }
  s3_->check();
  return !context_.report.failed();
}

void Storm::heal() {
  s3_->stop();
  if (operator_) operator_->stop();
  if (shard_operator_) shard_operator_->stop();
  core_.heal(*nemesis_);
}

bool Storm::settle_membership() {
  operator_->settle();
  if (!context_.demand("membership", "after faults ended, the groups did not get one membership",
                       options_.liveness_bound, [this] { return operator_->is_settled(); })) {
    return false;
  }
  std::vector<std::size_t> voters;
  for (const NodeId voter : operator_->voters()) voters.push_back(voter.value - 1);
  core_.set_nodes(std::move(voters));
  return true;
}

void Storm::demand_progress() {
  if (!core_.demand_leader() ||
      !context_.demand("no progress", "after faults ended, a client did not get its answer",
                       options_.liveness_bound, [this] { return s3_->has_stopped(); })) {
    return;
  }
  if (shard_operator_ && !core_.demand_settled_shards(*shard_operator_)) return;
  if (core_.demand_whole_service()) core_.demand_undisturbed_leader(*nemesis_);
}

void Storm::check() {
  oracles_.check();
  if (!context_.report.failed() && options_.keeps_writes) s3_->check();
}

// Looks every millisecond whether somebody new leads.
void Storm::watch_for_leaders(std::size_t reigns_seen) {
  if (nemesis_->is_over()) return;
  const auto leader = latest_leader();
  if (leader && claim().reigns().size() > reigns_seen) {
    reigns_seen = claim().reigns().size();
    sim::ChoiceStream& chance = context_.choices.stream("storm/strike");
    chance.begin_item();
    if (chance.chance(options_.stop_clocks_per_thousand * 1000)) {
      stop_clock_of_leader(*leader);
    };
  }
  context_.world.at(context_.world.now() + milliseconds(1),
                    [this, reigns_seen] { watch_for_leaders(reigns_seen); });
}

// It is cut off for about as long as the others need to elect another, but not for so long that
// they give up its connections: what they had answered before comes late, to a leader whose clock
// says that no time has passed.
void Storm::stop_clock_of_leader(std::size_t leader) {
  sim::ChoiceStream& chance = context_.choices.stream("storm/strike");
  const Duration step = config().election_timeout / 100;
  const Duration delay = step * static_cast<std::int64_t>(chance.choose(200));
  FaultAction isolation;
  isolation.kind = FaultKind::isolate;
  isolation.duration = step * static_cast<std::int64_t>(100 + chance.choose(150));
  isolation.targets = {leader};
  FaultAction freeze = isolation;
  freeze.kind = FaultKind::freeze_clock;
  freeze.duration += config().election_timeout / 2;
  context_.world.at(context_.world.now() + delay, [this, isolation, freeze] {
    // A frozen clock stays frozen for its whole span.
    if (context_.world.now() + freeze.duration >= rage_ends_) return;
    nemesis_->strike(freeze);
    nemesis_->strike(isolation);
  });
}

}  // namespace keelson::scenarios
