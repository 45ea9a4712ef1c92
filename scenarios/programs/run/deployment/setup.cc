// Tested by tests/scenarios/programs/test_deployment.py.
#include "scenarios/programs/run/deployment/setup.h"

#include <fmt/format.h>

#include <optional>

#include "scenarios/base/printed_text.h"
#include "scenarios/base/promise_table.h"
#include "scenarios/programs/run/deployment/output/printed.h"

namespace keelson::programs {

namespace {

constexpr Duration kSetupRetryDelay = std::chrono::seconds(1);

// Returns the result of the last try; nothing if the run has failed.
std::optional<CommandResult> try_until_success(Deployment& deployment, const Action& step) {
  scenarios::RunContext& context = deployment.context();
  const std::string& machine = step.machines.front();
  Command command{.program = command_on(deployment.system().host(machine), step.command),
                  .timeout = step.timeout,
                  .is_setup = true};
  command.program.name = step.name;
  const sim::TrueTime deadline = context.world.now() + deployment.system().start_within;
  while (true) {
    const auto running = deployment.start(machine, command);
    const auto has_ended = [&] { return running->result().has_value(); };
    if (!context.run_until(has_ended, context.world.now() + 2 * step.timeout)) {
      return running->result();
    }
    if (running->result()->succeeded() || context.world.now() >= deadline) return running->result();
    if (!context.run_for(kSetupRetryDelay)) return std::nullopt;
  }
}

}  // namespace

void run_setup(Deployment& deployment, const std::function<std::string()>& last_lines) {
  scenarios::RunContext& context = deployment.context();
  for (const Action& step : deployment.system().setup) {
    const CommandResult result =
        try_until_success(deployment, step)
            .value_or(CommandResult{.end = CommandResult::End::timed_out, .output = {}});
    if (context.report.failed()) return;
    if (result.succeeded()) continue;
    const scenarios::FailureFacts facts =
        facts_of_command(step.name, step.machines.front(), result.output);
    context.fail(
        scenarios::promise::kSetup, step.name,
        fmt::format("{} on {} did not succeed within {}: it {}{}{}", step.name,
                    step.machines.front(), scenarios::say(deployment.system().start_within),
                    describe(result), quote_as_text(facts.output.front()), last_lines()),
        facts);
    return;
  }
}

}  // namespace keelson::programs
