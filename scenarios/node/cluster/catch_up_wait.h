// CatchUpWait: the time limit of a demand that a node may meet only after it has got a snapshot.
//
// No fixed time fits that, because a run draws the size of the chunks, and its state grows. So the
// wait ends when no snapshot has advanced for the demand's time, or at one generous limit.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string_view>

#include "scenarios/base/scenario.h"

namespace keelson::scenarios {

// The report counts the followers' answers to first chunks, and to later ones, under these names.
inline constexpr const char* kSnapshotStarts = "snapshots begun";
inline constexpr const char* kSnapshotSteps = "snapshot chunks taken";

inline std::uint64_t count_in(const Report& report, std::string_view name) {
  const auto found = report.counts().find(name);
  return found == report.counts().end() ? 0 : found->second;
}

// CatchUpLimit: the limit alone, for a client that waits on its own fiber.
class CatchUpLimit {
 public:
  static constexpr Duration kExtensionMax = std::chrono::minutes(2);
  // More snapshots than this in one wait are a loop, and no progress.
  static constexpr std::uint64_t kStartsMax = 40;

  // The wait begins now. The world and the report outlive it.
  CatchUpLimit(const sim::World& world, const Report& report, Duration bound)
      : world_(world), report_(report), bound_(bound) {}

  // It notices progress only when it is called, so call it often.
  bool is_over();
  Duration waited() const { return world_.now() - began_; }

 protected:
  sim::TrueTime end() const { return end_; }

 private:
  const sim::World& world_;
  const Report& report_;
  const Duration bound_;
  const sim::TrueTime began_ = world_.now();
  sim::TrueTime end_ = began_ + bound_;
  const std::uint64_t starts_before_ = count_in(report_, kSnapshotStarts);
  std::uint64_t steps_ = count_in(report_, kSnapshotSteps);
};

class CatchUpWait : public CatchUpLimit {
 public:
  CatchUpWait(RunContext& context, Duration bound)
      : CatchUpLimit(context.world, context.report, bound), context_(context) {}

  // These run the world like those of RunContext.
  bool run_until(const std::function<bool()>& condition);
  bool demand(std::string_view kind, std::string_view what, const std::function<bool()>& condition);

 private:
  RunContext& context_;
};

}  // namespace keelson::scenarios
