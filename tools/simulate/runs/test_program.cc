// The program's own output goes into a pipe, so that GoogleTest's lines stay out of the command's.
// Tested by tests/tools/gtest/test_commands.py.
#include "tools/simulate/runs/test_program.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <filesystem>

#include "sim/shrinking/repro.h"
#include "tools/common/files.h"
#include "tools/simulate/subprocess.h"
#include "tools/simulate/this_program.h"

namespace keelson::simulate {

namespace {

constexpr const char* kHandedCommand = "KEELSON_HANDED_COMMAND";
// GoogleTest succeeds if its filter matches nothing, so the test confirms the command by this byte.
constexpr char kCommandTaken = '\x06';

// Returns nothing if no test has taken the command.
std::optional<int> run_in_test(const std::string& program, const std::string& test,
                               const std::vector<std::string>& words) {
  int pipe[2];
  CHECK(pipe2(pipe, O_CLOEXEC) == 0);
  const boost::json::object command{{"output", dup(STDOUT_FILENO)},
                                    {"words", boost::json::value_from(words)}};
  setenv(kHandedCommand, serialize(command).c_str(), /*overwrite=*/1);
  const pid_t child = start_child(program, {program, "--gtest_filter=" + test}, -1, pipe[1]);
  close(pipe[1]);
  char last = 0;
  while (read(pipe[0], &last, 1) == 1) continue;
  close(pipe[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child || last != kCommandTaken) return {};
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

}  // namespace

Result<std::optional<int>> hand_to_test_program(const std::vector<std::string>& words) {
  for (std::size_t i = 2; i < words.size() && words[i] != "--" && !this_program().forks; ++i) {
    const std::filesystem::path path = words[i];
    std::error_code ignored;
    if (words[i - 1] == "--out" || path.extension() != ".repro" || !is_regular_file(path, ignored))
      continue;
    const auto text = files::read(path);
    const auto repro = sim::parse_repro(text ? *text : "");
    if (!repro || repro->program.empty()) continue;
    const std::string program =
        (canonical(absolute(path).parent_path(), ignored) / repro->program).lexically_normal();
    if (const auto code = run_in_test(program, repro->scenario, words)) return code;
    return Error{ErrorCode::invalid_argument,
                 fmt::format("{}: {} did not run the test {}; if one of them has moved or was "
                             "renamed, edit the file's 'program' or 'scenario'",
                             words[i], program, repro->scenario)};
  }
  return std::optional<int>();
}

std::vector<std::string> take_handed_command() {
  const char* const text = std::getenv(kHandedCommand);
  if (text == nullptr) return {};
  boost::json::parse_options any_bytes;
  any_bytes.allow_invalid_utf8 = true;
  const boost::json::value command = boost::json::parse(text, {}, any_bytes);
  unsetenv(kHandedCommand);
  std::fflush(stdout);
  write_to_pipe(STDOUT_FILENO, {&kCommandTaken, 1});
  dup2(command.at("output").to_number<int>(), STDOUT_FILENO);
  return boost::json::value_to<std::vector<std::string>>(command.at("words"));
}

}  // namespace keelson::simulate
