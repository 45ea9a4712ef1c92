// The hooks through which a storm sees the batches of its nodes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/coordinator/batch_hook.h"
#include "core/kv/store.h"
#include "core/runtime/scheduler.h"
#include "sim/world.h"

namespace keelson::scenarios {

// BatchHolds: delays conditional batches of the nodes, so that others get between a fiber's read
// and the write that depends on it. A workload can send a client to the keys that are held.
class BatchHolds {
 public:
  static constexpr Duration kLongest = std::chrono::milliseconds(150);

  explicit BatchHolds(sim::World& world) : world_(world) {}

  void start() { is_on_ = true; }
  void stop() { is_on_ = false; }

  // May suspend the calling fiber of a node, whose scheduler this is.
  void maybe_hold(Scheduler& scheduler, const kv::Batch& batch);

  // Returns the keys on which the batches that are held now have conditions.
  std::vector<Bytes> keys() const;
  std::uint64_t count() const { return count_; }

 private:
  sim::World& world_;
  bool is_on_ = false;
  std::uint64_t count_ = 0;
  std::map<std::pair<std::string_view, int>, std::uint64_t> batches_by_site_;
  std::multimap<sim::TrueTime, Bytes> keys_by_release_;
};

// ConditionTrial: tests the tests. It runs the nodes' batches without the conditions of one source
// line, and notes which lines' conditions have stopped a batch. See tests/conditions/README.md.
class ConditionTrial {
 public:
  using Execute = std::function<Result<kv::BatchOutcome>(kv::Batch)>;

  // Sites are named like "core/s3/jobs/expirer.cc:192". If `dropped` is empty, nothing is dropped.
  explicit ConditionTrial(std::string dropped) : dropped_(std::move(dropped)) {}

  Result<kv::BatchOutcome> run(kv::Batch batch, const Execute& execute);

  const std::set<std::string>& used() const { return used_; }
  const std::set<std::string>& failed() const { return failed_; }

 private:
  const std::string dropped_;
  std::set<std::string> used_;
  std::set<std::string> failed_;
};

// Returns the hook of a scenario's nodes. It calls `before`, and then `trial` unless that is null.
kv::BatchHook batch_hook(std::function<void(Scheduler&, const kv::Batch&)> before,
                         ConditionTrial* trial);

}  // namespace keelson::scenarios
