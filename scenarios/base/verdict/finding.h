// Finding: a failure with all that is known about it. A run records it, experiments add their
// answers, and only decide() of excuse_table.h says whether it counts. START HERE.
//
// Reports store the names of these fields and enumerators (finding_json.h).
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "scenarios/base/failure.h"
#include "scenarios/base/findings.h"
#include "sim/shrinking/script.h"

namespace keelson::scenarios {

// The kind of run that has failed.
enum class Origin : std::uint8_t { seed, baseline, calibration, extra_run };

// A sign is something that was observed, and no judgement.
enum class Sign : std::uint8_t {
  // --- what has failed ---
  tested_command,  // It is a failure of that command, of one of its tests, or of its check.
  inside_command,  // The command has its own result, besides this.
  crash,           // A signal has ended a process.
  early_exit,      // A service has exited before the storm.
  exit,            // A service has exited with an error since the storm began.
  gave_up,         // A command that uses the system has exited with an error.

  // --- what its last words or its signal say ---
  uncaught,    // They have an exception, a panic or a failed assertion.
  admits_bug,  // They have one of the last two.
  memory_error,
  blames_disk,
  blames_network,
  timed_out,
  does_not_compile,
  killed,  // A signal that asks a process to end has done so.

  // --- what had happened to it ---
  disk_error,        // This very program has recently got one.
  damaged_disk,      // A fault or a control has destroyed data of its machine.
  reset,             // `aimed_reset` has broken its connection, and it has passed that on.
  after_fault,       // A fault has had an effect somewhere in the system.
  after_action,      // An [[action]] has run somewhere.
  during_action,     // One runs on its machine, or has just ended there.
  after_timeout,     // An earlier test has timed out, and may still be running.
  slow_requests,     // Faults of AWS have struck the run.
  passes_when_fast,  // It passes if they cost no time.

  // --- about its run ---
  may_retry_start,  // The service is expected to exit until its peers are up.
  one_power_loss,   // The file already limits power losses to one machine at a time.
  trial,            // The tester has tried something that the user has not asked for.
  beside_stored,    // The run has replayed another, stored failure.
  ends_run,         // The run's later checks were not made.
  may_end_steps,    // Only the reports of 0.9.0 have it.

  // --- how a service came to exit ---
  lost_peer,       // A connection of its own has just failed, or has stayed without an answer.
  just_restarted,  // It has hardly begun another life.
  restart_policy,  // Its file says that it is to be restarted.
  disturbed,       // A fault has just paused or slowed its machine, or has changed its clock.

  // The command has failed only while accepted tests were skipped, and has named no test.
  beside_skipped,
};
using Signs = std::set<Sign>;

// Each takes further runs to answer.
enum class Question : std::uint8_t { slowness, need, diagnosis, earlier_build };

// Each has a row in excuse_table.cc.
enum class Rule : std::uint8_t {
  none,
  trial,
  exit_code,
  may_crash,
  disk_error,
  stop,
  damage,
  action,
  restart,
  reset,
  list,
  accept,
  slow_requests,
  timing,
  left_to_seeds,
  before,
};

// A finding without a rule is red, and stays so unless an open question gets its answer.
struct Ruling {
  Rule rule = Rule::none;
  std::set<std::string> entries = {};  // The user's entries that the rule has used.
  std::set<Question> open = {};
};

// The answer to Question::earlier_build.
struct EarlierResult {
  bool is_found = false;   // It fails there for the same cause.
  bool can_pass = false;   // Not every run there fails so.
  std::uint64_t runs = 0;  // So many runs were made there.
  sim::Rate then = {};     // These two count the same seeds on both builds.
  sim::Rate now = {};
  bool is_divided = false;      // Some of those have run only a part of the suite.
  bool is_undecided = false;    // These figures show neither that it is new, nor that it is old.
  bool is_in_new_test = false;  // The earlier build lacks the test, so there are no figures.
};

struct Finding : Failure {
  Finding() = default;
  explicit Finding(Failure failure) : Failure(std::move(failure)) {}
  // The arguments are those of RunContext::fail().
  Finding(std::string_view promise, std::string_view kind, std::string words,
          FailureFacts its_facts, Signs its_signs = {});

  std::string kind() const { return fingerprint.substr(oracle.size() + 1); }
  bool has(Sign sign) const { return signs.contains(sign); }
  void note(Sign sign, bool is_so = true) {
    if (is_so) signs.insert(sign);
  }
  bool is_excused() const { return decision.rule != Rule::none; }
  // True if it is neither excused, nor known to be the fault of the tested code.
  bool is_undecided() const {
    return !is_excused() &&
           (before.is_undecided || (has(Sign::beside_skipped) && before.runs == 0));
  }
  bool awaits(Question question) const { return decision.open.contains(question); }
  bool is_timing_assumption() const { return diagnosis.delay_ns > 0 && diagnosis.fault.empty(); }
  // Returns "seed 3" or "the baseline".
  std::string where() const;
  // Returns the failure with the suspected faults of AWS below its message.
  Failure with_suspects() const;
  // Findings with the same result here share their experiments and their decision.
  std::string identity() const;

  std::string scenario;
  Origin origin = Origin::seed;
  std::uint64_t seed = 1;  // Every seed repeats a baseline and a calibration.
  bool is_first = false;   // It is the run's own failure, which `shrink` would keep.
  Signs signs;

  // --- for a tested command ---
  bool fails_anyway = false;   // The baseline has the same failure.
  bool is_unfinished = false;  // It hung or crashed.
  std::string short_name;      // A filter knows the test so, and so did earlier releases.
  std::string format;          // It is that of the test's runner, as TestFormat::name.
  std::string symptom;         // Seeds with the same symptom share a diagnosis.
  std::uint64_t effort = 0;    // The seed with the least is the one to explain.
  std::int64_t request_delay_ns = 0;

  // --- from experiments ---
  std::set<Question> answered;
  std::string need;  // See policy.h. It is empty unless a run has shown it.
  Diagnosis diagnosis;
  EarlierResult before;

  Ruling decision;

  // --- in a ledger ---
  std::string key;          // It had this identity when it was added.
  std::uint64_t seeds = 1;  // It stands for so many. Other origins count once.
};

// Programs may print any bytes, and those end up in the texts of a failure.
void make_printable(Failure& failure);

}  // namespace keelson::scenarios
