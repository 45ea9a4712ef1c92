// TourWorkload: clients draw tours (README.md) and send each step to a drawn node. It has its own
// machines, choices and names, so it can run beside other workloads.
//
// REQUIRES: no acknowledged write is given up, as by a recovery, and the region is us-east-1.
#pragma once

#include <vector>

#include "core/runtime/env.h"
#include "scenarios/base/report.h"
#include "scenarios/node/tours/tour.h"
#include "scenarios/node/tours/tour_options.h"
#include "scenarios/node/workloads/workload.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::scenarios {

// Returns the built-in tours that such a cluster can run.
std::vector<const tours::Tour*> tours_for(const TourOptions& options);

class TourWorkload : public Workload {
 public:
  // Adds the machines tour1, tour2, ... to the world. The references outlive it.
  TourWorkload(sim::World& world, Report& report, TourOptions options);

  void start() override;
  bool has_stopped() const override { return working_ == 0; }
  // Each answer was checked when it came.
  void check() override {}

 private:
  void run_tours(Env& env, sim::Machine& machine);
  void run_last_tour(Env& env, sim::Machine& machine);

  sim::World& world_;
  Report& report_;
  const TourOptions options_;
  std::vector<sim::Machine*> machines_;
  std::size_t working_ = 0;
  sim::TrueTime end_ = sim::TrueTime::end();  // The tours that began in the storm end by then.
};

}  // namespace keelson::scenarios
