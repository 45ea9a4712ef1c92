// Tested by tests/tools/test_command.py.
#include "scenarios/programs/command/environment.h"

#include <unistd.h>

#include "scenarios/base/secrets/secrets.h"
#include "scenarios/base/secrets/toolchain_variables.h"

namespace keelson::programs {

namespace {

// clang-format off
constexpr const char* kSessionVariables[] = {
    "_", "SHELL", "SHLVL", "OLDPWD", "LOGNAME", "HOSTNAME", "MAIL", "TERM*", "COLOR*", "LS_COLORS",
    "LESS*", "*PAGER", "EDITOR", "VISUAL", "PS[1-4]", "HIST*", "*DISPLAY", "XDG_*", "DBUS_*",
    "SSH_*", "TMUX*", "VSCODE_*", "GITHUB_*", "RUNNER_*", "BASH_FUNC_*", "KEELSON_*"};
// clang-format on

void add_option(std::string& options, const std::string& option) {
  options += options.empty() ? option : " " + option;
}

}  // namespace

VariableValues variables_of_caller() {
  VariableValues variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals != text.npos) variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

VariableValues variables_to_inherit() {
  const std::string_view prefix = scenarios::kPrefixOfGivenVariable;
  VariableValues variables = variables_of_caller();
  for (const auto& [name, value] : variables_of_caller()) {
    if (name.starts_with(prefix)) variables[name.substr(prefix.size())] = value;
  }
  return variables;
}

VariableValues variables_of_toolchains(const VariableValues& of_caller) {
  VariableValues passed = of_caller;
  std::erase_if(passed, [](const auto& each) {
    return !scenarios::steers_toolchain(each.first) ||
           scenarios::is_secret(each.first, each.second);
  });
  return passed;
}

std::vector<std::string> left_out_variables(const VariableValues& of_caller,
                                            const VariableValues& given) {
  std::vector<std::string> names;
  for (const auto& [name, value] : of_caller) {
    if (!given.contains(name) && !matches_any(name, kSessionVariables)) names.push_back(name);
  }
  return names;
}

void stop_buffering(packaged::Program& command, packaged::Program& machine) {
  const std::string ruby_file = "/etc/keelson-unbuffered.rb";
  machine.files[ruby_file] = "STDOUT.sync = true\n";
  command.environment.try_emplace("PYTHONUNBUFFERED", "1");
  add_option(command.environment["RUBYOPT"], "-r" + ruby_file);
  add_option(command.environment["PERL5OPT"], "-M5;$|=1");  // It becomes "use 5; $| = 1".
}

bool adapt_to_tools(const CommandProcesses& processes, packaged::Program& command) {
  bool has_changed = false;
  if (processes.has_run("go") && !command.environment["GOFLAGS"].contains("-count")) {
    add_option(command.environment["GOFLAGS"], "-count=1");
    has_changed = true;
  }
  if (processes.has_run("ctest")) {
    has_changed |= command.environment.try_emplace("CTEST_OUTPUT_ON_FAILURE", "1").second;
  }
  return has_changed;
}

}  // namespace keelson::programs
