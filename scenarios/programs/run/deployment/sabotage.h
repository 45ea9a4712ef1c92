// Sabotage: breaks the system after the storm, as the run's control says. In any other run it does
// nothing.
#pragma once

#include <deque>
#include <map>
#include <string>

#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/run/deployment/supervisor.h"

namespace keelson::programs {

class Sabotage {
 public:
  // The arguments outlive this object, and the world does not run after it is gone.
  Sabotage(scenarios::RunContext& context, const System& system, const ControlOfRun& control,
           const std::deque<Supervisor>& nodes)
      : context_(context), system_(system), control_(control), nodes_(nodes) {}

  // Call it before each start of a service.
  void prepare(sim::Machine& machine, packaged::Program& service) const;

  // Call these in this order, outside any fiber.
  void after_setup();
  void before_storm();
  void strike();

  // Call it for each acknowledged write.
  void note_write(sim::TrueTime asked_at);
  // Call it at the end, with the last time that a service exited by itself.
  void note_last_exit(sim::TrueTime at);

  bool has_struck() const { return has_struck_; }

 private:
  bool is_victim(const Supervisor& node) const;
  void copy_disks();

  scenarios::RunContext& context_;
  const System& system_;
  const ControlOfRun& control_;
  const std::deque<Supervisor>& nodes_;
  std::map<std::string, sim::DiskContent> copies_;  // By machine.
  bool has_struck_ = false;
  sim::TrueTime struck_at_;
};

}  // namespace keelson::programs
