// WorkloadSet: takes the workloads of a storm from their set-up to their checks.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/node/storms/course/storm_options.h"
#include "scenarios/node/workloads/workload.h"

namespace keelson::scenarios {

// The functions that return a bool run the world, and return false if the run has failed.
class WorkloadSet {
 public:
  explicit WorkloadSet(RunContext& context) : context_(context) {}

  // `owned` is the same workload, or null if the caller keeps it.
  void add(Workload& workload, WorkloadDemands demands, std::unique_ptr<Workload> owned = nullptr) {
    all_.push_back({&workload, std::move(demands), std::move(owned)});
  }
  bool is_empty() const { return all_.empty(); }

  bool start();
  void set_resting(bool do_rest);
  void stop();
  // REQUIRES: they were stopped, and the cluster is healthy.
  bool settle();
  void check();
  // Stops, settles and checks those that cannot go on after a loss of data.
  bool finish_before_loss();

 private:
  struct Clients {
    Workload* workload;
    WorkloadDemands demands;
    std::unique_ptr<Workload> owned;
  };

  bool demand_of(const Clients& clients, const std::string& what,
                 const std::function<bool()>& condition);

  RunContext& context_;
  std::vector<Clients> all_;
  std::unique_ptr<WorkloadSet> finished_;  // Their machines may still refer to them.
};

}  // namespace keelson::scenarios
