// `keelson-sim doctor`. Tested by tests/tools/test_doctor.py.
#include <fmt/format.h>

#include <cstdlib>
#include <sstream>
#include <utility>
#include <vector>

#include "sim/kernel/tracing/abilities.h"
#include "tools/common/files.h"
#include "tools/engine/reports/wording.h"
#include "tools/engine/runs/run_source.h"
#include "tools/engine/specs/catalogue.h"
#include "tools/tester/commands.h"

namespace keelson::simulate {

namespace {

struct Finding {
  std::string name;
  bool is_there = false;
  bool is_needed = false;
  std::string consequence = {};
  std::string remedy = {};
};

constexpr std::pair<std::string_view, const char*> kRemedies[] = {
    {"ptrace",
     "In a container, add --cap-add SYS_PTRACE. Do not run keelson-sim under strace -f or in an "
     "emulator, such as Docker's on an ARM computer."},
    {"seccomp",
     "Use a kernel with CONFIG_SECCOMP_FILTER. In a container, add --security-opt "
     "seccomp=unconfined. An emulator does not have it."},
    {"/proc", "Mount it: mount -t proc proc /proc"},
    {"fixed addresses",
     "Allow the call personality(). In a container, add --security-opt seccomp=unconfined."},
    {"trapping rdtsc",
     "Many virtual machines cannot do this, and most programs repeat without it. `run --twice` "
     "shows whether yours does."}};

std::string remedy_for(const std::string& ability) {
  if (ability == "ptrace") {
    const Result<std::string> setting = files::read("/proc/sys/kernel/yama/ptrace_scope");
    const std::string scope = setting ? *setting : "";
    if (scope.starts_with('2')) return "Allow it: sudo sysctl kernel.yama.ptrace_scope=1";
    if (scope.starts_with('3'))
      return "Set kernel.yama.ptrace_scope=1 in /etc/sysctl.d, and reboot.";
  }
  for (const auto& [name, remedy] : kRemedies) {
    if (name == ability) return remedy;
  }
  return "";
}

bool is_installed(const std::string& program) {
  const char* const path = std::getenv("PATH");
  std::istringstream folders(path == nullptr ? "" : path);
  for (std::string each; std::getline(folders, each, ':');) {
    if (files::check_executable(each + "/" + program)) return true;
  }
  return false;
}

// Runs one seed in two processes. Returns what went wrong, or an empty string.
std::string try_a_run() {
  const ScenarioSpec spec{
      .kind = ScenarioSpec::Kind::command,
      .command = {.words = {"/bin/sh", "-c", "echo one | (read word && test $word = one)"},
                  .folder = "/"}};
  if (const auto scenario = look_up_scenario(spec); !scenario) return scenario.error().message;
  std::vector<std::uint64_t> digests;
  for (int run = 0; run < 2; ++run) {
    WorkerPool pool(1);
    const Outcome outcome = run_one(pool, {.scenario = spec, .seed = 1});
    if (outcome.failure) return outcome.failure->message;
    digests.push_back(outcome.digest);
  }
  return digests.front() == digests.back() ? "" : "one seed gave two different runs";
}

std::vector<Finding> examine() {
  std::vector<Finding> findings;
  const std::vector<packaged::Ability> abilities = packaged::check_abilities();
  findings.reserve(abilities.size());
  for (const packaged::Ability& each : abilities) {
    findings.push_back(
        {each.name, each.is_there, each.is_needed, each.consequence, remedy_for(each.name)});
  }
  if (packaged::are_enough(abilities)) {
    const std::string trouble = try_a_run();
    findings.push_back({"a trial run of /bin/sh", trouble.empty(), true, trouble,
                        "Fix what is missing above. If nothing is, please report this output."});
  }
  findings.push_back({"gdb", is_installed("gdb"), false, "`replay --stop-at` cannot debug a run",
                      "Install the package gdb."});
  findings.push_back({"docker or podman", is_installed("docker") || is_installed("podman"), false,
                      "the images of a Compose file must be saved as files",
                      "Run `docker save` on another computer, and pass --images."});
  return findings;
}

int run_doctor() {
  std::vector<std::string> needed;
  for (const Finding& each : examine()) {
    if (each.is_there) {
      fmt::print("ok        {}\n", each.name);
      continue;
    }
    if (each.is_needed) needed.push_back(each.name);
    fmt::print("{:9} {}: {} {}\n", each.is_needed ? "MISSING" : "optional", each.name,
               each.is_needed ? "failed;" : "not available, so", each.consequence);
    if (!each.remedy.empty()) fmt::print("{:9} {}\n", "", each.remedy);
  }
  if (needed.empty()) {
    fmt::print("This computer can run programs in the simulator.\n");
    return 0;
  }
  fmt::print("This computer cannot run programs in the simulator: {} failed.\n", listed(needed));
  return 1;
}

}  // namespace

void add_doctor(cli::Command& app, Command& chosen) {
  app.add_command("doctor", "Check that this computer can run programs in the simulator")
      .on_chosen([&chosen] { chosen = run_doctor; });
}

}  // namespace keelson::simulate
