// Checks that every replica of a cluster follows the model that tests/proof proves. A step whose
// guard does not hold fails the run at once, by the oracle "model".
#pragma once

#include <cstdint>
#include <memory>

#include "core/raft/types.h"

namespace keelson::scenarios {

class Cluster;
struct RunContext;

class ModelCheck {
 public:
  // REQUIRES: the cluster has not started, and does not run after this object is gone.
  ModelCheck(RunContext& context, Cluster& cluster);
  // Reports the steps that were taken as reached paths.
  ~ModelCheck();

  // A client is about to send a leader probe. Returns the probe's number.
  std::uint64_t begin_probe();
  // A node of this machine has answered that probe with 200.
  void on_probe_passed(NodeId machine, std::uint64_t probe);
  // This directory has gone back to an image, and every peer has seen a later state of it.
  void on_rolled_back(Incarnation directory);

 private:
  class Groups;
  const std::unique_ptr<Groups> groups_;
};

}  // namespace keelson::scenarios
