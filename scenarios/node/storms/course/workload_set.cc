#include "scenarios/node/storms/course/workload_set.h"

#include <algorithm>

#include "core/base/check.h"
#include "scenarios/node/cluster/catch_up_wait.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

bool WorkloadSet::start() {
  for (const Clients& each : all_) each.workload->start();
  return std::ranges::all_of(all_, [this](const Clients& each) {
    return demand_of(each, each.demands.no_set_up, [&] { return each.workload->is_set_up(); });
  });
}

void WorkloadSet::set_resting(bool do_rest) {
  for (const Clients& each : all_) each.workload->set_resting(do_rest);
}

void WorkloadSet::stop() {
  set_resting(false);  // Their last look is work, too.
  for (const Clients& each : all_) each.workload->stop();
}

void WorkloadSet::check() {
  for (const Clients& each : all_) {
    if (!context_.report.failed()) each.workload->check();
  }
}

bool WorkloadSet::finish_before_loss() {
  CHECK(finished_ == nullptr);
  finished_ = std::make_unique<WorkloadSet>(context_);
  for (Clients& each : std::exchange(all_, {})) {
    std::vector<Clients>& place = each.demands.outlasts_loss ? all_ : finished_->all_;
    place.push_back(std::move(each));
  }
  finished_->stop();
  if (finished_->settle()) finished_->check();
  return !context_.report.failed();
}

bool WorkloadSet::settle() {
  for (const Clients& each : all_) each.workload->settle();
  return std::ranges::all_of(all_, [this](const Clients& each) {
    const auto has_ended = [&] {
      return each.workload->is_settled() && each.workload->has_stopped();
    };
    return demand_of(each, each.demands.no_end, has_ended);
  });
}

bool WorkloadSet::demand_of(const Clients& clients, const std::string& what,
                            const std::function<bool()>& condition) {
  CatchUpWait wait(context_, clients.demands.bound);
  if (wait.demand(clients.demands.protocol, what, condition)) return true;
  // The clients of another workload may have been refused since.
  if (!clients.workload->last_failure().empty())
    Cluster::note_refusal(context_.world, clients.workload->last_failure());
  return false;
}

}  // namespace keelson::scenarios
