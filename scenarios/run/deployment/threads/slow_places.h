// SlowPlaces: makes a share of a program's places slow for the threads that come there. START HERE.
//
// A race needs one thread to stand between two of its steps while another passes. A slow place does
// that for all threads at once, however far it is from a system call. The choices are:
//
//   places/FILE        the nth says whether the file's nth KiB gets breakpoints
//   preempt/at/PLACE   the first says how slow the place is, and each later one decides a visit
//
// The baseline's survey and the plan only set the probabilities. So a .repro file
// needs neither, and shrinks to three choices for each stop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "scenarios/run/deployment/threads/place_plan.h"
#include "scenarios/run/deployment/threads/place_survey.h"
#include "scenarios/run/deployment/threads/race_tracer.h"
#include "scenarios/stage/scenario.h"

namespace keelson::programs {

inline constexpr std::string_view kPlaceStreams = "preempt/at/";

class SlowPlaces final : public ScopedWatcher {
 public:
  // The references outlive this object. Files that `known` lacks are searched blindly. A replay
  // with few choices traces its races even without `traces`.
  SlowPlaces(scenarios::RunContext& context, const PlaceScope& scope, const KnownPlaces& known,
             const PlacePlan& plan, bool traces);

  // REQUIRES: the machine's kernel runs.
  void watch(const sim::Machine& machine);
  // Call it once, if the run has failed. Returns the lines that it has added to the failure.
  std::string explain_failure() { return tracer_.explain_failure(); }

  // It is told of each stop, with the place's number in `known` if it has one.
  std::function<void(int thread, Duration length, std::optional<std::uint64_t> place)> on_stop;

  packaged::Offsets places_in(const packaged::MappedCode& code,
                              const packaged::Offsets& running) override;
  Next on_visit(packaged::Visit& visit) override;
  std::optional<Duration> on_agent(const packaged::WatchedThread& thread,
                                   const packaged::AgentPlace& place) override;

 private:
  struct Place {
    std::string name;
    sim::ChoiceStream* stream = nullptr;
    std::uint64_t level = 0;  // 0: it is not slow.
    const KnownPlaces::Place* known = nullptr;
    std::uint64_t visits = 0;
    bool has_main_thread = false;        // In Go and Node, the first thread does ordinary work.
    std::map<int, Duration> stood = {};  // By thread.
  };

  // These return a probability in a million.
  std::uint32_t rate_for(packaged::Author author) const;
  std::uint32_t rate_of_block(const packaged::MappedCode& code, std::uint64_t begin) const;
  std::uint32_t rate_of_stop(Place& place, const packaged::WatchedThread& thread);

  Place draw_place(const std::string& name, std::uint32_t per_million);
  // Returns 0 if the thread goes on.
  Duration draw_stop(Place& place, const packaged::WatchedThread& thread);

  scenarios::RunContext& context_;
  const KnownPlaces& known_;
  PlacePlan plan_;
  RaceTracer tracer_;
  std::map<std::uint64_t, packaged::Offsets> chosen_;  // By the shape of the file.
  std::map<std::pair<std::uint64_t, std::uint64_t>, Place> in_files_;
  std::map<std::string, Place> of_agents_;
  std::map<std::pair<std::uint32_t, int>, Duration> stood_;  // By machine and thread.
  const Place* last_stop_ = nullptr;
  sim::TrueTime stops_end_at_;
  Duration any_stood_ = {};  // Stops that overlap count once.
};

}  // namespace keelson::programs
