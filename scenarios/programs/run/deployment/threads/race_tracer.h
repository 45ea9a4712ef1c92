// RaceTracer: guesses the second line of a race from one run. While a thread is delayed, it notes
// the places that other threads pass, and later picks the one that uses the same memory. It only
// looks, so the run is the same with and without it. needed_delays.cc finds the line by experiment.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/base/thread_events.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"
#include "scenarios/programs/run/deployment/threads/source_texts.h"
#include "sim/true_time.h"

namespace keelson::programs {

// Writes the stops of threads at slow places down as scripts.

struct ThreadStop {
  std::string machine;
  std::string line;         // "bank.c:14".
  std::string instruction;  // "bank+0x11c9". In an interpreter, it is the line again.
  sim::Duration time;       // It counts from the storm's start.
  sim::Duration length;
};

// Returns ScriptRecord::drafts. Those with lines and without times come first, since they survive
// the most edits. REQUIRES: the stops are in the order of their times.
std::vector<std::vector<std::string>> scripts_of_stops(const std::vector<ThreadStop>& stops);

// A report is of no use with more places than this.
inline constexpr std::size_t kMaxExplainedPlaces = 4;

// True for the start or the end of an operation of Node.
bool is_asynchronous(const packaged::AgentPlace& place);

class RaceTracer final : public ScopedWatcher {
 public:
  RaceTracer(scenarios::RunContext& context, const PlaceScope& scope, bool is_on);

  // Machine code has the first three, and an agent gives the line.
  struct Spot {
    packaged::MappedCode code = {};
    std::uint64_t offset = 0;
    std::optional<packaged::Touch> touch = {};
    packaged::SourceLine line = {};

    packaged::SourceLine source_line() const;
    scenarios::ThreadAtLine describe(int thread, SourceTexts& texts) const;
  };
  void begin_stop(const std::string& place, const packaged::WatchedThread& thread, Spot spot,
                  Duration length);
  // An agent's stop ends by itself.
  void end_stop(const packaged::WatchedThread& thread);

  // See SlowPlaces::explain_failure().
  std::vector<scenarios::Race> explain_failure();

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override {
    return functions_.places_in(code, running);
  }
  Next on_visit(packaged::Visit& visit) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;

 private:
  struct Passage {
    int thread = 0;
    sim::TrueTime at;
    Spot spot;
  };
  struct Stop {
    std::string place;
    std::uint32_t machine = 0;
    Passage own;
    Duration length = {};
    sim::TrueTime until;
    std::vector<Passage> others = {};
  };

  // Returns false if no thread stands.
  bool note(const packaged::WatchedThread& thread, const Spot& spot);
  scenarios::Race race_at(const std::string& place) const;

  scenarios::RunContext& context_;
  bool is_on_;
  const bool writes_script_;
  std::vector<ThreadStop> script_stops_;
  bool has_begun_stop_ = false;  // The agent that asks now is about to wait, and has not passed.
  EnteredFunctions functions_;
  std::map<std::string, std::uint64_t> counts_;  // The number of stops, by place.
  std::vector<Stop> stops_;                      // The first few of each place.
};

}  // namespace keelson::programs
