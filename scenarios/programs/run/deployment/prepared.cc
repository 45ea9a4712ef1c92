// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/run/deployment/prepared.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

#include "scenarios/programs/run/deployment/output/printed.h"
#include "sim/choices.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::programs {

namespace {

using namespace std::chrono_literals;

constexpr Duration kLongestPreparation = 10min;

Result<sim::DiskContent> prepare(const Host& host, bool has_files, std::set<std::string>& opened) {
  packaged::Program program = command_on(host, host.prepare);
  if (has_files) program.files = host.program.files;
  program.on_open = [&opened](const std::string& path) { opened.insert(path); };
  LastLines output;
  program.on_output = [&output](int, BytesView bytes) { output.add(bytes); };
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
  return Error{ErrorCode::io_error,
               fmt::format("{}: '{}' {}{}", host.name, fmt::join(host.prepare, " "), how,
                           output.show("prepare"))};
}

bool has_looked_for_files(const Preparation& preparation, const packaged::Program& program) {
  return std::ranges::any_of(program.files, [&](const auto& file) {
    const std::string& path = file.first;
    return preparation.opened.contains(path) ||
           preparation.opened.contains(path.substr(0, path.rfind('/')));
  });
}

}  // namespace

Result<sim::DiskContent> PreparedDisks::of(const Host& host) {
  if (host.prepare.empty()) return sim::DiskContent{};
  const Preparation& plain = prepared(host, false);
  if (host.program.files.empty() || (plain.content && !has_looked_for_files(plain, host.program))) {
    return plain.content;
  }
  const Preparation& with_files = prepared(host, true);
  return with_files.content || !plain.content ? with_files.content : plain.content;
}

const Preparation& PreparedDisks::prepared(const Host& host, bool has_files) {
  const packaged::Program& program = host.program;
  std::string name =
      fmt::format("{}\n{}\n{}\n{}\n{}", fmt::join(host.prepare, "\n"), program.user, program.root,
                  program.working_directory, fmt::join(program.environment, "\n"));
  name += fmt::format("\n{}\n{}", program.data_directories, program.mount_points);
  name +=
      fmt::format("\n{} {}", program.resources.processors, program.resources.memory.value_or(0));
  if (has_files) name += fmt::format("\n{}\n{}", program.files, program.modes);
  if (const auto known = made_.find(name); known != made_.end()) return known->second;
  std::set<std::string> opened;
  Result<sim::DiskContent> content = prepare(host, has_files, opened);
  return made_.emplace(name, Preparation{std::move(content), std::move(opened)}).first->second;
}

}  // namespace keelson::programs
