// How janitors remove many rows: in batches that a full disk can take.
//
// While somebody reads at a timestamp, a removal copies the old value into the history
// (core/kv/versions.h), and that copy is written in full unless the value has a file. The
// state saves an entry as a whole. If that needs more space than is reserved, the node applies
// nothing more, and never gets its space back. So one batch removes about kRemovedBytesMax at most.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "core/aws/job_batch.h"
#include "core/aws/service_store.h"
#include "core/kv/key_range.h"
#include "core/runtime/knob.h"
#include "core/runtime/task_group.h"

namespace keelson::api {

inline constexpr std::size_t kRemovedBytesMax = 1 << 20;
inline constexpr std::size_t kBatchesAtOnce = 16;

// Collects removals into batches. A row that is larger than the limit gets a batch of its own.
class Removals {
 public:
  void add(Bytes key, std::size_t value_bytes) {
    static constexpr Knob<std::size_t> kRowsMax{"aws.bulk_removal.rows_max", 64, 2};
    if (batches_.empty() || batches_.back().mutations.size() == kRowsMax() ||
        bytes_ + value_bytes > kRemovedBytesMax) {
      batches_.emplace_back();
      bytes_ = 0;
    }
    batches_.back().mutations.push_back({std::move(key), std::nullopt});
    bytes_ += value_bytes;
  }

  std::vector<kv::Batch> take() { return std::exchange(batches_, {}); }

 private:
  std::vector<kv::Batch> batches_;
  std::size_t bytes_ = 0;  // The size of the values in the last batch.
};

// Gives each call of the store its own deadline.
using NextDeadline = std::function<Deadline()>;

// Calls work(i) for each i below `count`, on up to `at_once` fibers, so that their writes share the
// syncs of the log. Stops at the first error. Suspends.
template <typename Work>
auto for_each_at_once(Scheduler& scheduler, std::size_t count, std::size_t at_once,
                      const Work& work) -> decltype(work(count)) {
  if (count == 1) return work(0);
  decltype(work(count)) result;
  std::size_t next = 0;
  TaskGroup fibers(scheduler);
  for (std::size_t i = 0; i < std::min(at_once, count); ++i) {
    fibers.spawn("removal", [&] {
      while (result && next < count) {
        if (auto done = work(next++); !done) result = std::move(done);
      }
    });
  }
  (void)fibers.join(Deadline::never());  // Each step has a deadline of its own.
  return result;
}

// Small changes that do not depend on each other. Many share one entry of the log, so a janitor
// removes rows faster than clients can write them one by one.
class IndependentChanges {
 public:
  // `removed_bytes` is the size of the values that the change removes or replaces.
  void add(JobBatch change, std::size_t removed_bytes) {
    static constexpr Knob<std::size_t> kChangesMax{"aws.bulk_removal.changes_max", 32, 2};
    if (sets_.empty() || sets_.back().size() == kChangesMax() ||
        bytes_ + removed_bytes > kRemovedBytesMax) {
      sets_.emplace_back();
      bytes_ = 0;
    }
    sets_.back().push_back(change.take());
    bytes_ += removed_bytes;
  }

  // Applies the changes whose conditions hold, and returns their number. Suspends.
  template <typename Refusal>
  Result<std::size_t, Refusal> execute(Scheduler& scheduler, ServiceStore<Refusal>& store,
                                       std::size_t at_once, const NextDeadline& deadline) {
    std::size_t applied = 0;
    auto sets = std::exchange(sets_, {});
    const auto execute_set = [&](std::size_t i) -> Result<void, Refusal> {
      for (std::vector<kv::Batch>& set = sets[i]; !set.empty();) {
        KEELSON_TRY(const kv::BatchOutcome outcome, store.execute(merged(set), deadline()));
        if (outcome.applied) break;
        drop_failed(set, outcome.failed_condition);
      }
      applied += sets[i].size();
      return {};
    };
    KEELSON_TRY(for_each_at_once(scheduler, sets.size(), at_once, execute_set));
    return applied;
  }

 private:
  static kv::Batch merged(const std::vector<kv::Batch>& set) {
    kv::Batch all;
    for (const kv::Batch& one : set) {
      all.conditions.insert(all.conditions.end(), one.conditions.begin(), one.conditions.end());
      all.mutations.insert(all.mutations.end(), one.mutations.begin(), one.mutations.end());
    }
    return all;
  }
  static void drop_failed(std::vector<kv::Batch>& set, std::size_t condition) {
    std::size_t i = 0;
    while (condition >= set.at(i).conditions.size()) condition -= set[i++].conditions.size();
    set.erase(set.begin() + static_cast<std::ptrdiff_t>(i));
  }

  std::vector<std::vector<kv::Batch>> sets_;
  std::size_t bytes_ = 0;  // The last set removes this much.
};

// Executes several batches at a time, so that small ones are no slower than one large one. Stops
// at the first failure, and returns false if a condition did not hold. Suspends.
template <typename Refusal>
Result<bool, Refusal> execute_all(Scheduler& scheduler, ServiceStore<Refusal>& store,
                                  std::vector<kv::Batch> batches, const NextDeadline& deadline) {
  bool have_held = true;
  const auto execute = [&](std::size_t i) -> Result<void, Refusal> {
    if (!have_held) return {};
    KEELSON_TRY(const kv::BatchOutcome outcome, store.execute(std::move(batches[i]), deadline()));
    have_held = have_held && outcome.applied;
    return {};
  };
  KEELSON_TRY(for_each_at_once(scheduler, batches.size(), kBatchesAtOnce, execute));
  return have_held;
}

// Removes all rows of a range. Suspends. REQUIRES: nobody ever writes there again, because its keys
// have an id that is never reused. That is why these batches need no condition. One on the record
// of the deletion would make each a transaction between two groups, and all would share its lock.
template <typename Refusal>
Result<void, Refusal> remove_range(Scheduler& scheduler, ServiceStore<Refusal>& store,
                                   kv::KeyRange range, const NextDeadline& deadline) {
  static constexpr Knob<std::size_t> kRowsRead{"aws.bulk_removal.rows_read", 256, 5};
  constexpr std::size_t kValueBytesRead = 16 << 10;  // A longer value may have any size.
  while (range.from < range.to) {
    const auto scan = [&](std::size_t value_bytes) {
      return store.scan({range.from, range.to, kRowsRead(), value_bytes}, deadline());
    };
    auto with_values = scan(kValueBytesRead);
    // A value may be lost. Its row can still be removed, but then no size is known.
    const std::size_t known_bytes = with_values ? kValueBytesRead : 0;
    KEELSON_TRY(kv::ScanReply reply, with_values ? std::move(with_values) : scan(0));
    Removals removals;
    for (kv::ScannedRow& row : reply.rows) {
      const std::size_t bytes = row.value.value.size();
      removals.add(std::move(row.key), bytes < known_bytes ? bytes : kRemovedBytesMax);
    }
    KEELSON_TRY(execute_all(scheduler, store, removals.take(), deadline));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

}  // namespace keelson::api
