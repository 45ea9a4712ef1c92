// Tested by tests/scenarios/programs/test_workloads.py and test_antithesis.py.
#include "scenarios/programs/run/harness/checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "scenarios/base/stated_reason.h"
#include "scenarios/programs/run/deployment/exits.h"
#include "scenarios/programs/run/deployment/output/printed.h"
#include "scenarios/programs/run/deployment/recording.h"
#include "scenarios/programs/run/deployment/storm/aimed_resets.h"
#include "scenarios/programs/run/harness/json_lines.h"
#include "sim/disk/sim_disk.h"
#include "sim/machine.h"

namespace keelson::programs {

namespace {

void add_count(Deployment& deployment, std::string name, std::uint64_t times) {
  const std::string& kept = *deployment.system().count_names->insert(std::move(name)).first;
  deployment.context().report.count(kept, times);
}

}  // namespace

std::shared_ptr<RunningCommand> start_check(Deployment& deployment, const std::string& machine,
                                            Command command, const char* promise) {
  using scenarios::Rule, scenarios::Sign;
  command.on_end = [&deployment, machine, promise,
                    name = command.program.name.empty() ? machine : command.program.name,
                    began = deployment.context().world.now(),
                    on_end = std::move(command.on_end)](CommandResult result) {
    if (result.end != CommandResult::End::exited || result.exit_code == 0 ||
        result.exit_code == kTryAgain)
      return on_end(result);
    scenarios::Finding finding(
        promise, name + scenarios::reason_suffix(result.output),
        fmt::format("{} on {} {}", name, machine, describe_with_output(result)),
        facts_of_command(name, machine, result.output), signs_in(result.output, result.exit_code));
    const std::optional<bool> is_silent = is_silent_since_reset(deployment, machine, began);
    finding.note(Sign::gave_up);
    // A server beside it may have answered with its own error.
    const bool relays_error = finding.has(Sign::blames_disk) &&
                              deployment.machine(machine).disk().last_error_at() >= began;
    finding.note(Sign::disk_error, result.had_disk_error || relays_error);
    const bool may_stop = deployment.system().tolerates.stops_at_disk_error;
    finding.note(Sign::reset, is_silent && (*is_silent || ends_with_network_error(result.output)));
    // The caller records every other failure, in the words that users' entries know.
    if (const Rule rule = decide(finding, {.stops_at_disk_error = may_stop}).rule;
        rule != Rule::none) {
      (void)record_finding(deployment.system(), finding);
      result.end = CommandResult::End::cancelled;
      result.passed_on_error = rule == Rule::reset;
      if (result.passed_on_error) warn_of_reset(deployment.context().report, machine);
    }
    on_end(result);
  };
  return deployment.start(machine, std::move(command));
}

std::optional<bool> is_silent_since_reset(const Deployment& deployment, const std::string& machine,
                                          sim::TrueTime since) {
  const AimedResets* const resets = deployment.aimed_resets();
  const auto victim = resets != nullptr ? resets->last_strike_at(machine) : std::nullopt;
  if (!victim || victim->reset_at < since) return std::nullopt;
  return !victim->has_gone_on;
}

void warn_of_reset(scenarios::Report& report, const std::string& machine) {
  report.warn(fmt::format(
      "a command on {} gave up when 'aimed_reset' broke its connection, which is no failure",
      machine));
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
