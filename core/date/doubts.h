// Doubts: records each span in which stamps may be too early, before anything is written in it.
// ages.h has the row, and says what follows from it.
//
// A node is in doubt while the true date may be more than kLeapMs ahead of the log's time. That is
// so while two clocks disagree and no third one decides, between a leap of the clocks and that of
// the log, and always on the only survivor of a recovery. At other times nothing is read or
// written. The leader of the default group keeps a doubt going, and ends it once it knows the date.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "core/date/ages.h"
#include "core/runtime/env.h"
#include "core/runtime/timed_lock.h"

namespace keelson::date {

// Returns the doubt that a write would now be in, if any.
std::optional<Doubt> present_doubt(const Clock& clock, kv::Timestamp log);

// Adds the present doubt, or lets the last one go on if the log has not leapt since.
void add_doubt(std::vector<Doubt>& doubts, const Doubt& present);

// The true date is `now_ms`, so no doubt ends later. Those that no leap has followed are dropped.
void settle_doubts(std::vector<Doubt>& doubts, std::int64_t now_ms);

// Tells an operator why expiry is held back, and how to end that. It is empty if nothing is.
std::string describe_hold(const Clock& clock);

class Doubts {
 public:
  using Row = std::optional<kv::VersionedValue>;

  // The references outlive this object.
  Doubts(Env& env, kv::Store& store);

  // The store calls this before each batch. It suspends only in a doubt that is not recorded yet.
  // Errors: unavailable, if the clocks disagree and the row cannot be written.
  Result<void> before_write(const kv::Batch& batch, Deadline deadline);

  // The leader calls this often. `own_row` reads this node's replica, and fails if it has none.
  // Suspends.
  void tend(const std::function<Result<Row>()>& own_row, Deadline deadline);

 private:
  void learn_time(const Bytes& key, Deadline deadline);
  bool is_covered(std::int64_t for_ms);
  Result<void> record(std::int64_t for_ms, Deadline deadline,
                      const std::optional<Doubt>& dated = {});
  Result<void> change(const std::function<void(std::vector<Doubt>&)>& edit, Deadline deadline);
  void settle(std::vector<Doubt>& doubts);

  Env& env_;
  kv::Store& store_;
  const Bytes key_ = doubts_key();
  std::optional<Doubt> recorded_;  // This node has last written it.
  TimedLock recording_;
  Deadline next_attempt_ = {};  // A write that may go on without a record waits for none before.
  Deadline next_look_ = {};
};

}  // namespace keelson::date
