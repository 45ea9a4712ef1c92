// Summary: many outcomes added up, and how to tell programs about them.
#pragma once

#include <boost/json/fwd.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/simulate/reports/control_report.h"
#include "tools/simulate/specs/scenario_spec.h"
#include "tools/simulate/workers/outcome.h"

namespace keelson::simulate {

// The exit codes of keelson-sim. Of several that apply the first of this order counts: usage,
// broken, simulator_fault, not_deterministic, vacuous.
enum class ExitCode {
  held = 0,
  broken = 1,
  usage = 2,
  not_deterministic = 3,
  vacuous = 4,
  simulator_fault = 5,  // A bug or a limit of the simulator has ended a run.
};

// Returns `broken` or `simulator_fault`.
ExitCode exit_code_of(const scenarios::Failure& failure);

inline constexpr const char* kOnlyKnownEndings = "a known failure ended every run";

// All failures with one fingerprint.
struct FailureKind {
  scenarios::Failure failure;  // It is that of `seed`.
  std::uint64_t seed = 0;
  std::uint64_t seeds = 0;
  bool is_test = false;  // It is among the findings of a tested command.
  bool is_timing_assumption = false;
};

// It says what was excused, and what an excuse no longer covers.
struct Excuses {
  std::uint64_t seeds = 0;  // They have failed only in accepted ways.
  std::map<std::string, std::uint64_t> seed_of_entry = {};
  std::map<std::string, sim::Rate> too_frequent = {};  // By entry.
  // These three are for `gate --before`. The keys are entries as `accept` writes them.
  std::map<std::string, std::uint64_t> also_before = {};  // It counts seeds.
  std::map<std::string, std::string> not_before = {};     // Each says what the search has shown.
  std::set<std::string> as_frequent_before = {};
  // A diagnosis has shown these groups to be timing assumptions. Each is a fingerprint and a
  // symptom.
  std::set<std::string> timeouts = {};

  void add(const Excuses& other);
};

struct Summary {
  ScenarioSpec scenario;  // One, or "gate".
  std::uint64_t seeds = 0;
  // Has the lowest seed of each fingerprint, and other low ones up to `kFailuresKept`, in order.
  std::vector<Outcome> failures;
  std::uint64_t failure_count = 0;
  std::vector<std::string> divergences;  // One sentence each: a seed with two digests.
  std::int64_t virtual_ns = 0;
  std::int64_t wall_ns = 0;          // Of the campaign, not the sum of the runs.
  std::uint64_t events = 0;
  std::uint64_t digest_sum = 0;      // Of what each seed and its digest were mixed to.
  std::uint64_t last_digest = 0;
  std::map<std::string, FaultCount> faults;
  std::map<std::string, std::uint64_t> reached;
  std::map<std::string, std::uint64_t> counts;
  std::vector<std::string> vacuities;    // One sentence each.
  scenarios::Evidence evidence;
  std::optional<scenarios::Findings> findings;  // Set for a tested command.
  ControlResults controls;
  std::map<std::string, std::uint64_t> seeds_by_kind;  // By the fingerprint of a run's own failure.
  std::map<std::string, std::uint64_t> known;          // How often each entry of the list was met.
  Excuses excuses;
  std::uint64_t seeds_run_once = 0;  // Only a campaign that runs seeds twice counts them.
  std::set<std::string> notes;       // Each says what the campaign had to leave undone.
  std::optional<scenarios::LineCoverage> line_coverage;
  // For a scenario with a Deck: the number of runs with each part, and the pairs that have met.
  std::map<std::string, std::uint64_t> parts;
  std::set<std::string> pairs;  // Each is like "outage+keys".

  struct ReproFile {
    std::uint64_t seed = 0;
    std::string path;
  };
  std::map<std::string, ReproFile> repro_files;  // Those that were written, by fingerprint.

  static constexpr std::size_t kFailuresKept = 100;

  void add(const Outcome& outcome);
  // Adds to `failures` without counting.
  void keep(const Outcome& failed);
  void add_parts_of(std::uint64_t seed);
  void add_lines(const std::optional<scenarios::LineCoverage>& more);
  void add_findings(const std::optional<scenarios::Findings>& more);
  // Finds faults without effect, of those that the scenarios draw, and, if `judge_reached`, paths
  // never taken. Call it once, at the end.
  void judge_vacuity(bool judge_reached);
  // Returns the first of `failures` with each fingerprint.
  std::vector<const Outcome*> kinds_of_failures() const;
  // It also has the tests that only failed beside others.
  std::vector<FailureKind> kinds() const;
  // A scenario in C++ cannot go on after a known failure, so such runs have checked nothing.
  bool has_only_known_endings() const;
  ExitCode exit_code() const;
  // Of one seed its own; of many the same whatever the order in which they were run.
  std::uint64_t digest() const;
};

double seconds_number(std::int64_t ns);
// Returns "1.250".
std::string seconds_text(std::int64_t ns);

// Returns "broke 'token' at 0.222 s: ...".
std::string verdict_of(const scenarios::Failure& failure);

// The line to paste that repeats a run.
std::string repeat_line(const Outcome& outcome);

// The object that --json prints. docs/testing/keelson-sim.md lists its fields.
std::string to_json(const Summary& summary);
// Serializes without the bytes that are not UTF-8, which a path on the command line may have.
std::string printable_json(const boost::json::value& value);
// Reads what to_json says of one scenario, but for what was vacuous. Errors: corrupt.
Result<Summary> summary_from_json(const std::string& text);

}  // namespace keelson::simulate
