// Tested by tests/scenarios/programs/test_failovers.py.
#include "scenarios/programs/run/deployment/storm/failover_watch.h"

#include <algorithm>

#include "scenarios/base/controls.h"
#include "scenarios/programs/description/storm_fit.h"
#include "sim/network/sim_network.h"

namespace keelson::programs {

FailoverWatch::FailoverWatch(Deployment& deployment, Roles& roles)
    : deployment_(deployment), world_(deployment.context().world), roles_(roles) {}

void FailoverWatch::start() {
  if (!may_fail_over(deployment_.system())) return;
  deployment_.context().report.count(scenarios::kFailovers, 0);
  look();
}

void FailoverWatch::note_write(const std::string& server, sim::TrueTime asked_at) {
  sim::TrueTime& last = last_writes_[server];
  last = std::max(last, asked_at);
  if (on_write_) on_write_();
}

bool FailoverWatch::has_served(sim::TrueTime since) const {
  return last_writes_.empty() ||
         std::ranges::any_of(last_writes_, [&](const auto& each) { return each.second > since; });
}

bool FailoverWatch::is_replaced(std::size_t node, sim::TrueTime since) const {
  if (deployment_.system().leader && roles_.has_had_claim()) return roles_.leader() != node;
  return std::ranges::any_of(last_writes_, [&](const auto& each) {
    return each.first != roles_.name(node) && each.second > since;
  });
}

void FailoverWatch::look() {
  // A stored script means the roles as the storm's own looks have guessed them.
  if (deployment_.system().script.empty()) roles_.look_at_traffic();
  roles_.has_had_claim() ? count_by_claims() : count_by_writes();
  world_.at(world_.now() + std::chrono::milliseconds(50), [this] { look(); });
}

void FailoverWatch::count_by_claims() {
  if (claimed_leader_ && claimed_leader_ != roles_.leader()) {
    deployment_.context().report.count(scenarios::kFailovers);
  }
  claimed_leader_ = roles_.leader();
}

// A changed guess proves nothing. The writes must stop when the guessed leader goes away, and go on
// before it is back.
void FailoverWatch::count_by_writes() {
  const sim::TrueTime now = world_.now();
  const StormFit& fit = deployment_.settings().fit;
  const Duration shortest_stop = expected_failover(deployment_.system(), fit) / 8;
  for (std::size_t node = 0; node < roles_.size(); ++node) {
    if (is_away(node)) all_present_since_ = now;
  }
  // Of two machines, the busier one may just pass requests on.
  const bool can_guess = roles_.size() > 2 || fit.failover > Duration();
  if (can_guess && has_served(all_present_since_ + shortest_stop)) {
    guessed_leader_ = roles_.leader();
  }
  if (!guessed_leader_ || !is_away(*guessed_leader_)) return leader_left_at_.reset();
  if (!leader_left_at_) leader_left_at_ = now;
  if (!is_replaced(*guessed_leader_, *leader_left_at_)) return;
  if (now - *leader_left_at_ > shortest_stop) {
    deployment_.context().report.count(scenarios::kFailovers);
  }
  guessed_leader_.reset();
}

bool FailoverWatch::is_away(std::size_t node) const {
  const sim::Machine& machine = deployment_.machine(roles_.name(node));
  if (!machine.is_running() || machine.is_paused()) return true;
  sim::SimNetwork& network = world_.network();
  for (std::size_t other = 0; other < roles_.size(); ++other) {
    if (other == node) continue;
    const sim::Machine& peer = deployment_.machine(roles_.name(other));
    if (!network.is_cut(machine, peer) && !network.is_cut(peer, machine)) return false;
  }
  return true;
}

}  // namespace keelson::programs
