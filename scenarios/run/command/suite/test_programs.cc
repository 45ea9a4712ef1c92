// Tested by tests/tools/test_suite_parts.py.
#include "scenarios/run/command/suite/test_programs.h"

#include <optional>
#include <sstream>

#include "scenarios/run/command/test_formats.h"
#include "sim/kernel/compiled_programs.h"

namespace keelson::programs {

namespace {

std::vector<std::string> zero_ended_words(std::string_view text) {
  std::vector<std::string> words;
  std::istringstream all{std::string(text)};
  for (std::string word; std::getline(all, word, '\0');) words.push_back(word);
  return words;
}

// The first line of the linker's input names the package.
std::string package_of_go(const std::string& executable, const sim::SimDisk& disk) {
  const std::string folder = executable.substr(1, executable.rfind('/'));
  const std::string text = disk.read_visible(folder + "importcfg.link").value_or("");
  return std::string(
      match_line("packagefile {%}.test=*", text.substr(0, text.find('\n'))).value_or(""));
}

std::optional<TestProgram> recognize(const std::string& path, const std::string& launcher,
                                     const std::string& compiled, const sim::SimDisk& disk) {
  const std::string name = plain_file_name(path);
  if (launcher == "go" && name.ends_with(".test")) {
    const std::string package = package_of_go(path, disk);
    if (!package.empty()) return TestProgram{"Go", package};
  }
  if (launcher == "cargo" && path.ends_with("/deps/" + name))
    return TestProgram{"cargo", name.substr(0, name.find('-'))};
  // ctest gives the tests names of its own.
  if (launcher != "ctest" && compiled.find("[ RUN      ] ") != compiled.npos)
    return TestProgram{"GoogleTest"};
  return std::nullopt;
}

}  // namespace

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

void TestPrograms::note(const packaged::Execution& execution, const packaged::Program& command,
                        const CommandProcesses& processes, const sim::SimDisk& disk,
                        scenarios::BaselineStore& store) {
  const std::string path(execution.process.executable);
  const CommandProcesses::Known* const parent = processes.find(execution.process.parent);
  if (processes.only_waits(path, execution.process.command_line)) return;
  if (parent != nullptr && (!parent->only_waits || parent->has_working_ancestor)) return;
  const std::string launcher = parent != nullptr ? parent->name : "";
  const std::string compiled = disk.read_visible(path.substr(1)).value_or("");
  std::optional<TestProgram> program = recognize(path, launcher, compiled, disk);
  if (!program) {
    if (launcher != "cargo") (launcher == "rustdoc" ? has_doc_tests : has_other_programs) = true;
    return;
  }
  program->path = compiled.empty() ? path : packaged::kCompiledPrograms + plain_file_name(path);
  if (!compiled.empty()) program->stored_as = store.put_file(compiled);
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
  all.push_back(*std::move(program));
}

}  // namespace keelson::programs
