// Tested by tests/tools/test_command.py.
#include "scenarios/system/toml/test_keys.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>
#include <utility>

#include "scenarios/run/command/environment.h"
#include "scenarios/run/command/tested_command.h"
#include "scenarios/system/host_files.h"
#include "scenarios/system/toml/host_keys.h"
#include "scenarios/system/toml/program_keys.h"
#include "scenarios/system/toml/variables.h"

namespace keelson::programs {

namespace {

VariableValues variables_of_caller() {
  VariableValues variables;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::size_t equals = text.find('=');
    if (equals != text.npos) variables.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return variables;
}

std::string read_test_folder(const Keys& keys, const std::filesystem::path& beside) {
  const std::filesystem::path given = beside / keys.text("folder");
  std::error_code error;
  std::string folder = std::filesystem::canonical(given, error);
  if (error || !std::filesystem::is_directory(folder, error)) {
    keys.refuse("folder", "is not a directory: " + given.lexically_normal().string());
    return "/";
  }
  if (!can_be_shown(folder)) {
    keys.refuse("folder", fmt::format("is {}, which looks empty in the simulator because other "
                                      "programs change it; work in a folder below it",
                                      folder));
  }
  return folder;
}

// The command runs as the caller would run it: in the folder, as the same user, with the same PATH.
packaged::Program read_test_settings(const Keys& keys, const std::filesystem::path& beside) {
  packaged::Program settings{.path = ""};
  settings.working_directory = read_test_folder(keys, beside);
  settings.visible_paths = {settings.working_directory};
  // On one processor, runtimes such as Go's would run nothing in parallel.
  settings.resources.processors = 4;
  settings.user = fmt::format("{}:{}", geteuid(), getegid());
  const VariableValues of_caller = variables_of_caller();
  settings.environment = variables_of_toolchains(of_caller);
  for (const std::string& name : keys.texts("inherit")) {
    if (of_caller.contains(name)) settings.environment[name] = of_caller.at(name);
  }
  settings.environment["PWD"] = settings.working_directory;
  for (auto& [name, value] : keys.texts_by_name("environment")) settings.environment[name] = value;
  return settings;
}

// Finds a program as a shell in the test's folder does.
std::string find_as_shell(const Keys& keys, std::string_view key, const std::string& name,
                          const packaged::Program& settings) {
  const std::filesystem::path folder = settings.working_directory;
  if (name.find('/') != std::string::npos) {
    std::string path = (folder / name).lexically_normal();
    if (::access(path.c_str(), F_OK) == 0) {
      check_executable(keys, key, path, settings);
      return path;
    }
  } else {
    const auto given = settings.environment.find("PATH");
    std::istringstream folders(given == settings.environment.end() ? "/usr/local/bin:/usr/bin:/bin"
                                                                   : given->second);
    for (std::string each; std::getline(folders, each, ':');) {
      std::string path = (folder / each / name).lexically_normal();
      std::error_code ignored;
      if (std::filesystem::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0) {
        return path;
      }
    }
  }
  std::string hint;
  if (name.find(' ') != std::string::npos) hint = "; give each argument as a word of its own";
  if (!name.empty() && ::access((folder / name).c_str(), F_OK) == 0) hint = "; write ./" + name;
  keys.refuse(key, fmt::format("was not found: {}{}", name, hint));
  return name;
}

packaged::Program read_test_program(const Keys& keys, std::string_view key, Host& host) {
  const toml::node* const node = keys.node(key);
  Texts words = node != nullptr && node->is_array() ? keys.texts(key) : Texts{};
  if (words.empty()) {
    words = read_command(keys, key, host);
  } else {
    words.front() = find_as_shell(keys, key, words.front(), host.program);
  }
  return host.commands.emplace_back(command_on(host, words));
}

// Nothing but the test itself runs, so only faults that every program has to expect are defaults.
void set_defaults_of_lone_test(const TestedCommand& test, System& system) {
  system.faults = {kPreemption, "bad_clocks"};
  system.named_faults = {"bad_clocks"};
  if (test.check) system.faults.emplace_back("bad_disk");
  system.may_crash = true;  // A test may crash a child on purpose. Its exit code is the verdict.
}

}  // namespace

void read_test(const Keys& file, const std::filesystem::path& beside, System& system) {
  if (!file.has("test")) return;
  const Keys keys = file.one("test");
  const bool is_alone = system.machines.empty() && !file.has("machine");
  Host host{.name = keys.text("name", "test"),
            .address = default_address(system.machines.size() + 1),
            .program = read_test_settings(keys, beside),
            .has_faults = is_alone};
  if (!is_name(host.name)) keys.refuse("name", "must have letters, digits, '-' and '_' alone");
  if (std::ranges::count(system.machines, host.name, &Host::name) > 0) {
    keys.refuse("name", fmt::format("must be set, since a service is called '{}'", host.name));
  }
  TestedCommand test{.machine = host.name, .program = read_test_program(keys, "command", host)};
  if (keys.has("check")) test.check = read_test_program(keys, "check", host);
  test.timeout = keys.time("timeout", test.timeout);
  test.has_own_timeout = keys.has("timeout");
  test.has_other_machines = !is_alone;
  if (is_alone) set_defaults_of_lone_test(test, system);
  // Preemption makes a threaded SDK several times as costly, and AWS's faults need many seeds.
  if (is_alone && file.has("aws")) std::erase(system.faults, kPreemption);
  test.left_out_variables = left_out_variables(variables_of_caller(), host.program.environment);
  add_tested_command(std::move(test), std::move(host), system);
}

}  // namespace keelson::programs
