// Findings: what the runs of a tested command have shown besides its failures, which are in the
// ledger (scenarios/base/verdict). They add up over seeds and shards.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "scenarios/base/failure.h"

namespace keelson::scenarios {

// What the run without faults has shown.
struct Baseline {
  std::string date = {};    // "2026-01-01".
  std::uint64_t tests = 0;  // 0 if the output does not say.
  bool may_have_passing_tests = false;
  std::uint64_t processes = 0;
  std::uint64_t tool_processes = 0;         // The launchers and compilers among them.
  std::vector<std::string> vacuities = {};  // Each says why seeds that pass prove nothing.
  std::vector<std::string> warnings = {};
  std::string hint_at_variables =
      {};  // This one of the warnings says that a variable may be missing.
};

// How many chances of one kind were used (chances.h).
struct Coverage {
  std::string wording = {};  // A clause in which "{}" stands for "3 of 8".
  std::uint64_t chances = 0;
  std::uint64_t outcomes = 1;           // Each chance has this many.
  std::uint64_t seeds_for_all = 0;      // So many consecutive seeds reach each chance once.
  std::set<std::uint64_t> struck = {};  // Each is chance * outcomes + outcome.

  std::uint64_t struck_chances() const;
};

struct LineInFile {
  std::string file = {};
  int number = 0;
};

// What further runs have shown about a failure.
struct Diagnosis {
  std::string text = {};
  std::int64_t delay_ns = 0;  // If not 0, a delay this long is all that the failure needs.
  // The failure may need these faults of AWS. Further runs shorten this list.
  std::vector<std::string> suspects = {};
  // If one fault of AWS is enough, this is its name, such as "aws_old_read".
  std::string fault = {};
  bool is_cut_short = false;  // The budget ran out, or the diagnosis was never begun.
  NeededFaults needs = {};
  // The failure needs delays at these lines. That of the race comes first.
  std::vector<LineInFile> delayed_lines = {};
};

// Counts the seeds that were to run a test.
struct Turns {
  std::uint64_t seeds = 0;
  std::uint64_t cut_short = 0;  // A failure has given them their exit code, and may hide others.
};

struct Findings {
  Baseline baseline = {};
  std::map<std::string, Coverage> coverage = {};  // By kind.
  // Earlier releases read no tests, and stored this fingerprint for the run.
  std::string fingerprint_of_command = {};
  // The keys are the tests of parts (suite_part.h). The empty name is the whole command.
  std::map<std::string, Turns> turns = {};
  std::uint64_t changed_tests = 0;             // So many tests reach changed lines.
  std::set<std::uint64_t> endless_seeds = {};  // Each has used up most of the time, and not ended.
  // A thread has passed so many places of the user's code while another one was delayed.
  std::uint64_t overtakes = 0;

  // The result does not depend on the order.
  void add(const Findings& other);
};

}  // namespace keelson::scenarios
