// The dates of objects, locks and rules. core/date/dates.h says how each may err.
//
// Nodes of releases up to 0.11.0 go by a majority of clocks that they find in rows. For their sake,
// every node writes down its date, and the time that a majority has reached:
//
//   "s3/clock-" node     a clock, in milliseconds since 1970
//   "s3/time"            the majority's time (core/date/majority_time.h)
//
// A node that is down counts with its last report. No node reports until somebody has asked
// for the time, by writing 0.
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

// None of these three suspends or fails.

// Returns the date by which locks end and lifecycle rules act.
Outcome<std::int64_t> log_time(const Context& context, Deadline deadline);

// Returns the date from which a default retention or a lifecycle rule counts its days.
Outcome<std::int64_t> date_of_write(const Context& context, Deadline deadline);

// Returns the date for a new object or delete marker.
Outcome<std::int64_t> date_in_bucket(const Context& context, Deadline deadline,
                                     std::string_view bucket);

// Those releases date an object by the row, but do not ask for it then. So the leader asks once a
// bucket has rules. Suspends. Errors: those of the store.
Outcome<void> ask_for_clock_reports(const Context& context, Deadline deadline);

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
