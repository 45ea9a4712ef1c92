// Tested by tests/tools/test_races.py.
#include "scenarios/programs/run/processes.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <ranges>

namespace keelson::programs {

namespace {

// clang-format off
constexpr const char* kToolNames[] = {
    "make", "gmake", "ninja", "cmake", "ctest", "meson", "just", "libtool", "ccache", "sccache",
    "cc", "c++", "gcc", "g++", "gcc-*", "g++-*", "*-linux-gnu-*", "clang", "clang++", "clang-*",
    "cc1", "cc1plus", "collect2", "lto1", "lto-wrapper", "as", "ar", "ld", "ld.*", "mold",
    "go", "cargo", "cargo-*", "rustup", "rustc", "rustdoc", "rust-lld", "build-script-build",
    "npm", "npm-cli.js", "npx", "npx-cli.js", "yarn", "yarn.js", "pnpm", "pnpm.cjs", "tsc",
    "esbuild", "javac", "tox", "nox", "uv", "poetry", "pyenv", "pyenv-*", "rbenv", "rbenv-*",
    "prove", "env", "timeout", "time", "nice", "nohup"};
// clang-format on
constexpr const char* kShellNames[] = {"sh", "dash", "bash", "zsh"};
constexpr const char* kInterpreterNames[] = {"node", "nodejs", "python*", "perl*", "bash", "dash"};

std::string_view first_argument_of(std::string_view command_line) {
  command_line.remove_prefix(command_line.find('\0') + 1);
  return command_line.substr(0, command_line.find('\0'));
}

bool runs_jobs_at_once(const std::string& name, std::string_view command_line) {
  using namespace std::string_view_literals;
  const auto has = [&](std::string_view part) { return command_line.contains(part); };
  return name == "ninja" || has("\0-j"sv) || has("\0--jobs"sv) || has("\0--parallel"sv);
}

}  // namespace

bool matches_any(const std::string& name, std::span<const char* const> patterns) {
  return std::ranges::any_of(
      patterns, [&](const char* pattern) { return fnmatch(pattern, name.c_str(), 0) == 0; });
}

const CommandProcesses::Known& CommandProcesses::meet(const packaged::CallingProcess& process) {
  Known& known = known_[process.id];
  if (!known.label.empty() && known.command_line == process.command_line) return known;
  known.command_line = process.command_line;
  known.name = plain_file_name(process.executable);
  known.is_tool = is_tool(process.executable, process.command_line);
  known.only_waits = only_waits(process.executable, process.command_line);
  known.is_parallel = known.is_tool && runs_jobs_at_once(known.name, known.command_line);
  known.label = fmt::format("{} {}", known.name, ++started_[known.name]);
  if (const auto parent = known_.find(process.parent); parent != known_.end()) {
    known.is_job = parent->second.is_job || parent->second.is_parallel;
    known.has_working_ancestor = parent->second.has_working_ancestor || !parent->second.only_waits;
    known.waiting_ancestors =
        parent->second.waiting_ancestors + (parent->second.only_waits ? 1 : 0);
  }
  return known;
}

bool CommandProcesses::is_tool(std::string_view executable, std::string_view command_line) const {
  const auto names_tool = [&](std::string_view path) {
    const bool is_of_go = path.contains("/pkg/tool/");
    return !is_own(path) && (is_of_go || matches_any(plain_file_name(path), kToolNames));
  };
  return names_tool(executable) || (matches_any(plain_file_name(executable), kInterpreterNames) &&
                                    names_tool(first_argument_of(command_line)));
}

bool CommandProcesses::only_waits(std::string_view executable,
                                  std::string_view command_line) const {
  return is_tool(executable, command_line) || matches_any(plain_file_name(executable), kShellNames);
}

bool CommandProcesses::is_started_by_launchers(const packaged::CallingProcess& process) const {
  const Known* const parent = find(process.parent);
  return !only_waits(process.executable, process.command_line) &&
         (parent == nullptr || (parent->only_waits && !parent->has_working_ancestor));
}

// Package managers keep tools below the project, in node_modules or in hidden folders.
bool CommandProcesses::is_own(std::string_view path) const {
  if (!path.starts_with(folder_ + "/")) return false;
  path.remove_prefix(folder_.size());
  return !path.contains("/.") && !path.contains("/node_modules/");
}

// Node starts a process for each file, with its own flags, the file, and perhaps the user's words.
std::set<std::string> CommandProcesses::filtered_files_of_node() const {
  using namespace std::string_view_literals;
  constexpr std::string_view kFilters[] = {"\0--test-name-pattern"sv, "\0--test-skip-pattern"sv,
                                           "\0--test-only"sv, "\0--experimental-test-tag-filter"sv};
  std::set<std::string> files;
  for (const auto& [id, process] : known_) {
    const std::string_view line = process.command_line;
    if (std::ranges::none_of(kFilters, [&](auto flag) { return line.contains(flag); })) continue;
    std::string_view before;
    for (const auto each : std::views::split(line, '\0')) {
      const std::string_view word(each.begin(), each.end());
      // The value of a filter is often a test's name.
      const bool is_value = before.ends_with("-pattern") || before.ends_with("-tag-filter");
      if (!before.empty() && !word.empty() && !word.starts_with('-') && !is_value)
        files.emplace(word);
      before = word;
    }
  }
  return files;
}

std::uint64_t CommandProcesses::tools() const {
  return std::ranges::count_if(known_, [](const auto& each) { return each.second.is_tool; });
}

}  // namespace keelson::programs
