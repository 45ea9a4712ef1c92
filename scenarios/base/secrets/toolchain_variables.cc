// Tested by tests/tools/test_command.py.
#include "scenarios/base/secrets/toolchain_variables.h"

#include <fnmatch.h>

#include <algorithm>

namespace keelson::scenarios {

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
// clang-format on

}  // namespace

bool steers_toolchain(const std::string& name) {
  return std::ranges::any_of(kToolchainVariables, [&](const char* pattern) {
    return fnmatch(pattern, name.c_str(), 0) == 0;
  });
}

}  // namespace keelson::scenarios
