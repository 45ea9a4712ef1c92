// ServiceThreads: gives the services of a storm their slow places, and explains a service that
// loops or has stopped answering. A service has no baseline, so its places are chosen blindly.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"
#include "scenarios/programs/run/deployment/threads/scripted_places.h"
#include "scenarios/programs/run/deployment/threads/slow_places.h"
#include "sim/kernel/hangs.h"

namespace keelson::programs {

// SpuriousWakeUps: ends some waits on condition variables without a signal. POSIX, C++, Rust and
// Java allow that, so a waiter must check its condition in a loop. Go and Python do not allow it.
class SpuriousWakeUps final : public ScopedWatcher {
 public:
  // It strikes in `runs_per_million`. The context outlives this object.
  SpuriousWakeUps(scenarios::RunContext& context, PlaceScope scope, std::uint32_t runs_per_million);

  // Returns the place of each wait that it has ended, such as "take at queue.c:14".
  const std::vector<std::string>& places() const { return places_; }

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& path) const override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool wants_agent(const packaged::WatchedThread& /*thread*/) override { return false; }

 private:
  scenarios::RunContext& context_;
  const bool is_on_;
  std::vector<std::string> places_;
};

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
