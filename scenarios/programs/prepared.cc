// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/prepared.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <optional>

#include "sim/choices.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"
#include "sim/sim_disk.h"
#include "sim/world.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestPreparation = 10min;

Result<sim::DiskContent> prepare(const Host& host) {
  packaged::Program program = host.program;
  program.path = host.prepare.front();
  program.arguments.assign(host.prepare.begin() + 1, host.prepare.end());
  program.input.clear();
  std::string output;
  program.on_output = [&output](int, BytesView octets) { output += octets; };
  std::optional<posix::Exit> exit;

  sim::Choices choices(1);
  sim::World world(choices);
  sim::Machine& machine = world.add_machine("prepared");
  machine.start([&](Env& env) { exit = packaged::run(env, machine, program); });
  (void)world.run_until([&] { return exit.has_value(); }, world.now() + kLongestPreparation);
  if (exit && exit->status == 0 && exit->why.empty()) return machine.disk().visible_content();
  const std::string how = !exit               ? "has not ended within 10 minutes"
                          : exit->why.empty() ? fmt::format("ended with exit code {}", exit->status)
                                              : exit->why;
  return Error{ErrorCode::io_error, fmt::format("{}: '{}' {}; it printed: {}", host.name,
                                                fmt::join(host.prepare, " "), how, output)};
}

}  // namespace

Result<sim::DiskContent> PreparedDisks::of(const Host& host) {
  sim::DiskContent content;
  if (!host.prepare.empty()) {
    const packaged::Program& program = host.program;
    const std::string name =
        fmt::format("{}\n{}\n{}\n{}\n{}", fmt::join(host.prepare, "\n"), program.user, program.root,
                    program.working_directory, fmt::join(program.environment, "\n"));
    auto made = made_.find(name);
    if (made == made_.end()) {
      TRY(sim::DiskContent prepared, prepare(host));
      made = made_.emplace(name, std::move(prepared)).first;
    }
    content = made->second;
  }
  for (const auto& [path, bytes] : host.files) content.files[path] = bytes;
  return content;
}

}  // namespace keelson::programs
