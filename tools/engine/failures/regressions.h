// Stored failures, each of a bug that is gone: .repro files that must hold on the present code.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "tools/engine/failures/missed_marks.h"
#include "tools/engine/workers/worker_pool.h"

namespace keelson::simulate {

struct Regression {
  std::string file;  // Its path, or why it cannot be run.
  std::string scenario;
  std::uint64_t listed = 0;   // Choices in the file,
  std::uint64_t matched = 0;  // and those that the run asked for.
  std::optional<scenarios::Failure> failure = {};
  bool is_deterministic = true;
  std::vector<std::string> missed_faults = {};  // They struck when the failure was stored.
  bool is_accepted = false;                     // The run met a failure that its file accepts.
  bool has_struck_in_search = false;            // Another run has met the faults that this missed.
  std::uint64_t searched_runs = 0;
  // This sentence says whether the bug is still there. It is empty if there was no search.
  std::string answer = {};
  bool is_undecided = false;  // The search found nothing, but may well have missed the failure.
  std::string new_file = {};  // It has the run in which the search found `failure`.
  bool was_run = true;        // The time limit may come before the replay,
  bool is_out_of_time = false;  // or end the search early.
  std::vector<scenarios::Finding> found = {};  // `failure` is the first red one.
  MissedMarks missed_marks = {};               // The replay has missed them.
  bool has_run_no_test = false;                // Its test may have been renamed.

  // Decides the red findings again.
  void review(const Policy& policy);
  // False if the run was not made, or no longer has the stored faults and most of the choices.
  bool was_replayed() const { return was_run && missed_faults.empty() && 2 * matched >= listed; }
  // Returns why the run no longer tests what it was stored for, or an empty string.
  std::string staleness() const;
  bool is_stale() const { return !staleness().empty(); }
  // True if the run has missed a mark, and nothing worse is wrong with it.
  bool has_warning() const;
  std::uint64_t match_percent() const { return listed == 0 ? 100 : 100 * matched / listed; }
};

// Returns "held", or what is wrong.
std::string verdict(const Regression& regression);
bool is_well(const Regression& regression);

struct SearchSettings {
  // Each file gets this much processor time. Without it, the defaults of regressions.cc apply.
  std::optional<std::int64_t> budget_ms = {};
  std::string base = {};  // The seeds derive from it.
  std::size_t workers = 1;
  std::string out_directory = ".";
  // If it is not empty, the files of other built-in scenarios are only replayed.
  std::vector<ScenarioSpec> scenarios = {};
  std::uint64_t shard = 0;  // Of a folder, shard I of N takes every Nth file.
  std::uint64_t shards = 1;
  std::uint64_t percent_run_twice = 100;  // This applies only to the replays that pass.
  Policy policy = {};
};

// Replays the file, and searches for its failure if that run passes.
// Errors: invalid_argument: the file cannot be read.
Result<Regression> run_regression(const std::string& file, const SearchSettings& settings);

// Replays every .repro file in the folder and below it. The searches follow in the order of the
// names, and share what is left of a third of the time limit.
// Errors: invalid_argument: the folder or a file cannot be read.
Result<std::vector<Regression>> run_regressions(const std::string& folder,
                                                const SearchSettings& settings);

}  // namespace keelson::simulate
