// What a worker process is asked to run: one line of JSON each.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/line_coverage.h"
#include "scenarios/base/scenario.h"
#include "scenarios/base/suite_part.h"
#include "scenarios/base/verdict/policy.h"
#include "sim/choices.h"
#include "sim/shrinking/script.h"
#include "tools/engine/crashes/watchdog.h"
#include "tools/engine/specs/scenario_spec.h"
#include "tools/show/comparison.h"

namespace keelson::simulate {

using scenarios::Policy;

// What to tell people about a run (run_telling.h).
struct TellingOrder {
  std::string repeat = {};  // The command that repeats the run.
  std::string page = {};    // These two are files to write, or empty.
  std::string trace = {};
  bool is_brief = false;    // The text has only the last events, and not the failure itself.
  std::string shrunk = {};  // It has the values of Repro::shrunk.
  show::Comparison comparison = {};
  bool is_summary = false;  // The text says only what the failure needs, and has no events.
};

// It asks for the parts of a tested command that are to share the seeds.
struct PlanOrder {
  bool uses_filters = true;
  std::string folder_before = {};  // It is the argument of changed_lines().
  std::int64_t test_ms = 0;        // It is RunTimes::test_ms for the baseline.
};

struct Job {
  ScenarioSpec scenario;
  std::uint64_t seed = 0;
  std::string repro_path = {};  // Not empty: write the run's .repro there.
  // Not of the seed, but of these choices,
  std::optional<sim::ChoicesByStream> fixed = {};
  // which are drawn anew from some time on.
  std::optional<sim::Choices::Redraw> redraw = {};
  scenarios::RunLimits limits = {};
  RunTimes times = {};
  bool wants_choices = false;  // The outcome is to have them.
  bool wants_faults = false;   // The outcome is to list the faults that struck.
  // If set, the outcome has only a diagnosis of the seed's failure with this fingerprint.
  std::string diagnoses = {};
  sim::Script played = {};    // Unless it is empty, it replaces the storm of a scenario file.
  bool wants_lines = false;   // The outcome is to have the trace, without system calls.
  bool wants_events = false;  // The outcome is to have all events (event_trace.h).
  std::optional<TellingOrder> telling = {};
  bool may_print = false;         // Otherwise, what a forked run prints is dropped.
  std::int64_t diagnosis_ms = 0;  // The processor time for `diagnoses`.
  bool wants_build = false;  // No seed is run. The outcome only identifies what would be tested.
  // If set, the outcome has the source lines that have run, with this mark.
  std::optional<scenarios::Reach> covers = {};
  std::optional<PlanOrder> plans = {};  // It goes with `wants_build`.
  bool wants_needs = false;             // See Search::examine().
  // If set, the run ends when it has generated the value of this number, and names its cuts.
  std::optional<std::size_t> cuts_of = {};
  // If there are any, these two are the arguments of Search::narrow_to().
  std::vector<std::string> only_tests = {};
  std::string format_of_test = {};
  scenarios::ChangedLines aim = {};  // See Search::aim_at().
  Policy policy = {};  // A pool that has one sets it.
};

// Without an end of line.
std::string to_json_line(const Job& job);
// Errors: corrupt.
Result<Job> job_from_json(const std::string& line);

// The choices that the job says. REQUIRES: a redraw has fixed choices.
sim::Choices choices_of(const Job& job);

}  // namespace keelson::simulate
