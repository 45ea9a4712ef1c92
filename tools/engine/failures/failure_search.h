// Searches for a stored failure whose own run passes.
//
// Such a run proves little: any edit of a program shifts its timing, and the same choices then make
// another run. So the search takes turns with the run's neighbours, its script, variants of that
// script, and plain seeds. Each kind gets as many runs as its stored rate calls for.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "tools/engine/reruns/new_runs.h"

namespace keelson::simulate {

struct SearchResult {
  std::uint64_t runs = 0;
  // This run has the stored failure. If no run has, it is the first that failed in another way.
  std::optional<Job> failing = {};
  std::optional<scenarios::Failure> failure = {};  // That of this run.
  // True if the runs would have shown the failure at its stored rate, in 99 of 100 searches.
  // They may have had faults like the stored ones, at other sites.
  bool is_conclusive = false;
  bool has_struck = false;          // True if some run has met all the stored faults.
  std::uint64_t runs_at_marks = 0;  // These have reached all marks that the file names.
};

// `replayed` is the outcome of the file's own choices, with the faults that struck.
SearchResult search_for_failure(OrderedRuns& runs, sim::Repro repro, const Outcome& replayed,
                                std::uint64_t first_seed);

// A search with fewer runs than this would probably miss a failure that is still there.
std::uint64_t fewest_useful_runs(const sim::Repro& repro);

// Returns the kind of runs in which the failure came most often, or null if it never came again.
const std::pair<const std::string, sim::Rate>* best_rate_of(const sim::Repro& repro);

}  // namespace keelson::simulate
