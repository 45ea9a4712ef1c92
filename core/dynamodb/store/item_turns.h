// ItemTurns: whoever changes an item on this node waits for those who came before, instead of
// having the log tell all but one of them to begin anew. What happens on other nodes is the log's
// to decide; so this is for speed alone.
#pragma once

#include <map>
#include <set>
#include <vector>

#include "core/base/bytes.h"
#include "core/runtime/scheduler.h"
#include "core/runtime/sync.h"

namespace keelson::api::dynamodb {

class ItemTurns {
 public:
  explicit ItemTurns(Scheduler& scheduler) : scheduler_(scheduler) {}

  // The turn at some items; it ends with this object.
  class Turn {
   public:
    explicit Turn(ItemTurns& turns) : turns_(turns) {}
    ~Turn();
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

    // Suspends until it is this one's turn at all of them; false at the deadline. In the order of
    // keys, so that nobody waits in a circle. REQUIRES: called once.
    [[nodiscard]] bool take(const std::set<Bytes>& keys, Deadline deadline);

   private:
    ItemTurns& turns_;
    std::vector<Bytes> taken_;
  };

 private:
  struct Item {
    explicit Item(Scheduler& scheduler) : others(scheduler) {}

    bool is_taken = false;
    WaitQueue others;
  };

  Scheduler& scheduler_;
  std::map<Bytes, Item> items_;  // By key: those that somebody changes or waits for.
};

}  // namespace keelson::api::dynamodb
