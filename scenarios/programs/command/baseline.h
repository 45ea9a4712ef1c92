// The baseline of a tested command: its run without faults, which all seeds build on.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "scenarios/base/search.h"
#include "scenarios/programs/command/command_date.h"
#include "scenarios/programs/command/command_run.h"

namespace keelson::programs {

using ForwardedPorts = std::map<std::string, std::map<std::uint16_t, bool>>;  // By machine.

// It holds all that seeds take from the baseline, so another process can use it in place of that
// run. suite/kept_results.cc must name each field.
struct CommandBaseline {
  scenarios::Baseline summary = {};
  std::int64_t epoch_ms = 0;
  bool may_skip_to_new_year = true;
  std::map<std::string, std::string> added_variables = {};
  scenarios::Chances::Lists chances = {};
  KnownPlaces places = {};
  bool uses_places = true;
  TimedSites timed_sites = {};
  ForwardedPorts ports = {};
  std::set<std::string> failing_anyway = {};
  AllFailures all_failures = {};
  std::vector<scenarios::Finding> failures = {};
  bool has_run_tests = false;  // The command has ended, and does not say that no test ran.
  std::uint64_t calls = 0;
  std::string format = {};  // It is the result of format_to_list().
  Survey survey = {};
  std::set<std::string> files = {};
  std::vector<SkippedTest> skipped = {};
  std::int64_t length_ns = 0;
};

// The runs of a command read and write this.
struct CommandState {
  TestedCommand test;
  RunOrders orders = {};
  scenarios::Chances chances = {};
  ForwardedPorts ports = {};
  std::int64_t epoch_ms = 0;
  std::optional<Duration> longest_request_delay = {};
  RunRecord record = {};

  void adopt(const CommandBaseline& baseline);
};

// REQUIRES: `run` uses the state. `date` is null if the state's date is to stay.
CommandBaseline make_baseline(CommandState& state, CommandDate* date,
                              const scenarios::Search::Run& run);

}  // namespace keelson::programs
