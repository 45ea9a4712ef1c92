// ScriptedPlaces: lets a line of a script wait for a place, as in "aimed_park n1 before bank.c:14".
#pragma once

#include <functional>
#include <set>

#include "scenarios/programs/run/deployment/storm/aimed_faults.h"
#include "sim/kernel/places.h"

namespace keelson::programs {

class ScriptedPlaces final : public packaged::PlaceWatcher {
 public:
  // `faults` returns null before the storm. The system outlives this object.
  ScriptedPlaces(const System& system, std::function<AimedFaults*()> faults)
      : script_(system.script), faults_(std::move(faults)) {}

  bool is_needed() const;
  // Warns if the line that still waits names a place that no program has.
  void finish(scenarios::Report& report) const;

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  bool watches_file(const std::string& /*path*/) const override { return true; }
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  bool wants_agent(const packaged::WatchedThread& /*thread*/) override { return true; }
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;

 private:
  // Returns null unless a line waits for a place now.
  const ScriptStep* awaited() const;

  const std::vector<ScriptStep>& script_;
  const std::function<AimedFaults*()> faults_;
  std::set<std::string> found_;  // The sites that some program has.
};

}  // namespace keelson::programs
