// BusyWaits: lets other threads run while this one waits in a loop without system calls.
//
// A real timer notices a thread that makes no call. Where the timer stops it differs from run to
// run, so that place must never matter:
//
// * A loop that changes nothing is stepped to its head, which is the same state in every run.
// * Any other loop may be a computation, or may count while it waits. After kPatience of processor
//   time the attempt at the run is given up for an experiment (sim/hindsight.h): others run between
//   the loop's rounds. If the thread then soon makes a call, it was waiting. The next attempt has a
//   breakpoint in the loop from the beginning of that turn. Otherwise the next attempt lets it
//   compute, just as if the timer had never seen it.
//
// The breakpoint stays for the rest of the run, so later waits in that loop cost little.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <vector>

#include "core/runtime/clock.h"
#include "sim/hindsight.h"

namespace keelson::packaged {

class Thread;

class BusyWaits {
 public:
  explicit BusyWaits(Thread& thread);

  // The thread is about to run from a point that is the same in every run.
  void begin_turn();
  // How often the timer has stopped it in this turn.
  int looks() const { return looks_; }

  // The timer has stopped the thread. Returns true if it is now at a point that is the same in
  // every run, and others have run. May suspend.
  bool on_silence();
  // The thread has reached a breakpoint. May suspend.
  void on_breakpoint();
  // The thread makes a system call.
  void on_call();

 private:
  Duration real_time_of_turn();
  // Returns the real time of a turn after which an experiment begins.
  Duration patience() const;
  bool try_waiting(Duration used);
  [[noreturn]] void end_experiment();
  // Stops all threads of the executable at this address from now on.
  void trap(std::uint64_t address);
  void set_breakpoints();
  void pause(Duration span);

  Thread& thread_;
  sim::Hindsight* const hindsight_;  // Null: no attempt is repeated, and no loop is trapped.

  // These describe the present turn.
  sim::Hindsight::Moment turn_ = 0;
  int looks_ = 0;
  Duration real_time_at_first_look_{0};
  std::optional<Duration> patience_;  // It is set if this turn has had an experiment.

  // These describe the time since the last system call.
  std::uint64_t rounds_ = 0;
  bool is_waiting_ = false;  // It is known to need the others, however many rounds that takes.
  struct Experiment {
    sim::Hindsight::Moment turn;
    std::uint64_t head;
    std::vector<std::uint64_t> addresses;
  };
  std::optional<Experiment> experiment_;
};

// Returns 0 if the real process has ended.
Duration real_processor_time(pid_t process);

// GrowingWork: notices a process that raises its work until a round of it takes long enough.
// Computing takes no simulated time, so such a process would never end.
//
// A *round* is the real processor time between two reads of a clock. It is measured only when the
// timer finds a thread that makes no call.
class GrowingWork {
 public:
  void on_clock_read() { has_read_clock_ = true; }
  // `total` is the process's real processor time. Returns the part of it that was spent computing
  // since the last look, or 0 unless the process reads a clock between its computations.
  Duration on_look(Duration total, Instant now);
  bool seems_endless() const;

 private:
  bool has_read_clock_ = false;
  Duration total_{0};

  // These describe a stretch in which hardly any simulated time has passed.
  Instant began_;
  Duration computed_{0};
  Duration round_{0};
  Duration longest_round_{0};
  int rounds_ = 0;
  int records_ = 0;  // So many rounds were longer than all before them.
};

}  // namespace keelson::packaged
