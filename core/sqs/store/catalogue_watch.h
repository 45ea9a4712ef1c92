// CatalogueWatch: tells whoever works besides requests that there may be something to do.
#pragma once

#include "core/runtime/sync.h"

namespace keelson::api::sqs {

class CatalogueWatch {
 public:
  explicit CatalogueWatch(Scheduler& scheduler) : changed_(scheduler) {}

  // Queues, what they left behind, or move tasks have changed, as a replica says.
  void note_change() {
    ++changes_;
    changed_.notify_all();
  }
  std::uint64_t changes() const { return changes_; }

  // Suspends until the count is another than `seen`, or the deadline.
  void wait(std::uint64_t seen, Deadline deadline) {
    if (changes_ == seen) (void)changed_.wait(deadline);
  }

 private:
  std::uint64_t changes_ = 0;
  WaitQueue changed_;
};

}  // namespace keelson::api::sqs
