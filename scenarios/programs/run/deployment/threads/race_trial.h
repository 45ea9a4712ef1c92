// RaceTrial: changes the delays of a run more finely than choices can, for the experiments of a
// diagnosis. No such run is stored.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/programs/run/deployment/threads/race_tracer.h"

namespace keelson::programs {

// A thread comes to a place.
struct Passage {
  int thread = 0;
  std::uint64_t task = 0;  // See Visit::task().
  Instant at;
  RaceTracer::Spot spot;
  bool is_in_hot_loop = false;  // The passages that follow it may be missing.
};

struct PlaceDelay {
  using Id = std::pair<std::string, std::uint64_t>;  // The place, and the number of its choice.
  Id id;
  Duration length = {};
  Passage passage;
};

struct RaceTrial {
  bool traces = false;  // It finds the user's line of each delay, and guesses the other line.
  std::map<PlaceDelay::Id, Duration> lengths = {};

  // Lists the passages of other threads during the last part of one delay.
  struct Window {
    PlaceDelay::Id delay;
    Duration after = {};
    bool has_libraries = false;
    std::size_t free_passages = SIZE_MAX;  // The later ones let the delayed thread go first.
    int patience = 1;                      // They wait so many times as long and as often.
  };
  std::optional<Window> window = {};
  // This delay of another run is to come some lines earlier in the same thread.
  std::optional<PlaceDelay> moved = {};
};

class TrialWatcher final : public ScopedWatcher {
 public:
  // The references outlive this object, which fills `passages`.
  TrialWatcher(const PlaceScope& scope, const RaceTrial& trial, std::vector<Passage>& passages)
      : ScopedWatcher(scope), trial_(trial), passages_(passages) {}

  void on_delay(const PlaceDelay& delay);

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override {
    return functions_.places_in(code, running);
  }
  Next on_visit(packaged::Visit& visit) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;

 private:
  bool has_begun(Instant now) const;
  // Returns how long the thread waits, or nothing if the place is of no further interest. A delayed
  // thread needs `time_to_wake` to get going again.
  std::optional<Duration> pass(const packaged::WatchedThread& thread, const std::string& place,
                               Passage passage, Duration time_to_wake);

  const RaceTrial& trial_;
  std::vector<Passage>& passages_;
  EnteredFunctions functions_;
  std::optional<PlaceDelay> delay_;  // That of the window, once it has begun.
  std::map<std::string, int> visits_;
  std::optional<std::uint64_t> yielder_;
  bool has_moved_ = false;
  bool is_agent_delayed_ = false;  // The agent that asks now is about to wait, and has not passed.
};

}  // namespace keelson::programs
