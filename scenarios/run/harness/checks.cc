// Tested by tests/scenarios/programs/test_workloads.py and test_antithesis.py.
#include "scenarios/run/harness/checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "scenarios/run/deployment/exits.h"
#include "scenarios/run/deployment/storm/aimed_resets.h"
#include "scenarios/run/harness/json_lines.h"

namespace keelson::programs {

namespace {

void add_count(Deployment& deployment, std::string name, std::uint64_t times) {
  const std::string& kept = *deployment.system().count_names->insert(std::move(name)).first;
  deployment.context().report.count(kept, times);
}

std::uint64_t disk_errors_so_far(sim::World& world) {
  std::uint64_t errors = 0;
  for (const auto& [kind, count] : world.ledger().counts()) {
    if (kind.starts_with("disk.eio_") || kind == "disk.no_space") errors += count.effective;
  }
  return errors;
}

// A command that has heard no server since the reset cannot have seen a wrong reply.
void excuse_honest_error(Deployment& deployment, const std::string& machine, Command& command) {
  command.on_end = [&deployment, machine, began = deployment.context().world.now(),
                    on_end = std::move(command.on_end)](CommandResult result) {
    const AimedResets* const resets = deployment.aimed_resets();
    const auto victim = resets != nullptr ? resets->last_strike_at(machine) : std::nullopt;
    const bool has_failed = result.end == CommandResult::End::exited && result.exit_code != 0 &&
                            result.exit_code != kTryAgain;
    if (has_failed && victim && victim->reset_at >= began &&
        (!victim->has_gone_on || ends_with_network_error(result.output))) {
      deployment.context().report.warn(fmt::format(
          "a command on {} gave up when 'aimed_reset' broke its connection, which is no failure",
          machine));
      result.end = CommandResult::End::cancelled;
      result.passed_on_error = true;
    }
    on_end(result);
  };
}

}  // namespace

std::shared_ptr<RunningCommand> start_check(Deployment& deployment, const std::string& machine,
                                            Command command) {
  excuse_honest_error(deployment, machine, command);
  if (!deployment.system().host(machine).has_faults) {
    return deployment.start(machine, std::move(command));
  }
  sim::World& world = deployment.context().world;
  command.on_end = [&world, machine, before = disk_errors_so_far(world),
                    on_end = std::move(command.on_end)](CommandResult result) {
    const bool has_failed = result.end == CommandResult::End::exited && result.exit_code != 0;
    if (has_failed && disk_errors_so_far(world) > before) {
      world.trace().remark("a command on " + machine +
                           " failed amid disk errors; it does not count");
      result.end = CommandResult::End::cancelled;
    }
    on_end(result);
  };
  return deployment.start(machine, std::move(command));
}

void declare(Deployment& deployment, scenarios::AssertionType type, std::string_view message) {
  add_count(deployment, count_name(type, message, true), 0);
}

void tally(Deployment& deployment, scenarios::AssertionType type, std::string_view message,
           bool held) {
  add_count(deployment, count_name(type, message, held), 1);
  ++deployment.context().report.evidence().operations;
}

std::string describe_with_output(const CommandResult& result) {
  constexpr int kMaxLines = 5;
  std::string_view output = without_margins(result.output);
  if (output.empty()) return describe(result) + " and printed nothing";
  std::string lines;
  for (int count = 0; count < kMaxLines && !output.empty(); ++count) {
    const std::size_t begin = output.rfind('\n') + 1;  // 0 for the first line.
    lines.insert(0, "\n      " + excerpt(output.substr(begin)));
    output = output.substr(0, std::max<std::size_t>(begin, 1) - 1);
  }
  return describe(result) + "; it printed last:" + lines;
}

}  // namespace keelson::programs
