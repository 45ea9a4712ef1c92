// Workload: clients that work beside those of S3 objects in a storm (storms/storm.h),
// from their set-up to their last look. It says how far they are; a derived class, what they do.
#pragma once

#include <string>

namespace keelson::scenarios {

class Workload {
 public:
  virtual ~Workload() = default;

  // Creates what is needed, then works until stop().
  virtual void start() = 0;
  bool is_set_up() const { return is_set_up_; }
  void stop() { is_stopping_ = true; }
  // Resting clients begin no work, so that a long wait costs little.
  void set_resting(bool is_resting) { is_resting_ = is_resting; }
  virtual bool has_stopped() const = 0;
  // From now on the cluster must give the answers that the last look needs: then is_settled().
  virtual void settle() { is_settling_ = true; }
  bool is_settled() const { return is_settled_; }
  // Says which request of the set-up or the last look has failed last, and how. It may be empty.
  const std::string& last_failure() const { return last_failure_; }

  // Judges what clients were told. REQUIRES: has_stopped().
  virtual void check() = 0;

 protected:
  bool is_set_up_ = false;
  bool is_stopping_ = false;
  bool is_resting_ = false;
  bool is_settling_ = false;
  bool is_settled_ = false;
  std::string last_failure_;
};

}  // namespace keelson::scenarios
