// NewRuns: makes other runs in which a recorded failure may come again, and recognizes it there.
#pragma once

#include <cstdint>
#include <string_view>

#include "scenarios/base/fingerprint.h"
#include "sim/shrinking/repro.h"
#include "tools/engine/reruns/ordered_runs.h"

namespace keelson::simulate {

// These kinds of new runs are the keys of Repro::rates.
inline constexpr const char* kScriptRuns = "script";
inline constexpr const char* kNeighbourRuns = "neighbours";
inline constexpr const char* kPlainRuns = "seeds";

// Compares all failures of the run with the recorded one, and returns the best result.
scenarios::Likeness likeness_to(const sim::Repro& recorded, const Outcome& outcome);

class NewRuns {
 public:
  // `replayed` is the outcome of the file's own choices. `repro` outlives this object.
  NewRuns(const sim::Repro& repro, const Outcome& replayed);

  Job plain(std::uint64_t seed) const;
  Job scripted(const sim::Script& script, std::uint64_t seed) const;
  Job neighbour(std::uint64_t seed) const;
  Job of_kind(std::string_view kind, std::uint64_t seed) const;

  // Counts the runs with the recorded failure, for as long as `goes_on` and the budget allow.
  // A run that a limit has ended without that failure does not count.
  sim::Rate measure(OrderedRuns& runs, const OrderedRuns::Jobs& jobs,
                    const std::function<bool(sim::Rate)>& goes_on) const;

  // The plain seeds of a tested command share out all its faults, so they search well.
  bool is_of_command() const { return is_of_command_; }

 private:
  const sim::Repro& repro_;
  const RunTimes times_;
  const bool is_of_command_;
};

}  // namespace keelson::simulate
