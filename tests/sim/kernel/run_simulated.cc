// run-simulated PROGRAM [ARGUMENT...]: runs a command on one simulated machine without faults, and
// passes on its output and its exit code. The working directory is empty. These variables steer it:
// VISIBLE names one more real path that the machine sees, and TRACE prints each system call.
//
// run-simulated --system-calls prints the manual's table of system calls.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <map>
#include <optional>

#include "sim/choices.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/program.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"
#include "sim/world.h"

namespace keelson::packaged {
namespace {

void print_system_calls() {
  const std::pair<Support, std::string_view> headings[] = {
      {Support::full, "Supported"},
      {Support::partial, "Partly supported"},
      {Support::no_effect, "Accepted without effect"},
      {Support::refused, "Refused"},
      {Support::missing, "Not supported"}};
  for (const auto& [support, heading] : headings) {
    std::map<std::string_view, std::vector<std::string_view>> by_note;
    for (const SystemCall& call : system_calls()) {
      if (call.support == support && !call.name.empty()) by_note[call.note].push_back(call.name);
    }
    const bool has_notes = !by_note.contains("");
    fmt::print("\n## {}\n\n{}", heading, has_notes ? "| calls | note |\n|---|---|\n" : "");
    for (const auto& [note, names] : by_note) {
      const std::string list = fmt::format("`{}`", fmt::join(names, "`, `"));
      fmt::print("{}\n", has_notes ? fmt::format("| {} | {} |", list, note) : list);
    }
  }
}

int run_simulated(const std::vector<std::string>& command) {
  Program program = {.path = command.front(), .arguments = {command.begin() + 1, command.end()}};
  program.working_directory = "/empty";
  program.environment = {{"LANG", "C.UTF-8"}};
  program.hosts = {{"10.0.0.1", "n1"}};
  if (const char* const path = std::getenv("VISIBLE")) program.visible_paths = {path};
  program.on_output = [](int descriptor, BytesView bytes) {
    std::FILE* const stream = descriptor == 1 ? stdout : stderr;
    std::fwrite(bytes.data(), 1, bytes.size(), stream);
    std::fflush(stream);
  };
  program.on_unsupported = [](const std::string& what) {
    fmt::print(stderr, "run-simulated: not supported: {}\n", what);
  };
  sim::Choices choices(1);
  sim::World world(choices);
  if (std::getenv("TRACE") != nullptr) {
    world.trace().set_listener(sim::print_to(std::cerr), sim::Trace::Detail::all);
  }
  sim::Machine& machine = world.add_machine("n1");
  std::optional<posix::Exit> exit;
  machine.start([&](Env& env) { exit = run(env, machine, program); });
  const sim::TripwireArmed armed;
  (void)world.run_until([&] { return exit.has_value(); }, world.now() + std::chrono::hours(1));
  if (!exit) exit = {.status = 124, .why = "the command has not ended within a virtual hour"};
  if (!exit->why.empty()) fmt::print(stderr, "run-simulated: {}\n", exit->why);
  machine.kill();
  return exit->status;
}

}  // namespace
}  // namespace keelson::packaged

int main(int count, char** arguments) {
  if (count < 2) {
    fmt::print(stderr, "usage: run-simulated PROGRAM [ARGUMENT...] | --system-calls\n");
    return 2;
  }
  if (std::string_view(arguments[1]) == "--system-calls") {
    keelson::packaged::print_system_calls();
    return 0;
  }
  return keelson::packaged::run_simulated({arguments + 1, arguments + count});
}
