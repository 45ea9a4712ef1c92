// Watch: a traced thread that makes no call for 40 ms of real time is interrupted, and then again,
// after twice as long each time, up to 320 ms. When that happens changes nothing in a run: who is
// interrupted is looked at (spins.h), and goes on.
#pragma once

#include <sys/types.h>

namespace keelson::packaged {

// Keeps the timer of the real clock that this needs. Each machine with packaged programs has one.
class WatchTimer {
 public:
  WatchTimer();
  ~WatchTimer();
  WatchTimer(const WatchTimer&) = delete;
  WatchTimer& operator=(const WatchTimer&) = delete;
};

// The thread runs as long as this exists. It was interrupted `looks` times since its last call.
// REQUIRES: there is a WatchTimer.
class Watch {
 public:
  Watch(pid_t thread, int looks);
  ~Watch();
  Watch(const Watch&) = delete;
  Watch& operator=(const Watch&) = delete;

  // Ends the watch early. Returns true if it has interrupted the thread.
  bool end();
};

}  // namespace keelson::packaged
