// Extension: a part of a run that the system's description adds, such as a workload or an
// invariant. A new one is made for each run, and lives until the run's machines have stopped.
#pragma once

#include "sim/kernel/program.h"

namespace keelson::programs {

// The methods are called in this order, outside any fiber. Those named on_... may let the world run
// (RunContext::run_until). None is called once the run has failed.
class Extension {
 public:
  virtual ~Extension() = default;

  // All services are ready and all clients were answered. There are no faults yet.
  virtual void on_ready() {}
  // Called when the storm begins, and then every 500 ms while it lasts.
  virtual void on_storm() {}
  // All faults have just been undone. Machines that were down are booting.
  virtual void on_healed() {}
  // All health checks have passed again and all clients were answered.
  virtual void on_end() {}

  // Unlike the others, this is called in a fiber of `machine`, before each of its programs starts.
  // It may change the program, and must not suspend.
  virtual void prepare(const sim::Machine& /*machine*/, packaged::Program& /*program*/) {}

  // Asked when the storm's time is over, and then every 500 ms. It goes on while one returns true.
  virtual bool needs_more_storm() { return false; }

  // It works like Deployment::last_lines(), and may be called at any moment.
  virtual std::string last_lines() const { return ""; }

  // These work like those of Clients. A burst comes during the storm, and the tour after on_end().
  virtual void begin_burst(std::size_t /*writes*/) {}
  virtual bool is_bursting() const { return false; }
  virtual bool can_read_all() const { return false; }
  virtual bool read_all(const std::string& /*away*/, Duration /*within*/) { return false; }
};

}  // namespace keelson::programs
