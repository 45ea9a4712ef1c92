// What became of one run of one seed, as a worker process reports it to the process that asked: one
// line of JSON each.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/evidence.h"
#include "scenarios/base/failure.h"
#include "scenarios/base/findings.h"
#include "scenarios/base/line_coverage.h"
#include "scenarios/base/own_calls.h"
#include "scenarios/base/scripted_run.h"
#include "scenarios/base/suite_part.h"
#include "scenarios/base/verdict/ledger.h"
#include "sim/choices.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/engine/workers/event_trace.h"
#include "tools/show/comparison.h"
#include "tools/show/needs.h"

namespace keelson::simulate {

struct FaultCount {
  std::uint64_t injected = 0;
  std::uint64_t effective = 0;
};

// A value that a property has generated. Its simpler forms are a tree, and a path names one of them
// by the position that it takes at each level. The seed makes the tree.
struct GeneratedValue {
  std::vector<std::uint64_t> path = {};
  std::string text = {};  // Indented lines. Only a run that is told has them.
};

struct Telling {
  std::string text = {};
  std::vector<show::Need> needs = {};
  std::string error = {};  // Why a file was not written.
};

// Says whose failure it is. Only the run of a simulated test knows that.
enum class Blame : std::uint8_t {
  unknown,
  check_of_test,
  code_of_test,  // It has crashed, or used the real world, say.
  keelson,       // One of Keelson's own checks has failed, or a node has crashed.
};

struct Outcome {
  ScenarioSpec scenario;
  std::uint64_t seed = 0;
  std::optional<scenarios::Failure> failure = {};  // It is the first red one of the run itself.
  std::uint64_t digest = 0;
  std::int64_t virtual_ns = 0;
  std::int64_t wall_ns = 0;
  std::uint64_t events = 0;
  std::map<std::string, FaultCount> faults = {};
  // By path; those that the scenario must reach are there with 0.
  std::map<std::string, std::uint64_t> reached = {};
  std::map<std::string, std::uint64_t> counts = {};
  // What was drawn other than 0, if the job asked for it.
  std::vector<sim::DrawnChoice> choices = {};
  // Of a replayed run: how many of the fixed choices it asked for.
  std::uint64_t matched = 0;
  // The run ended its process, which can do no other.
  bool is_last = false;
  scenarios::Evidence evidence = {};
  // The faults that struck (struck_faults.h), if the job asked for them or for a .repro file.
  std::vector<std::string> struck = {};
  scenarios::ScriptRecord script = {};  // It has the same faults as the lines of a script.
  std::optional<scenarios::Findings> findings = {};  // Set for a tested command.
  sim::Script played = {};                           // It is that of the job.
  std::vector<show::TraceLine> lines = {};           // They are there if the job asked for them.
  std::int64_t processor_ns = 0;                     // It includes the time of the run's programs.
  std::vector<GeneratedValue> values = {};
  // A test may end a run without a verdict. At most one of these two then has the reason.
  std::string discarded = {};
  std::string skipped = {};
  std::vector<EventTrace::Event> all_events = {};  // These two are there if the job asked for them.
  Telling telling = {};
  // It has all failures of the run, and those of its baseline or calibration.
  std::vector<scenarios::Finding> found = {};
  std::map<std::string, scenarios::Diagnosis> diagnoses = {};  // They answer Job::diagnoses.
  std::string build = {};   // It is there if the job asked for it.
  bool is_cut_off = false;  // The time was up (time_limit.h), so nothing is known of the run.
  // It has only the sources in which this worker has seen something new.
  std::optional<scenarios::LineCoverage> line_coverage = {};
  // These two come with `build`.
  std::vector<scenarios::SuitePart> parts = {};
  std::set<std::string> files_of_baseline = {};
  std::vector<scenarios::OwnCallSite> call_sites = {};  // They come with `choices`.
  // They answer Job::cuts_of: the positions of the simpler forms that drop a half, a quarter and so
  // on of the value's elements.
  std::vector<std::uint64_t> cuts = {};
  Blame blame = Blame::unknown;
};

// Returns `found`, with the scenario and the seed. A failure that no recorder has seen is added:
// that of a scenario in C++, of a dead worker, or of a worker of an earlier release.
std::vector<scenarios::Finding> findings_of(const Outcome& outcome);
// True if the run has failed, but only as its baseline does.
bool fails_anyway(const Outcome& outcome);
// True if the run has failed, but diagnoses may still excuse all of that.
bool may_prove_known(const Outcome& outcome);

// Among fixed choices, the path of value N is the stream "rapidcheck/N". Its positions count from
// 1, because a .repro file leaves out zeros.
inline constexpr std::string_view kValueStreams = "rapidcheck/";
sim::ChoicesByStream with_values(sim::ChoicesByStream choices,
                                 const std::vector<GeneratedValue>& values);

// Without an end of line.
std::string to_json_line(const Outcome& outcome);
// The caller sets the scenario, which is that of its job. Errors: corrupt.
Result<Outcome> outcome_from_json(const std::string& line);

}  // namespace keelson::simulate
