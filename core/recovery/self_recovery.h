// SelfRecovery: recovers groups whose replicas are all damaged, if that loses nothing.
//
// A recovery needs an operator for two reasons: it may lose writes, and a member that does not
// answer may still run. So this class begins one only if every member answers, a majority has its
// logs, no later epoch may be lost, and each row can be read somewhere.
#pragma once

#include <set>

#include "core/recovery/recovery.h"

namespace keelson::recovery {

class SelfRecovery {
 public:
  // The references outlive this object.
  SelfRecovery(Env& env, NodeId self, Duration election_timeout, Recovery& recovery,
               kv::StateStore& state)
      : env_(env),
        self_(self),
        election_timeout_(election_timeout),
        recovery_(recovery),
        state_(state),
        fiber_(env.scheduler) {}

  void start();
  void stop() { fiber_.stop(); }

 private:
  void run();

  Env& env_;
  const NodeId self_;
  const Duration election_timeout_;
  Recovery& recovery_;
  kv::StateStore& state_;
  TaskGroup fiber_;
};

}  // namespace keelson::recovery
