// A script lists the faults of a storm, one on each line. People write it, and so does `shrink`.
//
//   line    = ( "at" time | time "later" ) ":" fault { machine } [ "by" time ] [ "for" time ]
//             [ ( "before" | "after" ) site ]
//   machine = name | "leader" | "former_leader" | "follower" | "last_started" | "same"
//             | "same_as_" number
//   time    = [ "+" | "-" ] part { part }
//   part    = number [ "." digits ] ( "ns" | "us" | "ms" | "s" | "m" | "min" | "h" | "d" )
//
// The fault "action" has the action's name before its machine.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/faults/fault_plan.h"

namespace keelson::programs {

inline constexpr const char* kLeader = "leader";
inline constexpr const char* kFormerLeader = "former_leader";
inline constexpr const char* kFollower = "follower";
inline constexpr const char* kLastStarted = "last_started";

struct ScriptStep {
  std::string fault;                       // One of fault_names().
  std::vector<std::string> machines = {};  // Names or roles.
  // The seed draws each of these two that the line leaves out.
  std::optional<sim::Duration> amount = {};
  std::optional<sim::Duration> length = {};
  std::string action = {};
  std::string site = {};  // An aimed fault waits for a call at this site. It may be a pattern.
  bool is_after = false;  // It strikes after that call, and not before.
  sim::Duration time = {};
  bool is_relative = false;  // `time` counts from the last step, and not from the storm's start.

  bool operator==(const ScriptStep&) const = default;
};

// Checks all but the names of machines and actions. Errors: invalid_argument.
Result<ScriptStep> parse_step(std::string_view line);
// The same without check_step(), for a caller with rules of its own.
Result<ScriptStep> read_step(std::string_view line);
// Checks that the machines and the details suit the fault. Errors: invalid_argument.
Result<void> check_step(const ScriptStep& step);
// Leaves out an amount or a length that the fault does not take.
std::string to_line(const ScriptStep& step);

// Returns the step, counted from 0, whose first machine `word` means in step number `step`.
// Returns nothing unless the word is "same", or "same_as_N" with an earlier line N.
std::optional<std::size_t> step_meant_by(std::string_view word, std::size_t step);
bool is_role(std::string_view word);

// Returns the kind if the nemesis carries the fault out.
std::optional<scenarios::FaultKind> nemesis_kind(std::string_view fault);
bool is_aimed_fault(std::string_view fault);
// True for what holds throughout a run, such as "bad_network". A script cannot have these.
bool is_condition(std::string_view fault);

// Checks a script (fault_script.h) against the machines and the length of a storm.

// Faults may strike the machines in `targets`. Errors: invalid_argument.
Result<void> check_targets(const ScriptStep& step, std::span<const ScriptStep> earlier,
                           const std::vector<std::string>& targets);

struct ScriptSpan {
  sim::Duration last_line = {};
  sim::Duration end = {};  // All faults are over by then, however a seed delays them.
};
// A line without a length lasts up to `longest_fault`. Errors: invalid_argument.
Result<ScriptSpan> span_of_script(std::span<const ScriptStep> script, sim::Duration longest_fault);

// This is the message for a word that names no fault. fault_script.cc defines it.
// Returns a sentence that also says what may be meant.
std::string say_is_no_fault(const std::string& word);

}  // namespace keelson::programs
