// ScenarioSpec: says which scenario to run, from the command line to the worker.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "scenarios/base/fault_selection.h"

namespace keelson::simulate {

// A scenario without a file, as in `keelson-sim run --check CHECK -- COMMAND`.
struct CommandScenario {
  std::vector<std::string> words = {};        // The program and its arguments.
  std::string check = {};                     // A line for /bin/sh.
  std::vector<std::string> environment = {};  // Each is NAME=VALUE, or a name to inherit.
  std::string folder = {};                    // Empty: the working directory.
  bool has_aws = false;
  std::string timeout = {};
  std::string file_system = {};
  // Each entry of these three is a list of faults, with commas.
  std::vector<std::string> faults = {};
  std::vector<std::string> with = {};
  std::vector<std::string> without = {};
  std::vector<std::string> accepted = {};  // Each is the name of a test.

  bool operator==(const CommandScenario&) const = default;
};

inline constexpr const char* kStorm = "storm";

// What flags or a file say about the built-in scenario `storm`. It becomes ClusterOptions.
struct StormChoice {
  std::string voters = {};
  // Each of these four is a list with commas. The first two may be "none".
  std::string parts = {};
  std::string faults = {};
  std::string with = {};
  std::string without = {};
  std::string length = {};
  std::vector<std::string> script = {};
  std::vector<std::string> settings = {};  // Each is NAME=VALUE.

  bool operator==(const StormChoice&) const = default;
};

struct ScenarioSpec {
  enum class Kind : std::uint8_t { built_in, file, command };

  Kind kind = Kind::built_in;
  std::string source = {};  // The name of a built-in scenario, or the path of a file.
  CommandScenario command = {};
  scenarios::FaultSelection faults = {};
  StormChoice storm = {};
  std::string program = {};  // If set, `source` names a simulated test of this program.
  std::vector<std::string> skipped = {};  // These tests have held a gate's baseline up.

  bool is_chosen_storm() const { return storm != StormChoice(); }
  // True for a simulated test, of this program or of another.
  bool is_test() const;
  bool is_command() const { return kind == Kind::command; }
  // True if a file or a command describes it. Its programs are then processes of their own.
  bool is_described() const { return kind != Kind::built_in; }
  // Returns its label in reports and .repro files. Only scenario_name.h takes that apart.
  std::string name() const;

  bool operator==(const ScenarioSpec&) const = default;
};

inline ScenarioSpec built_in(std::string name) {
  return {.source = std::move(name)};
}

// Returns what a person types after a subcommand to name one run.
std::string words_of_run(const ScenarioSpec& scenario, std::uint64_t seed);

}  // namespace keelson::simulate
