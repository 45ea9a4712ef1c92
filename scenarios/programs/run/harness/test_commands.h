// Finds and runs the test commands of a system: the files
// /opt/antithesis/test/v1/TEMPLATE/PREFIX_NAME.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "scenarios/programs/run/deployment/deployment.h"

namespace keelson::programs {

struct TestCommand {
  enum class Kind : std::uint8_t {
    first,
    parallel_driver,
    serial_driver,
    singleton_driver,
    anytime,
    eventually,
    finally,
  };
  Kind kind = Kind::first;
  const Host* host = nullptr;
  std::string directory;  // The name of its template.
  std::string name;

  std::string label() const { return directory + "/" + name; }
  std::string path() const;
};

// Looks at the files of the running machines. The commands are in the order of the machines, and
// then of their paths. Errors: invalid_argument if there are commands, but none is executable.
Result<std::vector<TestCommand>> find_test_commands(Deployment& deployment);

// These look at the machine's root and `files`, before a run.
bool uses_antithesis(const Host& host);
// True if the machine has a catalog, or the command or script of a service speaks of the message.
bool is_likely_to_report_setup(const Host& host);
bool has_test_commands(const Host& host);
bool has_drivers(const Host& host);

// TestSchedule: runs the test commands of one template. docs/testing/antithesis.md has the rules.
//
// Its choices are in the streams "test/plan" and "test/schedule". With all of them 0 it starts one
// driver and no more, so shrinking removes the commands that a failure does not need.
// Its methods are called once each, in this order, outside any fiber. They may let the world run.
class TestSchedule {
 public:
  // Chooses the template. REQUIRES: !commands.empty().
  TestSchedule(Deployment& deployment, const std::vector<TestCommand>& commands);

  void run_first();
  // Starts drivers for the length of the storm, and anytime_ commands until it ends.
  void begin_storm();
  // True while drivers run that the storm should outlast. It may be called at any time.
  bool needs_more_storm();
  // Kills the running commands, or waits for them.
  void end_storm();
  // Runs one eventually_ or finally_ command, if the rules allow one.
  void run_last();

 private:
  using Kind = TestCommand::Kind;
  using Commands = std::vector<const TestCommand*>;
  struct Started {
    const TestCommand* command;
    std::shared_ptr<RunningCommand> process;
  };

  Commands of_kinds(std::initializer_list<Kind> kinds) const;
  std::size_t count_running(Kind kind) const;
  void step();
  void start_driver(const TestCommand& driver);
  void start(const TestCommand& command, std::optional<Duration> timeout = {});
  void ended(std::uint64_t number, const CommandResult& result);
  void run_alone(const TestCommand& command);
  bool wait_until_idle(sim::TrueTime limit);

  Deployment& deployment_;
  scenarios::RunContext& context_;
  const AntithesisSettings& settings_;
  sim::ChoiceStream& schedule_;

  // The plan of this run. The pointers lead into `commands_`, and may be null.
  std::vector<TestCommand> commands_;
  const TestCommand* first_ = nullptr;
  const TestCommand* eventually_ = nullptr;
  const TestCommand* finally_ = nullptr;
  bool prefers_eventually_ = false;
  Commands drivers_;  // One singleton, or all the others.
  Commands anytime_;
  std::size_t max_parallel_ = 1;

  std::map<std::uint64_t, Started> running_;  // By the number of their start.
  std::uint64_t starts_ = 0;
  const TestCommand* next_serial_ = nullptr;  // It waits for the running drivers to end.
  sim::TrueTime drivers_start_until_;
  bool is_in_storm_ = false;
  bool has_finished_driver_ = false;
  bool has_started_driver_ = false;
  bool all_ended_by_themselves_ = true;
};

}  // namespace keelson::programs
