// ServiceThreads: gives the services of a storm their slow places, and explains a service that
// loops or has stopped answering. A service has no baseline, so its places are chosen blindly.
#pragma once

#include <functional>
#include <optional>

#include "scenarios/run/deployment/threads/scripted_places.h"
#include "scenarios/run/deployment/threads/slow_places.h"
#include "scenarios/run/deployment/threads/spurious_wake_ups.h"
#include "sim/kernel/hangs.h"

namespace keelson::programs {

class ServiceThreads final : private packaged::LoopWatcher {
 public:
  // The references outlive this object. `faults` returns null before the storm.
  ServiceThreads(Deployment& deployment, const Supervision& supervision, bool has_slow_places,
                 std::function<AimedFaults*()> faults);

  // Call it before each program starts.
  void prepare(const sim::Machine& machine);
  // Lets the world run until no service loops, or until a loop has failed the run. If clients
  // were answered beside the loop, it only warns.
  void wait_for_loops();
  // Call it when the run has ended, while its machines are up. It may let the world run.
  // With `is_service_down`, the failure has a likelier cause than the threads of the others.
  void finish(bool is_service_down);

 private:
  bool is_service(const sim::Machine& machine, std::string_view program) const;
  std::optional<std::uint64_t> calls_of_loop(const sim::Machine& machine,
                                             const std::string& program) const override;
  void on_loop(const sim::Machine& machine, int thread, Duration length) override;
  bool is_looping(const std::string& machine) const;
  std::vector<std::string> suspect_machines(bool is_service_down) const;
  void show_threads_of(const std::vector<std::string>& machines);

  Deployment& deployment_;
  const Supervision& supervision_;
  const KnownPlaces none_known_ = {};
  ScriptedPlaces scripted_;
  std::optional<SlowPlaces> slow_;
  std::optional<SpuriousWakeUps> wake_ups_;
  std::map<std::string, sim::TrueTime> last_loops_;  // A thread of the machine last looped then.
  // The run had so many operations at the last call of a loop, and has last had a new one then.
  std::uint64_t operations_ = 0;
  std::optional<sim::TrueTime> answered_at_;
};

}  // namespace keelson::programs
