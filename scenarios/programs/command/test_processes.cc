// Tested by tests/tools/test_runners.py.
#include "scenarios/programs/command/test_processes.h"

#include <fmt/format.h>
#include <sys/wait.h>

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>

#include "scenarios/programs/command/suite/test_programs.h"
#include "scenarios/programs/command/test_filter.h"
#include "scenarios/programs/command/test_output.h"

namespace keelson::programs {

namespace {

// With -V, ctest prints the test's command and timeout after its name.
std::optional<std::string> last_started_test(const std::string& printed) {
  std::optional<std::string> last;
  std::istringstream lines(printed);
  for (std::string line; std::getline(lines, line);) {
    if (const auto name = match_line("*Start~@: {*}\n", line += '\n')) last = std::string(*name);
  }
  return last;
}

}  // namespace

// Only the children of a runner are tests. A script or a test may crash a child on purpose.
void TestProcesses::before_exec(const packaged::WatchedThread& thread,
                                std::vector<std::string>& arguments) {
  constexpr const char* kRunners[] = {"*go test *", "*/prove *", "*node* --test *"};  // Also cargo.
  const CommandProcesses::Known* const parent = processes_.find(thread.process.parent);
  if (thread.program != "command" || (parent != nullptr && parent->has_working_ancestor)) return;
  const std::string path(thread.process.executable);
  if (!test_.skipped.empty() && (parent == nullptr || parent->only_waits))
    skip_by_arguments(path, arguments, parent == nullptr, package_of(path, disk_), test_.skipped);
  if (parent == nullptr) return;
  std::string line = parent->command_line;
  std::ranges::replace(line, '\0', ' ');
  auto name = last_started_test(std::exchange(printed_[thread.process.parent], ""));
  if (!name) name = match_line("*test-driver --test-name {%} *", line);  // Automake's.
  // A shell only waits but is no tool. It may have a runner's name in its script.
  if (name || (parent->only_waits == parent->is_tool && matches_any(line, kRunners)))
    tests_.try_emplace(thread.process.id, name.value_or(""));
}

bool TestProcesses::watches_output_of(int process) const {
  const CommandProcesses::Known* const known = processes_.find(process);
  return known != nullptr && known->name == "ctest";
}

void TestProcesses::on_output_of(int process, std::string_view bytes) {
  printed_[process] += bytes;
}

// A shell or `timeout` passes the death of its child on in its exit code.
void TestProcesses::on_end(int process, int parent, int wait_status) {
  constexpr int kExitCodeOfTimeout = 124;
  Death death = dead_children_.contains(process) ? dead_children_.at(process) : Death();
  const int code = WEXITSTATUS(wait_status);
  if (WIFSIGNALED(wait_status)) {
    const int signal = WTERMSIG(wait_status);
    death = crashes_.contains(process) ? crashes_.at(process)
                                       : Death{fmt::format("it was killed by signal {}", signal)};
    death.signal = signal;
  } else if (death.signal == 0 || (code != 128 + death.signal && code != kExitCodeOfTimeout)) {
    return;
  }
  dead_children_[parent] = death;
  if (tests_.contains(process)) deaths_.emplace_back(death).test = tests_.at(process);
}

}  // namespace keelson::programs
