// Job: one run of a Program. All processes that descend from its first one belong to it.
#pragma once

#include <map>
#include <memory>
#include <vector>

#include "core/runtime/sync.h"
#include "sim/kernel/program.h"

namespace keelson::packaged {

class Socket;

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

  // The job has heard nothing from the peer of one of its own connections since `at`.
  struct Silence {
    std::weak_ptr<Socket> socket;
    Bytes peer;
    sim::TrueTime at;
    bool is_owed = true;                // The job has connected or sent, so an answer is due.
    sim::TrueTime until = {};           // The job has waited for that peer until then.
    posix::Exit::SilentPeer seen = {};  // It is as of `until`.
  };
  std::vector<Silence> silences = {};  // They are still going on.
  // These are the latest ones that the job has waited through for long: one with an answer due, and
  // the others by their peers.
  std::optional<Silence> unanswered = {};
  std::map<Bytes, Silence> silent_peers = {};
};

}  // namespace keelson::packaged
