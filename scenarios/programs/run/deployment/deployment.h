// Deployment: the running system, as an Extension sees it.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/programs/description/run_settings.h"
#include "scenarios/programs/description/system.h"
#include "scenarios/programs/run/deployment/command.h"
#include "sim/machine.h"

namespace keelson::programs {

class AimedResets;

// No method suspends, and each may be called inside or outside a fiber.
class Deployment {
 public:
  virtual ~Deployment() = default;

  virtual scenarios::RunContext& context() = 0;
  virtual const System& system() const = 0;
  virtual const RunSettings& settings() const = 0;
  // REQUIRES: `name` is that of a machine or a client.
  virtual sim::Machine& machine(std::string_view name) = 0;

  // Runs the command on that machine or client, with its disk and its kernel. The promises about
  // crashes and printed lines apply to it, and a program that cannot be started fails the run. The
  // caller need not keep the returned pointer.
  virtual std::shared_ptr<RunningCommand> start(std::string_view machine, Command command) = 0;

  // Undoes all faults, restarts the machines that are down, and begins no fault for this long. It
  // does not make the storm longer.
  virtual void hold_faults(Duration span) = 0;
  // Ends the storm at the next call of Extension::on_storm(), at the latest.
  virtual void end_storm() = 0;

  // Returns what the services printed last, to be appended to the message of a failed start.
  virtual std::string last_lines() const = 0;

  // True while the span of hold_faults() lasts.
  virtual bool are_faults_held() const = 0;
  // Returns how long the system may take to answer after the storm.
  virtual Duration time_to_recover() const = 0;
  // Returns null unless a storm has begun.
  virtual const AimedResets* aimed_resets() const = 0;
  // Call it when a fault of an extension strikes that machine.
  virtual void note_fault(const std::string& machine) = 0;
  // Call it when a workload has recorded an acknowledged write.
  virtual void note_write() = 0;
  // Call it too if that write had a value to store, and the history has its invocation.
  virtual void note_stored_value(sim::TrueTime invoked_at) = 0;
};

}  // namespace keelson::programs
