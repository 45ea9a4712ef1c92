// Summary: many outcomes added up, and how to tell programs about them.
#pragma once

#include <boost/json/fwd.hpp>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/engine/reports/control_report.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/engine/workers/outcome.h"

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

struct Summary {
  ScenarioSpec scenario;  // One, or "gate".
  std::uint64_t seeds = 0;
  scenarios::Ledger ledger;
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

  // One run stands for each kind of failure of a test: in the log, in JUnit and in the files.
  struct Example {
    std::string scenario;
    std::string fingerprint;
    std::uint64_t seed = 0;
    std::string message = {};
    std::int64_t at_ns = 0;
    std::string account = {};  // Its lines say whose check failed, and tell the shrunk run.
  };
  std::vector<Example> examples;

  // Notes the file of a failed run. That of a test becomes the example of its kind.
  void keep_file(const Outcome& failed, const std::string& path);
  // Returns null if the kind has no example.
  const Example* example_of(const std::string& scenario_name, const std::string& fingerprint) const;

  void add(const Outcome& outcome);
  // Decides the red findings again, and compares the listed ones with their rates.
  void review(const scenarios::Policy& policy);
  void add_parts_of(std::uint64_t seed);
  void add_lines(const std::optional<scenarios::LineCoverage>& more);
  void add_findings(const std::optional<scenarios::Findings>& more);
  // Finds faults without effect, of those that the scenarios draw, and, if `judge_reached`, paths
  // never taken. Call it once, at the end.
  void judge_vacuity(bool judge_reached);
  // A baseline or a calibration may be red although no seed is.
  bool has_red() const { return ledger.totals().red > 0; }
  // It is the same, but leaves out the undecided failures if those may pass.
  bool has_failed() const { return ledger.policy().allows_undecided ? is_broken() : has_red(); }
  bool is_broken() const;  // Some red failure is not undecided.
  bool has_undecided() const;
  std::uint64_t failure_count() const { return ledger.totals().red_seeds; }
  std::uint64_t planned_faults() const;
  bool has_too_frequent() const {
    return ledger.book().too_frequent.size() > ledger.book().undecided.size();
  }
  // Returns the ledger's red examples. Each run has only its failure, and that one finding.
  std::vector<Outcome> failures() const;
  // Returns one of those for each fingerprint: its example, or else the first.
  std::vector<Outcome> kinds_of_failures() const;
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

// The object that --json prints. docs/reference/formats.md lists its fields.
std::string to_json(const Summary& summary);
// Serializes without the bytes that are not UTF-8, which a path on the command line may have.
std::string printable_json(const boost::json::value& value);
// Reads what to_json says of one scenario, but for what was vacuous. Errors: corrupt.
Result<Summary> summary_from_json(const std::string& text);
// The same object, as a part of another.
template <typename Type>
struct JsonForm;
extern const JsonForm<Summary> kSummaryForm;

}  // namespace keelson::simulate
