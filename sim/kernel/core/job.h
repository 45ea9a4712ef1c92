// Job: one run of a Program. All processes that descend from its first one belong to it.
#pragma once

#include <memory>
#include <vector>

#include "core/runtime/sync.h"
#include "sim/kernel/program.h"

namespace keelson::packaged {

struct Job {
  const Program& program;
  Observer& observer;  // It is observer_of(program).
  Event ended;         // Its first process has ended, as `exit` says.
  int first_process = 0;
  posix::Exit exit = {};
  std::optional<sim::TrueTime> disk_error_at = {};  // It is the latest of all its processes.
  std::string disk_error = {};                      // These two are as in posix::Exit.
  std::string peer_error = {};
  sim::TrueTime peer_error_at = {};
  std::optional<sim::TrueTime> heard_at = {};  // It has received data then, and sent none since.
  Bytes failed_peer = {};                      // It has caused `peer_error`.
  sim::TrueTime received_at = {};              // It has last received data then.

  // The job has connected or sent, and has heard nothing from that peer since.
  struct Question {
    std::weak_ptr<const void> socket;
    Bytes peer;
    sim::TrueTime at;
  };
  std::vector<Question> questions = {};
  std::optional<Question> unanswered = {};  // It is the latest one that has stayed open for long.
  sim::TrueTime unanswered_until = {};
};

}  // namespace keelson::packaged
