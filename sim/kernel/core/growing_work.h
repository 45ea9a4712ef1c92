// GrowingWork: notices a process that raises its work until a round of it takes long enough.
// Computing takes no simulated time, so such a process would never end.
//
// A *round* is the real processor time between two reads of a clock. It is measured only when the
// timer finds a thread that makes no call.
#pragma once

#include <sys/types.h>

#include "core/runtime/clock.h"

namespace keelson::packaged {

// Returns 0 if the real process has ended.
Duration real_processor_time(pid_t process);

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
