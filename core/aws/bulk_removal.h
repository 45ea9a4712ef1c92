// How janitors remove many rows: in batches that a full disk can take.
//
// While somebody reads at a timestamp, a removal copies the old value into the history
// (core/kv/versions.h), and a node that got the row by a snapshot writes that copy in full. The
// state saves an entry as a whole. If that needs more space than is reserved, the node applies
// nothing more, and never gets its space back. So one batch removes about kRemovedBytesMax at most.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "core/aws/service_store.h"
#include "core/kv/key_range.h"
#include "core/runtime/task_group.h"

namespace keelson::api {

inline constexpr std::size_t kRemovedBytesMax = 1 << 20;

// Collects removals into batches. A row that is larger than the limit gets a batch of its own.
class Removals {
 public:
  void add(Bytes key, std::size_t value_bytes) {
    constexpr std::size_t kRowsMax = 64;
    if (batches_.empty() || batches_.back().mutations.size() == kRowsMax ||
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

// Executes several batches at a time, so that small ones are no slower than one large one. Stops
// at the first failure, and returns false if a condition did not hold. Suspends.
template <typename Refusal>
Result<bool, Refusal> execute_all(Scheduler& scheduler, ServiceStore<Refusal>& store,
                                  std::vector<kv::Batch> batches, const NextDeadline& deadline) {
  constexpr std::size_t kBatchesAtOnce = 16;
  Result<bool, Refusal> result = true;
  std::size_t next = 0;
  const auto execute_next = [&] {
    while (next < batches.size() && result && *result) {
      const auto outcome = store.execute(std::move(batches[next++]), deadline());
      if (!outcome) result = outcome.error();
      if (outcome && !outcome->applied && result) result = false;
    }
  };
  TaskGroup fibers(scheduler);
  for (std::size_t i = 0; i < kBatchesAtOnce && i < batches.size(); ++i) {
    fibers.spawn("removal", execute_next);
  }
  (void)fibers.join(Deadline::never());
  return result;
}

// Removes all rows of a range. Suspends. REQUIRES: nobody writes there any more.
template <typename Refusal>
Result<void, Refusal> remove_range(Scheduler& scheduler, ServiceStore<Refusal>& store,
                                   kv::KeyRange range, const NextDeadline& deadline) {
  constexpr std::size_t kRowsRead = 256;
  constexpr std::size_t kValueBytesRead = 16 << 10;  // A longer value may have any size.
  while (range.from < range.to) {
    TRY(kv::ScanReply reply, store.scan({.from = range.from,
                                         .to = range.to,
                                         .rows_limit = kRowsRead,
                                         .value_octets = kValueBytesRead},
                                        deadline()));
    Removals removals;
    for (kv::ScannedRow& row : reply.rows) {
      const std::size_t bytes = row.value.value.size();
      removals.add(std::move(row.key), bytes < kValueBytesRead ? bytes : kRemovedBytesMax);
    }
    TRY(execute_all(scheduler, store, removals.take(), deadline));
    range.from = std::move(reply.covered_to);
  }
  return {};
}

}  // namespace keelson::api
