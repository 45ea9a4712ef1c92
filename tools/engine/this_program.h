// This program, as people call it, and the scenarios that it has. Both are known before anything
// else begins and stay as they are.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/base/result.h"
#include "scenarios/base/scenario.h"

namespace keelson::simulate {

// ProcessDebugger: shows the packaged programs of a run that has been stopped.
struct ProcessDebugger {
  virtual ~ProcessDebugger() = default;
  // Tells what all programs are at, and gives gdb one of this machine (by default the one that
  // acted last). May end the process. False: no packaged program runs.
  virtual bool stop(const std::string& machine) = 0;
  // Does the same as soon as a program crashes.
  virtual void stop_at_crash() = 0;
};

// Made before a run begins. Without gdb the run ends where it is stopped.
using MakeProcessDebugger = std::unique_ptr<ProcessDebugger> (*)(bool with_gdb);

// Digests by names such as "image redis:7".
using InputDigests = std::map<std::string, std::string>;

// A gate of all scenarios gives this share to some of them, which divide it among themselves.
struct TimeShare {
  enum class Start : std::uint8_t {
    first,  // The gate is vacuous without them, and runs their first seeds twice.
    early,  // Each has a seed within the first seconds.
    dealt,  // They take turns within their common share. The base says which is first.
  };

  std::uint64_t percent = 0;
  Start start = Start::dealt;
  std::vector<std::string> scenarios = {};  // Empty: all that no earlier row names.
};

// The promise that a program exists to test. A gate of all scenarios must put it to the test.
struct Claim {
  std::string sentence;
  std::vector<std::string> scenarios;  // They attack it.
  // The names of two counts: the chances to break the claim, and those that broke it.
  std::string trials;
  std::string violations;
  // These words follow the two numbers in a verdict.
  std::string words_for_trials;
  std::string words_for_violations;
  // These counts say in which situations the trials were made, each by its name and its words.
  std::vector<std::pair<std::string, std::string>> situations = {};
  // This scenario runs only the core of the system. Its many cheap seeds are counted apart.
  std::string walk = {};
  std::string words_for_walk = {};
  // A run that has this count shows how the claim is kept. The words describe its page.
  std::string examples = {};
  std::string words_for_example = {};
  std::string words_for_examples = {};  // These follow that count.
  std::vector<TimeShare> shares = {};   // The last row names no scenario.
  // These are all SOMETIMES marks in the code of the system. Some may come twice.
  std::vector<std::string_view> marks = {};

  const TimeShare& share_of(const std::string& scenario) const {
    return *std::ranges::find_if(shares, [&](const TimeShare& row) {
      return row.scenarios.empty() || std::ranges::count(row.scenarios, scenario) > 0;
    });
  }
};

struct Job;
struct Outcome;
struct ScenarioSpec;
struct StormChoice;

// These let flags and files change the scenario `storm`. Each may be null.
struct StormHooks {
  Result<scenarios::Scenario> (*make)(const StormChoice& choice) = nullptr;
  // Returns nothing for a scenario file that describes something else.
  Result<std::optional<StormChoice>> (*read_file)(const std::string& path) = nullptr;
  std::string_view (*meaning_of_part)(std::string_view part) = nullptr;
};

// A test's body lives in the process of its test framework, and may leave anything behind. So each
// of its runs is a fork of that process. The fork calls these in their order.
struct ForkedRuns {
  void (*prepare)(const Job& job);
  void (*complete)(Outcome& outcome);
  void (*clean_up)() = [] {};  // The outcome has been reported by then.
  // The pool asks this. If it is true, an abandoned run is not killed, but waited for.
  bool (*must_finish)() = [] { return false; };
};

struct ThisProgram {
  std::string called_as = "build/bin/keelson-sim";  // For lines that people paste.
  std::vector<scenarios::Scenario> scenarios = {};  // In the order in which they are listed.
  // True if the systems of its scenarios notice every condition of a world, such as clocks that
  // drift: one that never has an effect is then a fault of the simulator.
  bool feels_conditions = false;
  // Reads a scenario that a file or a command describes. Null: this program knows no such.
  Result<scenarios::Scenario> (*read_scenario)(const ScenarioSpec& spec) = nullptr;
  // Shows the processes of such a scenario. Null: it has none.
  MakeProcessDebugger debug_processes = nullptr;
  // Returns what the runs of such a scenario depend on, after it has been read. May be null.
  InputDigests (*digest_inputs)(const ScenarioSpec& spec) = nullptr;
  bool is_worker = false;  // Another process shows its results.
  // These flags change a run, so the line that repeats it needs them. Each is empty or like
  // " --limit 5s". `replay` has no --limit.
  std::string images_flag = {};
  std::string limit_flag = {};
  std::optional<Claim> claim = {};
  // Returns one line for each lack of this computer that can make runs differ. May be null.
  std::string (*host_limits)() = nullptr;
  StormHooks storm = {};
  std::optional<ForkedRuns> forks = {};  // Without it, workers start this program anew.
  std::string known_flag = {};           // It is like `images_flag`.
};

const ThisProgram& this_program();
// A front calls this before it uses the engine.
void set_this_program(ThisProgram program);

// "keelson-sim".
std::string program_name();

// The error for a wrong flag, name or file of the user.
inline Error bad_input(std::string why) {
  return {ErrorCode::invalid_argument, std::move(why)};
}

}  // namespace keelson::simulate
