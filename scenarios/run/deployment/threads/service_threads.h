// ServiceThreads: gives the services of a storm their slow places, and explains a service that
// has stopped answering. A service has no baseline, so its places are chosen blindly.
#pragma once

#include <functional>
#include <optional>

#include "scenarios/run/deployment/threads/coverage_watcher.h"
#include "scenarios/run/deployment/threads/scripted_places.h"
#include "scenarios/run/deployment/threads/slow_places.h"

namespace keelson::programs {

class ServiceThreads {
 public:
  // The references outlive this object. `faults` returns null before the storm.
  ServiceThreads(Deployment& deployment, const Supervision& supervision, bool has_slow_places,
                 std::function<AimedFaults*()> faults);

  // Call it before each program starts.
  void prepare(const sim::Machine& machine);
  // Call it when the run has ended, while its machines are up. It may let the world run.
  void finish();

 private:
  bool is_service(const sim::Machine& machine, std::string_view program) const;
  void explain_silence();

  Deployment& deployment_;
  const Supervision& supervision_;
  const KnownPlaces none_known_ = {};
  ScriptedPlaces scripted_;
  std::optional<SlowPlaces> slow_;
  std::optional<CoverageWatcher> coverage_;
};

}  // namespace keelson::programs
