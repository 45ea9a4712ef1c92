// The program's own output goes into a pipe, so that GoogleTest's lines stay out of the command's.
// Tested by tests/tools/gtest/test_commands.py.
#include "tools/engine/runs/test_program.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>

#include "sim/shrinking/repro.h"
#include "tools/common/files.h"
#include "tools/engine/runs/scenario_flags.h"
#include "tools/engine/specs/repro_location.h"
#include "tools/engine/subprocess.h"
#include "tools/engine/this_program.h"
#include "tools/engine/workers/test_worker.h"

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
  const pid_t child = start_test(program, test, -1, pipe[1]);
  close(pipe[1]);
  char last = 0;
  while (read(pipe[0], &last, 1) == 1) continue;
  close(pipe[0]);
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) != child || last != kCommandTaken) return {};
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

// The other subcommands make their runs in workers.
bool runs_in_own_process(const std::vector<std::string>& words) {
  constexpr std::string_view kCommands[] = {"replay", "show", "logs", "files", "run", "gate"};
  const auto command = std::ranges::find_first_of(words, kCommands);
  if (command == words.end() || *command == "gate") return false;
  return *command != "run" || std::ranges::any_of(words, [](const std::string& word) {
    return word.starts_with("--trace");
  });
}

// Returns a spec without a program unless the word names a test, or the file of one.
ScenarioSpec test_meant_by(const std::string& word, bool may_be_name) {
  std::error_code ignored;
  if (word.ends_with(".repro") && std::filesystem::is_regular_file(word, ignored)) {
    const auto text = files::read(word);
    const auto repro = sim::parse_repro(text ? *text : "");
    if (!repro || repro->program.empty()) return {};
    return {.source = scenario_of(*repro).source, .program = locate_program(*repro, word)};
  }
  if (!may_be_name || ScenarioFlags().describes_scenario(word)) return {};
  const Result<ScenarioSpec> named = ScenarioFlags().one_scenario(word);
  return named ? *named : ScenarioSpec();
}

}  // namespace

Result<std::optional<int>> hand_to_test_program(const std::vector<std::string>& words) {
  for (std::size_t i = 2; i < words.size() && words[i] != "--" && !this_program().forks; ++i) {
    if (words[i - 1] == "--out") continue;
    const ScenarioSpec test = test_meant_by(words[i], runs_in_own_process(words));
    if (test.program.empty()) continue;
    if (const auto code = run_in_test(test.program, test.source, words)) return code;
    return bad_input(
        fmt::format("{}: {} did not run the test {}; if one of them has moved or was "
                    "renamed, edit the file's 'program' or 'scenario'",
                    words[i], test.program, test.source));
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
