// RequestWorkload: the clients of client.h in a storm. They have their own machines and names, so
// they can run beside other workloads.
//
// REQUIRES: no acknowledged write is given up, and the nodes accept parts of 32 bytes.
#pragma once

#include "scenarios/base/report.h"
#include "scenarios/node/tours/tour_options.h"
#include "scenarios/node/workloads/workload.h"
#include "sim/world.h"

namespace keelson::scenarios::requests {

class RequestWorkload : public Workload {
 public:
  // Adds the machines drawn1, drawn2, ... to the world. The references outlive it.
  RequestWorkload(sim::World& world, Report& report, TourOptions options);

  void start() override;
  bool has_stopped() const override { return working_ == 0; }
  // Each answer was checked when it came, and other clients demand progress.
  void settle() override { is_settled_ = true; }
  void check() override {}

 private:
  void work(Env& env, sim::Machine& machine);

  sim::World& world_;
  Report& report_;
  const TourOptions options_;
  std::vector<sim::Machine*> machines_;
  std::size_t working_ = 0;
};

}  // namespace keelson::scenarios::requests
