// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/programs/command/suite/test_programs.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <sstream>

#include "scenarios/programs/command/test_output.h"

namespace keelson::programs {

namespace {

std::vector<std::string> zero_ended_words(std::string_view text) {
  std::vector<std::string> words;
  std::istringstream all{std::string(text)};
  for (std::string word; std::getline(all, word, '\0');) words.push_back(word);
  return words;
}

std::optional<TestProgram> recognize(const std::string& path, const std::string& launcher,
                                     const std::string& compiled, const sim::SimDisk& disk) {
  const std::string name = plain_file_name(path);
  if (launcher == "go" && name.ends_with(".test")) {
    const std::string package = package_of(path, disk);
    if (!package.empty()) return TestProgram{"Go", package};
  }
  if (launcher == "cargo" && path.ends_with("/deps/" + name))
    return TestProgram{"cargo", package_of(path, disk)};
  // ctest gives the tests names of its own.
  if (launcher != "ctest" && compiled.contains("[ RUN      ] ")) return TestProgram{"GoogleTest"};
  return std::nullopt;
}

bool limits_parallel_packages(std::string_view command_line, std::string_view environment) {
  constexpr const char* kFlags[] = {"-p", "--p", "-p=*", "--p=*"};
  constexpr const char* kVariables[] = {"GOFLAGS=*-p=*", "GOMAXPROCS=1"};
  const auto has = [](std::string_view words, std::span<const char* const> patterns) {
    return std::ranges::any_of(zero_ended_words(words), [&](const std::string& each) {
      return matches_any(each, patterns);
    });
  };
  return has(command_line, kFlags) || has(environment, kVariables);
}

std::string quoted_for_shell(const std::string& word) {
  std::string text = "'";
  for (const char each : word) text += each == '\'' ? R"('\'')" : std::string(1, each);
  return text + "'";
}

// It prints what `go test` would, so that the tests have the same names.
constexpr const char* kFunctionThatRunsPackage = R"(run() {
  package=$1; cd "$2" || return; shift 2
  if output=$(/usr/bin/env "$@" 2>&1); then printf 'ok  \t%s\t0.0s\n' "$package"; return; fi
  printf '%s\nFAIL\t%s\t0.0s\n' "$output" "$package"; return 1
}
)";

}  // namespace

// The first line of the input of Go's linker names the package.
std::string package_of(const std::string& executable, const sim::SimDisk& disk) {
  const std::string name = plain_file_name(executable);
  if (executable.ends_with("/deps/" + name)) return name.substr(0, name.find('-'));
  const std::string folder = executable.substr(1, executable.rfind('/'));
  const std::string text = disk.read_visible(folder + "importcfg.link").value_or("");
  return std::string(
      match_line("packagefile {%}.test=*", text.substr(0, text.find('\n'))).value_or(""));
}

// The folder is where 0.8.0 has put compiled programs.
std::string TestProgram::name() const {
  return package.empty() ? "/keelson-compiled/" + plain_file_name(path) : package;
}

TestedCommand TestProgram::in_place_of(TestedCommand launcher) const {
  constexpr int kFailureOfCargo = 101;
  launcher.program.path = path;
  launcher.program.arguments = arguments;
  launcher.program.working_directory = working_directory;
  for (const auto& [name, value] : added_variables) launcher.program.environment[name] = value;
  launcher.package = package;
  launcher.exit_code_of_failure = format == "Go" ? 1 : format == "cargo" ? kFailureOfCargo : 0;
  return launcher;
}

TestProgram* TestPrograms::note(const packaged::Execution& execution,
                                const packaged::Program& command, const CommandProcesses& processes,
                                const sim::SimDisk& disk) {
  const std::string path(execution.process.executable);
  const CommandProcesses::Known* const parent = processes.find(execution.process.parent);
  if (!processes.is_started_by_launchers(execution.process)) return nullptr;
  const std::string launcher = parent != nullptr ? parent->name : "";
  const std::string compiled = disk.read_visible(path.substr(1)).value_or("");
  std::optional<TestProgram> program = recognize(path, launcher, compiled, disk);
  if (!program) {
    if (launcher != "cargo") (launcher == "rustdoc" ? has_doc_tests : has_other_programs) = true;
    return nullptr;
  }
  const bool is_parallel = parent != nullptr && launcher == "go" &&
                           (all.empty() || parallel_go == execution.process.parent) &&
                           !limits_parallel_packages(parent->command_line, execution.environment);
  parallel_go = is_parallel ? execution.process.parent : 0;
  program->path = path;
  program->arguments = zero_ended_words(execution.process.command_line);
  program->arguments.erase(program->arguments.begin());
  program->working_directory = execution.working_directory;
  // The user's own variables may be secrets, and must not be stored.
  for (const std::string& each : zero_ended_words(execution.environment)) {
    const std::string name = each.substr(0, each.find('='));
    const std::string value = each.substr(each.find('=') + 1);
    if (!command.environment.contains(name) || command.environment.at(name) != value)
      program->added_variables[name] = value;
  }
  return &all.emplace_back(*std::move(program));
}

void TestPrograms::hide_from_each_other() {
  for (TestProgram& one : all) {
    for (const TestProgram& other : all) {
      if (other.path != one.path && one.files.contains(other.path)) one.files[other.path] = {};
    }
  }
}

std::optional<TestProgram> TestPrograms::all_at_once() const {
  constexpr std::size_t kMostBytesOfArgument = 100'000;
  if (parallel_go == 0 || all.size() < 2) return std::nullopt;
  TestProgram together{
      .format = "", .path = "/bin/sh", .working_directory = all.front().working_directory};
  std::string script = kFunctionThatRunsPackage;
  for (const TestProgram& each : all) {
    std::vector<std::string> words = {"run", each.package, each.working_directory};
    for (const auto& [name, value] : each.added_variables)
      words.push_back(fmt::format("{}={}", name, value));
    words.push_back(each.path);
    words.insert(words.end(), each.arguments.begin(), each.arguments.end());
    for (const std::string& word : words) script += quoted_for_shell(word) + " ";
    script += "& set -- \"$@\" $!\n";
    for (const auto& [path, file] : each.files) together.files[path] = file;
    together.list.calls += each.list.calls;
  }
  if (script.size() > kMostBytesOfArgument) return std::nullopt;
  together.arguments = {"-c", script + "code=0; for job; do wait $job || code=1; done; exit $code"};
  return together;
}

}  // namespace keelson::programs
