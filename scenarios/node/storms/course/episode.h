// Episode: something that happens in a storm beside its random faults and its workloads, such as an
// outage or a recovery. Its steps are plain blocking code, and may use a BuiltInScript.
#pragma once

#include "core/raft/types.h"

namespace keelson::scenarios {

class Episode {
 public:
  virtual ~Episode() = default;

  // Episodes play at the same time, unless one needs the storm to itself, as for calm_down(). Those
  // play one after another, before or after the rest.
  enum class Turn { first, together, last };
  virtual Turn turn() const { return Turn::first; }

  // The cluster serves, and no fault has struck yet.
  virtual void before_faults() {}
  // Faults strike, and clients work.
  virtual void play() {}
  // The faults are over, but nothing was demanded of the cluster yet.
  virtual void after_healing() {}
  // The cluster serves, and all workloads have ended.
  virtual void at_rest() {}

  // A node has applied this entry. It must not run the world.
  virtual void on_applied(GroupId /*group*/, const raft::Entry& /*entry*/) {}
};

}  // namespace keelson::scenarios
