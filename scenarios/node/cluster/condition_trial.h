// ConditionTrial: tests the tests. It runs the nodes' batches without the conditions of one source
// line, and notes which lines' conditions have stopped a batch. See tests/conditions/README.md.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "core/coordinator/batch_hook.h"

namespace keelson::scenarios {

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
