// The time that locks and rules go by: that of the log (core/kv/hlc.h), checked against a majority
// of the clocks.
//
// A node's clock is that of a majority already (core/date/majority_clock.h), but not if it has
// just started, or has peers of release 0.8.0 or earlier. A lock must hold even then. So every node
// also writes down its clock, and the time that a majority has reached:
//
//   "s3/clock-" node     a clock, in milliseconds since 1970
//   "s3/time"            the majority's time (core/date/majority_time.h)
//
// The time here is never before the latter, and at most five minutes beyond it. While the rows are
// not written, locks only hold longer. A node that is down counts with its last report. No node
// reports until somebody asks for the time: "s3/time" is then 0 for a few seconds.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/aws/job_health.h"
#include "core/kv/store.h"
#include "core/runtime/task_group.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// In milliseconds since 1970. From the first call on, the clocks are watched; it waits for them.
// Suspends. Errors: ServiceUnavailable, if a majority has not told its time by the deadline; those
// of the store.
Outcome<std::int64_t> log_time(const Context& context, Deadline deadline);

// Returns the date from which a default retention or a lifecycle rule counts its days. An early
// date would lose data, and log_time() is early after an outage. So this is the later of this
// node's clock and the majority's time. Suspends. Errors: those of the store.
Outcome<std::int64_t> date_of_write(const Context& context, Deadline deadline);

// Returns the date for a new object or delete marker. A rule may be set later, so a slow clock
// matters in every bucket. Where there is no rule yet, this calls date_of_write() only if the log
// is well ahead of this node's clock, and so usually does not suspend.
Outcome<std::int64_t> date_in_bucket(const Context& context, Deadline deadline,
                                     std::string_view bucket);

// The time that more than half of the clocks have reached. Missing ones are 0.
std::int64_t time_of_majority(std::vector<std::int64_t> clocks);

// Writes both rows, each minute and after a step of the clock, once the time was asked for.
class ClockWatch {
 public:
  // `may_have` says, without asking another node, whether a row may be there: most clusters have no
  // locks, and there must be no messages for them. The clock is checked after each `interval`, and
  // at least every two seconds. Everything that `context` refers to outlives this object.
  // `epoch_of` gives the epoch of a row's group, because a recovery may lose the reports.
  ClockWatch(const Context& context, Duration interval,
             std::function<bool(const Bytes& key)> may_have,
             std::function<std::uint64_t(const Bytes& key)> epoch_of = {});

  void start();
  void stop() { fibers_.stop(); }

  // Once. Whether the time is known by then. Suspends. Errors: those of the store.
  Outcome<bool> write();

  const JobHealth& health() const { return health_; }

 private:
  const Context context_;
  const Duration interval_;
  const std::function<bool(const Bytes& key)> may_have_;
  const std::function<std::uint64_t(const Bytes& key)> epoch_of_;
  JobHealth health_;
  TaskGroup fibers_;
};

}  // namespace keelson::api::s3
