// Tested by tests/scenarios/programs/test_deployment.py.
#include "scenarios/programs/run/deployment/command.h"

#include <fmt/format.h>

#include <utility>

#include "core/runtime/task_group.h"
#include "scenarios/programs/run/deployment/runner.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kMaxOutputBytes = std::size_t{64} << 10;

void keep_last_bytes(std::string& output) {
  if (output.size() > kMaxOutputBytes) output.erase(0, output.size() - kMaxOutputBytes);
}

// One run of a command. `result` is valid at all times, because the machine may go down at any.
class Execution {
 public:
  void run(Runner& runner, Env& env, sim::Machine& machine, const Host& host,
           const Command& command) {
    Event kill(env.scheduler);
    kill_ = &kill;
    if (killed_as_) kill.set();
    TaskGroup timer(env.scheduler);
    if (command.timeout) {
      timer.spawn("timeout", [&] {
        env.scheduler.sleep_for(*command.timeout);
        if (command.before_timeout) command.before_timeout();
        kill_as(CommandResult::End::timed_out);
      });
    }
    packaged::Program program = command.program;
    program.kill = &kill;
    program.on_output = [&](int descriptor, BytesView bytes) {
      result_.output += bytes;
      if (result_.output.size() > 2 * kMaxOutputBytes) keep_last_bytes(result_.output);
      if (command.program.on_output) command.program.on_output(descriptor, bytes);
    };
    const Runner::End end = runner.run(env, machine, host, std::move(program));
    result_.exit_code = end.exit_code;
    result_.had_disk_error = end.had_disk_error;
    result_.last_error = end.last_error;
    kill_ = nullptr;
    // A machine that shuts down sends SIGTERM to commands, too. That is not their failure.
    if (!env.stop_requested.is_set()) result_.end = killed_as_.value_or(CommandResult::End::exited);
  }

  // REQUIRES: the fiber of run() has not been unwound.
  void kill_as(CommandResult::End end) {
    if (!killed_as_) killed_as_ = end;
    if (kill_ != nullptr) kill_->set();
  }

  CommandResult take_result() {
    keep_last_bytes(result_.output);
    return std::move(result_);
  }

 private:
  CommandResult result_{.end = CommandResult::End::machine_down, .output = {}};
  std::optional<CommandResult::End> killed_as_;
  Event* kill_ = nullptr;
};

class StartedCommand : public RunningCommand {
 public:
  StartedCommand(sim::Machine& its_machine, Command its_command)
      : machine(its_machine), command(std::move(its_command)) {}

  const std::optional<CommandResult>& result() const override { return final_result; }

  void cancel() override {
    if (final_result) return;
    execution.kill_as(CommandResult::End::cancelled);
    machine.touch();
  }

  sim::Machine& machine;
  const Command command;
  Execution execution;
  std::optional<CommandResult> final_result;
};

// The command's fiber owns this, so the result is set however the fiber ends, even if it never ran.
class ResultGuard {
 public:
  explicit ResultGuard(std::shared_ptr<StartedCommand> started) : started_(std::move(started)) {}
  ResultGuard(const ResultGuard&) = delete;
  ResultGuard& operator=(const ResultGuard&) = delete;
  ~ResultGuard() { finish(); }

  void finish() {
    if (started_->final_result) return;
    started_->final_result = started_->execution.take_result();
    if (!started_->command.on_end) return;
    sim::World& world = started_->machine.world();
    world.at(world.now(),
             [started = started_] { started->command.on_end(*started->final_result); });
  }

 private:
  const std::shared_ptr<StartedCommand> started_;
};

}  // namespace

std::string describe(const CommandResult& result) {
  switch (result.end) {
    case CommandResult::End::exited:
      return fmt::format("exited with code {}", result.exit_code);
    case CommandResult::End::timed_out:
      return "timed out";
    case CommandResult::End::cancelled:
      return "was cancelled";
    case CommandResult::End::machine_down:
      return "did not finish, because its machine was down";
  }
  check_failed("known end of a command", __FILE__, __LINE__);
}

CommandResult run_command(Runner& runner, Env& env, sim::Machine& machine, const Host& host,
                          const Command& command) {
  Execution execution;
  execution.run(runner, env, machine, host, command);
  return execution.take_result();
}

std::shared_ptr<RunningCommand> start_command(Runner& runner, sim::Machine& machine,
                                              const Host& host, Command command) {
  const auto started = std::make_shared<StartedCommand>(machine, std::move(command));
  const auto guard = std::make_shared<ResultGuard>(started);
  if (machine.is_running() && !machine.scheduler().is_halted()) {
    machine.spawn("command", [&runner, &host, started, guard](Env& env) {
      started->execution.run(runner, env, started->machine, host, started->command);
      guard->finish();
    });
  }
  return started;
}

}  // namespace keelson::programs
