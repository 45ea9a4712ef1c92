// Tells people about runs: each failure, then what the runs add up to, then the verdict.
#pragma once

#include <map>
#include <set>
#include <string>

#include "tools/engine/reports/summary.h"

namespace keelson::simulate {

// Returns the failure, and below it the command `repeat`. REQUIRES: the run failed.
std::string failure_as_text(const Outcome& outcome, const std::string& repeat);

// Returns a line with the faults that the failure needs. It is empty for a tested command, whose
// table has them.
std::string needs_as_text(const Outcome& failed);
// Returns the account of the example of this kind of failure, or an empty text.
std::string account_as_text(const Summary& summary, const Outcome& kind);
// Returns the totals and what is wrong with the runs, apart from their failures.
std::string findings_as_text(const Summary& summary, bool is_verbose = true);

// Returns warnings about what was left undone, and about tests that were only slow.
std::vector<std::string> notes_of(const Summary& summary);
std::string notes_as_text(const Summary& summary);

// Returns a line for each kind of failure, except those in the table of tests.
std::string news_as_text(const Summary& summary);

// Returns the simulator's own counters: faults by their mechanism, and paths that were reached.
std::string counters_as_text(const Summary& summary);

// Returns what `run` and `replay` print after the failures. It ends with one sentence of verdict.
std::string conclusion_as_text(const Summary& summary, bool with_counters);

// Returns the failures, the findings and the counters, for the reports of a gate.
std::string to_text(const Summary& summary, bool with_counters = true);

// Prints failures while a campaign runs. They come in the order of their seeds, so the text does
// not depend on which worker finishes first.
class FailurePrinter {
 public:
  explicit FailurePrinter(bool is_verbose) : is_verbose_(is_verbose) {}

  // The campaign's first seed has the position 0.
  void take(const Outcome& outcome, std::uint64_t position);
  // Prints the failures that wait for a seed which was cut off.
  void finish();

 private:
  void print(const Outcome& outcome);

  std::uint64_t next_ = 0;
  const bool is_verbose_;
  std::size_t lines_ = 0;
  std::map<std::uint64_t, Outcome> waiting_;  // By position.
  std::set<std::string> fingerprints_;
  std::size_t printed_ = 0;
};

}  // namespace keelson::simulate
