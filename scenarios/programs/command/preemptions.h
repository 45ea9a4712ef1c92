// Preemptions: decides where the threads of a tested command are preempted.
//
// A chance is a *stretch*: 16 system calls of one thread, while another thread or process could
// race with it. Each preemption is one choice, from the stream "preempt/PROGRAM N/THREAD".
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "scenarios/base/chances.h"
#include "scenarios/base/scenario.h"
#include "scenarios/programs/run/processes.h"

namespace keelson::programs {

// How long a thread was held up after one call.
struct ThreadDelay {
  std::string stream;
  std::uint64_t call = 0;
  Duration length = {};
  std::string program = {};
};

class Preemptions {
 public:
  // A run has one style. Only a diagnosis uses plain delays. With slow places, this class does
  // nothing. .repro files store these numbers.
  enum class Style : std::uint8_t {
    walks,
    far_stops,
    pauses,
    plain_delays,
    slow_threads,
    slow_places
  };

  // The references outlive this object, which adds to `delays`. A replay has a style of its own.
  Preemptions(scenarios::RunContext& context, scenarios::Chances& chances, Style of_seed,
              std::vector<ThreadDelay>& delays);

  Style style() const { return style_; }

  // Suspends if the thread is preempted.
  void after_call(packaged::Caller& caller, const CommandProcesses::Known& process);

  // Returns the choices of a run in which no thread is stopped between two instructions. Threads
  // only wait at these calls. REQUIRES: the delays of each thread are in order.
  static sim::ChoicesByStream with_plain_delays(sim::ChoicesByStream choices,
                                                std::span<const ThreadDelay> delays);

 private:
  struct Watched {
    std::string process;  // Its label.
    std::string name;
    sim::ChoiceStream* stream = nullptr;
    std::uint64_t calls = 0;
    std::uint64_t stretch_ends_at = 0;
    bool has_siblings = false;
    bool is_first_shell = false;
    scenarios::Decision decision = {};
    sim::TrueTime rests_until = {};
    std::uint64_t slowness = 0;
    Duration slowed = {};
  };

  Watched& watch(const packaged::Caller& caller, const CommandProcesses::Known& process);
  std::uint64_t draw(Watched& thread, std::uint32_t per_million, std::uint64_t bound);
  void walk(packaged::Caller& caller, Watched& thread);
  void stop_far_away(packaged::Caller& caller, Watched& thread);
  void pause(packaged::Caller& caller, Watched& thread);
  std::uint32_t rate_of_slowness(const Watched& thread) const;
  void slow_down(packaged::Caller& caller, Watched& thread);

  scenarios::RunContext& context_;
  scenarios::Chances& chances_;
  std::vector<ThreadDelay>& delays_;
  const Style style_;
  // If the thread that starts the others is held up, they may not overlap any more.
  const bool spares_first_threads_;
  // One thread is slow at a time, and it may be any child: a shell need not wait for its only one.
  const bool slows_one_;
  sim::TrueTime one_is_slow_until_;
  std::map<int, Watched> threads_;                         // By id.
  std::map<std::string, std::uint64_t> threads_by_label_;  // How many each process has had.
  std::map<std::uint64_t, std::uint32_t> walks_past_;      // By the instruction's address.
  std::uint64_t blind_strikes_ = 0;
  int walker_ = 0;                    // The id of the thread whose walk is under way, or 0.
  sim::TrueTime walker_stops_until_;  // At the latest: it may be killed meanwhile.
};

// Until 0.5.0, a tested command was preempted at a rate that fell as the run went on. The choices
// in the .repro files of those releases have their meaning only at that rate.

bool has_preemptions_by_rate(const sim::ChoicesByStream& choices, const std::string& machine);

// Returns a value for Program::preemptions_per_million. The context outlives it.
std::function<std::uint32_t()> falling_preemption_rate(scenarios::RunContext& context);

}  // namespace keelson::programs
