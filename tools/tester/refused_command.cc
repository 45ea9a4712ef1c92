// `keelson-sim refused`: what a program for Linux asks for that no simulated machine has.
#include <fmt/format.h>

#include <memory>

#include "sim/posix/program.h"
#include "tools/engine/reports/summary.h"
#include "tools/simulate/command.h"

namespace keelson::simulate {

namespace {

Result<int> list_refused(const std::string& path) {
  TRY(const auto refused, posix::refused_calls(path));
  for (const auto& [name, object] : refused) fmt::print("{:28} {}\n", name, object);
  fmt::print("{} functions would end the program if it called them\n", refused.size());
  return static_cast<int>(ExitCode::held);
}

}  // namespace

void add_refused(cli::Command& app, Command& chosen) {
  const auto path = std::make_shared<std::string>();
  cli::Command command =
      app.add_command("refused", "List the unsupported functions that a Linux program may call");
  command.add("file FILE", *path, "The program, or the shared object built from it").required();
  command.on_chosen([&chosen, path] { chosen = [path] { return list_refused(*path); }; });
}

}  // namespace keelson::simulate
