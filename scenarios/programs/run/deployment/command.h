// Command: a program that runs once on a machine, beside the machine's services.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "core/runtime/clock.h"
#include "sim/kernel/program.h"

namespace keelson::programs {

class Runner;
struct Host;

struct CommandResult {
  enum class End : std::uint8_t {
    exited,        // By itself or by a signal: see `exit_code`.
    timed_out,     // It was killed after Command::timeout.
    cancelled,     // By RunningCommand::cancel().
    machine_down,  // The machine was down, or went down while the command ran.
  };
  End end = End::exited;
  int exit_code = 0;   // As a shell reports it.
  std::string output;  // The last 64 KiB of standard output and standard error, as written.
  // It counts as cancelled, because it has only reported that the storm reset its connection.
  bool passed_on_error = false;
  bool had_disk_error = false;  // These two are as in Runner::End.
  std::string last_error = {};

  bool succeeded() const { return end == End::exited && exit_code == 0; }
};

// "exited with code 3", "timed out", and so on.
std::string describe(const CommandResult& result);

struct Command {
  // Make it with command_on(), and set Program::name. Its `on_output` is called, too.
  packaged::Program program;
  std::optional<Duration> timeout = {};
  // Called once, outside any fiber, unless the run ends first.
  std::function<void(const CommandResult&)> on_end = {};
  bool is_setup = false;  // The files that it makes count as the scenario's (provisions.h).
  // Called in a fiber of the machine when the time is up. The kill waits until it returns.
  std::function<void()> before_timeout = {};
};

class RunningCommand {
 public:
  virtual ~RunningCommand() = default;

  // Empty while the command runs.
  virtual const std::optional<CommandResult>& result() const = 0;
  // Kills all of its processes, unless it has ended. The result follows when the machine next runs.
  virtual void cancel() = 0;
};

// Runs a command in the calling fiber, which belongs to `machine`. Suspends.
CommandResult run_command(Runner& runner, Env& env, sim::Machine& machine, const Host& host,
                          const Command& command);

// Runs a command in a new fiber of `machine`. The references outlive the machine's fibers.
std::shared_ptr<RunningCommand> start_command(Runner& runner, sim::Machine& machine,
                                              const Host& host, Command command);

}  // namespace keelson::programs
