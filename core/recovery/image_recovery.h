// ImageRecovery: starts the recovery of a cluster whose machines have all started from images, if
// the rules of images.h allow it. It is idle unless this node's disk was rolled back.
#pragma once

#include <string>

#include "core/recovery/recovery.h"

namespace keelson::recovery {

class ImageRecovery {
 public:
  // The references outlive this object.
  ImageRecovery(Env& env, NodeId self, Duration election_timeout, Recovery& recovery)
      : env_(env),
        self_(self),
        election_timeout_(election_timeout),
        recovery_(recovery),
        rolled_back_(env.scheduler),
        fiber_(env.scheduler) {}

  void start();
  void stop() { fiber_.stop(); }
  void on_rolled_back();

  // Returns why a recovery that is needed does not run, or an empty text.
  const std::string& obstacle() const { return obstacle_; }

 private:
  void watch_until_admitted();
  Result<void> resume(const ResumePlan& plan);
  void note_obstacle(const std::string& text);

  Env& env_;
  const NodeId self_;
  const Duration election_timeout_;
  Recovery& recovery_;
  std::string obstacle_;
  bool has_news_ = false;
  WaitQueue rolled_back_;
  TaskGroup fiber_;
};

}  // namespace keelson::recovery
