// Tested by tests/tools/test_command.py.
#include "scenarios/programs/command/environment.h"

#include <unistd.h>

#include "scenarios/base/secrets.h"

namespace keelson::programs {

namespace {

// clang-format off
constexpr const char* kToolchainVariables[] = {
    "PATH", "HOME", "USER", "LANG", "LC_ALL", "TZ", "XDG_*_HOME", "LD_LIBRARY_PATH",
    "CC", "CXX", "AR", "CFLAGS", "CXXFLAGS", "CPPFLAGS", "LDFLAGS", "LDLIBS", "CPATH",
    "*_INCLUDE_PATH", "LIBRARY_PATH", "PKG_CONFIG_*", "CMAKE_*", "CTEST_*", "GTEST_*",
    "*SAN_OPTIONS",
    "PYTHON*", "PYTEST_ADDOPTS", "PYTEST_PLUGINS", "PYTEST_DISABLE_PLUGIN_AUTOLOAD", "CONDA_PREFIX",
    "VIRTUAL_ENV", "PYENV_ROOT", "PYENV_VERSION", "DJANGO_SETTINGS_MODULE",
    "GOROOT", "GOPATH", "GOFLAGS", "GO*CACHE", "GO*PROXY", "GO*SUMDB", "GOPRIVATE", "GO111MODULE",
    "GOWORK", "GOENV", "GOTOOLCHAIN", "GOEXPERIMENT", "GODEBUG", "GOMAXPROCS", "GOGC", "GORACE",
    "GOAMD64", "GOTRACEBACK", "CGO_*",
    "CARGO_*", "RUSTUP_*", "RUSTC*", "RUST*FLAGS", "RUST_TEST_*", "RUST_MIN_STACK", "RUST_LOG",
    "RUST_BACKTRACE",
    "NODE_PATH", "NODE_ENV", "NODE_OPTIONS", "NPM_CONFIG_*", "NVM_DIR", "VOLTA_HOME", "ASDF_*",
    "JAVA_*", "JDK_JAVA_OPTIONS", "CLASSPATH", "MAVEN_*", "GRADLE_*", "DOTNET_*",
    "GEM_HOME", "GEM_PATH", "BUNDLE_GEMFILE", "BUNDLE_PATH", "BUNDLE_WITHOUT", "RUBYLIB", "RUBYOPT",
    "RBENV_*", "RAILS_ENV", "RACK_ENV", "PERL5*"};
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

VariableValues variables_of_toolchains(const VariableValues& of_caller) {
  VariableValues passed = of_caller;
  std::erase_if(passed, [](const auto& each) {
    return !matches_any(each.first, kToolchainVariables) ||
           scenarios::looks_secret(each.first, each.second);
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
