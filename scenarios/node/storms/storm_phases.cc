// The course of a storm, and its first phase: the set-up, and safety under faults.
#include <algorithm>

#include "scenarios/node/storms/storm.h"
#include "scenarios/node/workloads/spread_groups.h"

namespace keelson::scenarios {

using std::chrono::milliseconds;
using std::chrono::seconds;

void Storm::add(std::unique_ptr<Workload> workload, WorkloadDemands demands) {
  Workload& added = *workload;
  clients_.push_back({added, std::move(demands), std::move(workload)});
}

void Storm::run(Workload* workload, const StagedStorm& words) {
  if (workload != nullptr) {
    clients_.push_back({*workload, {words.protocol, words.no_set_up, words.no_end}});
  }
  if (!set_up() || !tell_episodes(&Episode::before_faults) || !start_workloads()) return;
  rage();
  holds_.stop();
  context_.report.reached("storm: a batch was held after its read", holds_.count());
  if (context_.report.failed()) return;
  heal();
  for (const Clients& each : clients_) each.workload.stop();
  if (!tell_episodes(&Episode::after_healing)) return;
  if (members_change() && !settle_membership()) return;
  demand_progress();
  if (context_.report.failed() || !finish_workloads() || !tell_episodes(&Episode::at_rest)) return;
  stop_orderly();
  check();
  for (const Clients& each : clients_) {
    if (!context_.report.failed()) each.workload.check();
  }
}

bool Storm::start_workloads() {
  if (clients_.empty()) return true;
  for (const Clients& each : clients_) each.workload.start();
  for (const Clients& each : clients_) {
    const auto is_set_up = [&] { return each.workload.is_set_up(); };
    if (!demand_of(each, each.demands.no_set_up, is_set_up)) return false;
  }
  if (context_.choices.stream("storm/has holds").chance(400'000)) holds_.start();
  return true;
}

bool Storm::finish_workloads() {
  for (const Clients& each : clients_) each.workload.settle();
  return std::ranges::all_of(clients_, [this](const Clients& each) {
    const auto has_ended = [&] {
      return each.workload.is_settled() && each.workload.has_stopped();
    };
    return demand_of(each, each.demands.no_end, has_ended);
  });
}

bool Storm::demand_of(const Clients& clients, const std::string& what,
                      const std::function<bool()>& condition) {
  if (context_.demand(clients.demands.protocol, what, clients.demands.bound, condition))
    return true;
  const auto& failure = context_.report.failure();
  if (failure && failure->oracle == "liveness" && !clients.workload.last_failure().empty()) {
    context_.report.add_to_failure("; last of all, " + clients.workload.last_failure());
  }
  return false;
}

// Returns false if the run has failed.
bool Storm::tell_episodes(void (Episode::*step)()) {
  for (const auto& episode : episodes_) {
    if (!context_.report.failed()) (*episode.*step)();
  }
  return !context_.report.failed();
}

bool Storm::set_up() {
  cluster_->start();
  if (is_spread() && !spread_groups(context_, *cluster_)) return false;
  s3_->start();
  const bool is_up = context_.demand("set-up", "a healthy cluster took no writes", seconds(20),
                                     [this] { return s3_->is_set_up(); });
  if (is_up && options_.probes) probes_->start();
  return is_up;
}

void Storm::rage() {
  has_begun_ = true;
  nemesis_->start();
  if (lease_checks_) lease_checks_->start();
  if (operator_) operator_->start();
  if (shard_operator_) shard_operator_->start();
  rage_ends_ = context_.world.now() + options_.safety_span;
  if (options_.stop_clocks_per_thousand > 0) watch_for_leaders();
  if (tell_episodes(&Episode::play)) context_.run_until(std::max(rage_ends_, context_.world.now()));
  for (const auto& [kind, count] : nemesis_->begun()) {
    context_.report.count(name_of(kind), count);
  }
}

bool Storm::calm_down() {
  nemesis_->hold(std::chrono::hours(1));
  const auto are_up = [this] {
    for (std::size_t number = 1; number <= cluster_->size(); ++number) {
      if (!config_.peers.contains(machine_of(cluster_->id_of(number)))) continue;
      Node* const node = cluster_->node(number);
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
  rage_ends_ = std::max(rage_ends_, context_.world.now() + span);
}

void Storm::let_clients_rest(bool do_rest) {
  s3_->set_resting(do_rest);
  for (const Clients& each : clients_) each.workload.set_resting(do_rest);
}

// Looks every millisecond whether somebody new leads.
void Storm::watch_for_leaders() {
  if (nemesis_->is_over()) return;
  const auto leader = latest_leader();
  if (leader && claim_.reigns().size() > reigns_seen_) {
    reigns_seen_ = claim_.reigns().size();
    sim::ChoiceStream& chance = context_.choices.stream("storm/strike");
    chance.begin_item();
    if (chance.chance(options_.stop_clocks_per_thousand * 1000)) {
      stop_clock_of_leader(*leader);
    };
  }
  context_.world.at(context_.world.now() + milliseconds(1), [this] { watch_for_leaders(); });
}

// It is cut off for about as long as the others need to elect another, but not for so long that
// they give up its connections: what they had answered before comes late, to a leader whose clock
// says that no time has passed.
void Storm::stop_clock_of_leader(std::size_t leader) {
  sim::ChoiceStream& chance = context_.choices.stream("storm/strike");
  const Duration step = config_.election_timeout / 100;
  const Duration delay = step * static_cast<std::int64_t>(chance.choose(200));
  FaultAction isolation;
  isolation.kind = FaultKind::isolate;
  isolation.duration = step * static_cast<std::int64_t>(100 + chance.choose(150));
  isolation.targets = {leader};
  FaultAction freeze = isolation;
  freeze.kind = FaultKind::freeze_clock;
  freeze.duration += config_.election_timeout / 2;
  context_.world.at(context_.world.now() + delay, [this, isolation, freeze] {
    // A frozen clock stays frozen for its whole span.
    if (context_.world.now() + freeze.duration >= rage_ends_) return;
    nemesis_->strike(freeze);
    nemesis_->strike(isolation);
  });
}

}  // namespace keelson::scenarios
