#include "scenarios/programs/runner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "scenarios/programs/printed.h"

namespace keelson::programs {

Runner::Runner(scenarios::RunContext& context, const System& system)
    : context_(context), system_(system) {
  for (const Host& host : system.machines) hosts_[host.address] = host.name;
  for (const Client& client : system.clients) hosts_[client.host.address] = client.host.name;
}

Runner::End Runner::run(Env& env, sim::Machine& machine, const Host& host,
                        std::function<std::uint32_t()> preemptions) {
  Printed printed(context_, system_, host.name);
  packaged::Program program = host.program;
  program.hosts = hosts_;
  program.preemptions_per_million = std::move(preemptions);
  program.on_output = [&printed](int descriptor, BytesView octets) {
    printed.take(std::to_string(descriptor), octets);
  };
  program.on_crash = [&](const std::string& executable, const std::string& how) {
    if (system_.may_crash) return;
    context_.fail(
        "program", how.substr(0, how.find(" at ")),
        fmt::format("{}: {}: {}; it printed last: {}", host.name, executable, how, printed.end()));
  };
  program.on_limit = [&](const std::string& why) {
    context_.fail(scenarios::kSimulatorFault, "limit", fmt::format("{}: {}", host.name, why));
  };
  program.on_unsupported = [this](const std::string& what) { unsupported_.insert(what); };
  const posix::Exit exit = packaged::run(env, machine, program);
  std::string last_line = printed.end();
  constexpr int kNotStarted = 127;
  if (exit.status == kNotStarted && !exit.why.empty()) {
    context_.fail("program", exit.why, fmt::format("{}: {}", host.name, exit.why));
  }
  return {.exit_code = exit.status, .last_line = std::move(last_line)};
}

void Runner::name_unsupported_calls() {
  if (unsupported_.empty()) return;
  context_.report.add_to_failure(fmt::format(
      "; this may be the cause: the simulator does not support {}", fmt::join(unsupported_, ", ")));
}

}  // namespace keelson::programs
