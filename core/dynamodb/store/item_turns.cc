// Tested by tests/core/dynamodb/items_test.cc.
#include "core/dynamodb/store/item_turns.h"

#include <algorithm>

namespace keelson::api::dynamodb {

namespace {

// Whoever is woken may be killed before he can take his turn; then another one looks by himself.
constexpr Duration kLooksAgain = std::chrono::milliseconds(50);

}  // namespace

bool ItemTurns::Turn::take(const std::set<Bytes>& keys, Deadline deadline) {
  const Clock& clock = turns_.scheduler_.clock();
  for (const Bytes& key : keys) {
    while (true) {
      Item& item = turns_.items_.try_emplace(key, turns_.scheduler_).first->second;
      if (!item.is_taken) {
        item.is_taken = true;
        taken_.push_back(key);
        break;
      }
      if (clock.now() >= deadline.at) return false;
      (void)item.others.wait({std::min(deadline.at, clock.now() + kLooksAgain)});
    }
  }
  return true;
}

ItemTurns::Turn::~Turn() {
  for (const Bytes& key : taken_) {
    const auto item = turns_.items_.find(key);
    item->second.is_taken = false;
    if (item->second.others.has_waiters()) {
      item->second.others.notify_one();
    } else {
      turns_.items_.erase(item);
    }
  }
}

}  // namespace keelson::api::dynamodb
