// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/program.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <charconv>
#include <fstream>
#include <optional>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/tracing/abilities.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/processes/loader.h"
#include "sim/kernel/descriptors/output.h"
#include "sim/machine.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

struct User {
  unsigned number = 0;
  unsigned group = 0;
  std::string home = "/";
};

// Looks it up in the folder's own /etc/passwd, whose lines are name:password:user:group:text:home.
std::optional<User> find_user(const Folder& folder, const std::string& name) {
  const sim::TripwireLifted lifted;  // The folder is the harness's own.
  std::ifstream users(folder.on_host("/etc/passwd"));
  for (std::string line; std::getline(users, line);) {
    std::vector<std::string> fields;
    for (std::size_t begin = 0; begin <= line.size();) {
      const std::size_t end = std::min(line.find(':', begin), line.size());
      fields.push_back(line.substr(begin, end - begin));
      begin = end + 1;
    }
    if (fields.size() < 6 || (fields[0] != name && fields[2] != name)) continue;
    User user{.home = fields[5]};
    std::from_chars(fields[2].data(), fields[2].data() + fields[2].size(), user.number);
    std::from_chars(fields[3].data(), fields[3].data() + fields[3].size(), user.group);
    return user;
  }
  User user;
  const auto [end, error] = std::from_chars(name.data(), name.data() + name.size(), user.number);
  if (error == std::errc() && end == name.data() + name.size()) return user;
  if (name == "root") return User{.home = "/root"};
  return std::nullopt;
}

posix::Exit not_started(std::string why) {
  constexpr int kNotFound = 127;  // As a shell has it.
  return {.status = kNotFound, .why = std::move(why)};
}

}  // namespace

posix::Exit run(Env& env, sim::Machine& machine, const Program& program) {
  const std::optional<User> user = find_user(Folder(program.root), program.user);
  if (!user) return not_started(fmt::format("there is no user {}", program.user));
  const posix::Surroundings around{.host = machine.name(), .hosts = program.hosts};
  Kernel kernel(env, machine, program, around);
  CHECK(kernel.processes().empty());
  Process& process = kernel.add_process(nullptr);
  process.user = user->number;
  process.group_of_user = user->group;
  process.working_directory = program.working_directory;
  process.executable = kernel.files.resolve(program.path);
  process.open(posix::make_file_in_memory(kernel, program.input, kernel.next_id()), false);
  const auto output = std::make_shared<Output>(kernel, 1);
  const auto errors = std::make_shared<Output>(kernel, 2);
  process.open(output, false);
  process.open(errors, false);

  std::map<std::string, std::string> environment = program.environment;
  environment.emplace("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
  environment.emplace("HOME", user->home);
  const Folder& folder = kernel.files.folder();
  const std::string loader = folder.loader_for(process.executable);
  Launch order{.path = loader.empty() ? folder.on_host(process.executable) : loader,
               .arguments = program.arguments,
               .environment = {},
               .clock_file = kernel.clocks.file()};
  order.arguments.insert(order.arguments.begin(), program.path);
  if (!loader.empty()) order.arguments.insert(order.arguments.begin(), loader);
  for (const auto& [name, value] : environment) order.environment.push_back(name + "=" + value);
  auto tracee = launch(order);
  if (!tracee) return not_started(tracee.error().message);
  Thread& thread = process.add_thread(*std::move(tracee), process.id);
  prepare_program(thread);
  posix::Exit exit = kernel.run();
  output->end_line();
  errors->end_line();
  return exit;
}

}  // namespace keelson::packaged
