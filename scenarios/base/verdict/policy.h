// Policy: all that a user has said about failures that are no news. It travels with each job.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "scenarios/base/verdict/allowances.h"
#include "scenarios/base/verdict/finding.h"

namespace keelson::scenarios {

// A failure needs one of these, or a fault of AWS such as "aws_late". Lists store these words.
namespace need {
inline constexpr const char* kNoFault = "no fault";
inline constexpr const char* kChance = "chance";  // Only earlier releases write it.
inline constexpr const char* kShortDelay = "a short delay";
inline constexpr const char* kPowerLoss = "a power loss";
inline constexpr const char* kLongDelay = "a long delay";
inline constexpr const char* kSeveralFaults = "several faults";
}  // namespace need

bool is_need(std::string_view words);
// A narrow need excuses only the failures that have it too. The others cannot be told apart: a race
// that a short delay loses is also lost by a long one, or by chance.
bool is_narrow(std::string_view need);

inline constexpr const char* kTimingAssumption = "timing assumption";
// A cause may end with this and the type of an error. Lists up to 0.8.0 lack that end.
inline constexpr const char* kBeforeTypeOfError = " <- ";

// An entry of the list of known failures.
struct KnownCause {
  std::string fingerprint;
  std::string cause = {};  // It is one of FailureFacts::causes. Empty: any.
  std::string need = {};   // Empty: any.

  // Returns the entry as a list has it, without a rate.
  std::string text() const;
  bool is_wide() const { return cause.empty() && need.empty(); }
  // Both take one of the results of entries_for().
  bool has_cause_of(const KnownCause& failure) const;
  bool covers(const KnownCause& failure) const;
  auto operator<=>(const KnownCause&) const = default;

  static constexpr const char* kBeforeCause = "; says: ";
  static constexpr const char* kBeforeNeed = "; needs: ";
};

// Returns the narrowest entries that excuse the finding, one for each of its causes.
std::vector<KnownCause> entries_for(const Finding& finding);

struct Policy {
  // --- from the command line ---
  std::string path_of_list = {};  // Empty: there is no list.
  std::vector<KnownCause> list = {};
  std::map<std::string, sim::Rate> rates = {};  // By the text of an entry.
  bool has_earlier_build = false;
  bool allows_undecided = false;
  std::vector<programs::AcceptedFailure> accepted = {};  // A scenario file adds its own.

  // --- from a scenario file ---
  bool may_crash = false;
  std::vector<programs::AllowedCrash> allowed_crashes = {};
  bool stops_at_disk_error = false;

  bool accepts_timing_assumptions() const;
  // True if the entry's rate is so low that a failure in every seed would be far more frequent.
  bool is_flaky(const std::string& entry) const;
  // Returns those of entries_for() that the list does not cover.
  std::vector<KnownCause> unlisted(const Finding& finding) const;
  // Returns the entries and flags that decide how a run goes on.
  std::string text() const;
};

// Reports name the entry so.
std::string label_of(const programs::AcceptedFailure& entry);

}  // namespace keelson::scenarios
