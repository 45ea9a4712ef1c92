// Watcher: runs a recovery that needs no operator (unasked.h). It asks the other nodes only while
// this node has damage, or while a rollback of its disk may keep a group from a leader.
#pragma once

#include <string>

#include "core/recovery/recovery.h"

namespace keelson::recovery {

class Watcher {
 public:
  // The references outlive this object.
  Watcher(Env& env, NodeId self, Duration election_timeout, Recovery& recovery,
          raft::RaftNode& raft, kv::StateStore& state)
      : env_(env),
        self_(self),
        timeout_(election_timeout),
        recovery_(recovery),
        raft_(raft),
        state_(state) {}

  void start();
  void stop() { fibers_.stop(); }
  void on_rolled_back();

  // Returns why a recovery that is needed does not run, or an empty text.
  const std::string& obstacle() const { return obstacle_; }

 private:
  bool has_reason() const;
  void watch();
  Duration attempt(const Plan& planned, Duration last_pause);
  void note_obstacle(const std::string& text);

  Env& env_;
  const NodeId self_;
  const Duration timeout_;
  Recovery& recovery_;
  raft::RaftNode& raft_;
  kv::StateStore& state_;
  std::string obstacle_;
  bool awaits_admission_ = false;
  WaitQueue news_{env_.scheduler};
  TaskGroup fibers_{env_.scheduler};
};

}  // namespace keelson::recovery
