// SlowPlaces: makes a share of a program's places slow for the threads that come there. START HERE.
//
// A race needs a delay between two steps of one thread, while another passes. A slow place does
// that for all threads at once, however far it is from a system call. The choices are:
//
//   places/FILE        the nth says whether the file's nth KiB gets breakpoints
//   preempt/at/PLACE   the first says how slow the place is, and each later one decides a visit
//   places/of/python   says whether the standard library's code for threads has places
//
// The exit of a process is a place, too. fresh_starts.h says how hot code is searched.
// The baseline's survey and the plan only set the probabilities. So a .repro file
// needs neither, and shrinks to three choices for each stop.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/scenario.h"
#include "scenarios/base/suite_part.h"
#include "scenarios/programs/run/deployment/threads/place_survey.h"
#include "scenarios/programs/run/deployment/threads/race_trial.h"
#include "sim/choices.h"

namespace keelson::programs {

// Level 1 waits for 12 to 33 us, and each further level four times as long.
inline constexpr std::uint64_t kSlowLevels = 7;

// PlacePlan: how one seed slows places down. Each way finds some races and hides others, so seeds
// take turns with them. A plan only sets probabilities, so changing one breaks no .repro file.
struct PlacePlan {
  std::uint32_t share = 0;  // So many of a million places are slow.
  std::uint64_t fastest_level = 1;
  std::uint64_t slowest_level = 1;
  std::uint32_t stops = 1'000'000;  // So many of a million visits to them wait.
  bool is_exclusive = false;        // While threads stand at one place, all others are fast.

  std::uint64_t budget = 0;  // About so many places that run get a breakpoint.
  bool has_libraries = false;
  // If the thread that starts the others is held up, they may not overlap any more.
  bool spares_starters = false;
  enum class Threads : std::uint8_t { all, not_first, half } threads = Threads::all;
  std::uint64_t salt = 0;           // It picks that half.
  bool follows_one_thread = false;  // It is the one that makes the late start.
  // Only the few places near it are slow, so that other delays do not undo theirs.
  std::optional<std::uint64_t> focus = {};
  const scenarios::ChangedLines* aim = nullptr;  // The same holds for these lines.

  bool is_focused() const { return focus || aim != nullptr; }
};

// Consecutive turns get different ways.
PlacePlan draw_place_plan(sim::Choices& choices, std::uint64_t turn);
// Adapts the plan to a run whose delays begin at a chosen visit (fresh_starts.h).
PlacePlan for_late_start(const PlacePlan& plan);

inline constexpr std::string_view kEndOfExitPlace = ":exit";

class SlowPlaces final : public ScopedWatcher {
 public:
  // The references outlive this object. Files that `known` lacks are searched blindly. A replay
  // with few choices traces its races even without `traces`.
  SlowPlaces(scenarios::RunContext& context, const PlaceScope& scope, const KnownPlaces& known,
             const PlacePlan& plan, bool traces);

  // REQUIRES: the machine's kernel runs.
  void watch(const sim::Machine& machine);
  // Call it once, if the run has failed. Returns the races that it has added to the failure.
  std::vector<scenarios::Race> explain_failure() { return tracer_.explain_failure(); }

  // No thread is delayed until the first call of start_afresh(), which should come at this offset.
  void wait_for_start(std::uint64_t offset);
  // The slow places forget the visits that they have had.
  void start_afresh(int thread);

  // It is told of each delay, with the place's number in `known` if it has one. It may change the
  // length.
  std::function<void(PlaceDelay& delay, std::optional<std::uint64_t> place)> on_delay;
  // It is told once of each place of the user's that a thread passes while another one waits.
  std::function<void()> on_overtake;

  std::uint64_t round_for(const packaged::WatchedThread& thread) override;
  Duration before_exit(const packaged::WatchedThread& thread, bool could_another_run) override;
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
    std::uint64_t choices = 0;
    std::uint64_t visits = 0;            // Since the last fresh start.
    bool has_main_thread = false;        // In Go and Node, the first thread does ordinary work.
    std::map<int, Duration> stood = {};  // By thread.
    bool has_overtaken = false;
  };

  // These return a probability in a million.
  std::uint32_t rate_for(packaged::Author author) const;
  std::uint32_t rate_of_block(const packaged::MappedCode& code, std::uint64_t begin) const;
  std::uint32_t share_of_slow(const packaged::SourceLine& line) const;
  std::uint32_t rate_of_stop(Place& place, const packaged::WatchedThread& thread);

  void find_focus(const packaged::MappedCode& code);
  Place draw_place(const std::string& name, const PlacePlan& plan, std::uint32_t per_million);
  bool add_if_slow(const packaged::MappedCode& code, std::uint64_t offset, bool is_users);
  // Returns 0 if the thread goes on.
  Duration draw_stop(Place& place, const packaged::WatchedThread& thread, std::uint32_t rate,
                     std::uint64_t task, const std::function<RaceTracer::Spot()>& spot);
  RaceTracer::Spot spot_of(const packaged::Visit& visit) const;
  bool has_python_library();

  scenarios::RunContext& context_;
  const KnownPlaces& known_;
  PlacePlan plan_;
  const bool traces_;
  RaceTracer tracer_;
  std::uint64_t round_ = 1;
  bool is_waiting_ = false;
  std::uint64_t offset_of_start_ = 0;
  std::set<std::uint64_t> in_focus_;  // They are offsets in the file that is being drawn.
  int only_thread_ = 0;               // If it is not 0, other threads are seldom delayed.
  std::optional<bool> has_python_library_;
  std::map<std::string, Place> exits_;
  std::map<std::uint64_t, packaged::Offsets> chosen_;  // By the shape of the file.
  std::map<std::pair<std::uint64_t, std::uint64_t>, Place> in_files_;
  std::map<std::string, Place> of_agents_;
  std::map<std::pair<std::uint32_t, int>, Duration> stood_;  // By machine and thread.
  const Place* last_stop_ = nullptr;
  sim::TrueTime stops_end_at_;
  Duration any_stood_ = {};  // Stops that overlap count once.
};

}  // namespace keelson::programs
