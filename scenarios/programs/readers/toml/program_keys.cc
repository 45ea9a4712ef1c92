// Tested by tests/scenarios/programs/test_scenario_errors.py and tests/tools/test_user_files.py.
#include "scenarios/programs/readers/toml/program_keys.h"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "core/base/text.h"

namespace keelson::programs {

namespace {

// The user names of the machine, which may bring a list of its own.
Texts user_names(const packaged::Program& settings) {
  std::stringstream text;
  if (const auto own = settings.files.find("/etc/passwd"); own != settings.files.end()) {
    text << own->second;
  } else {
    std::ifstream file(settings.root + "/etc/passwd");
    if (!file) file.open("/etc/passwd");
    text << file.rdbuf();
  }
  Texts names = {"root"};
  for (std::string line; std::getline(text, line);) names.push_back(line.substr(0, line.find(':')));
  return names;
}

void check_user(const Keys& keys, const std::string& user, const packaged::Program& settings) {
  const bool is_number = !user.empty() && user.find_first_not_of("0123456789") == std::string::npos;
  const Texts names = user_names(settings);
  if (is_number || std::find(names.begin(), names.end(), user) != names.end()) return;
  const std::string meant = nearest(user, names);
  keys.refuse("user", fmt::format("names '{}', who is not in /etc/passwd; {}", user,
                                  meant.empty() ? "is its package installed?"
                                                : fmt::format("is '{}' meant?", meant)));
}

void check_working_directory(const Keys& keys, const std::string& given, const Host& host) {
  const std::string path = (std::filesystem::path("/") / given / "").lexically_normal().string();
  const auto has_below = [&](const std::string& other) { return (other + "/").starts_with(path); };
  const auto next = host.program.files.lower_bound(path);
  std::error_code ignored;
  if (!host.prepare.empty() || (next != host.program.files.end() && has_below(next->first)) ||
      std::any_of(host.data.begin(), host.data.end(), has_below) ||
      std::ranges::any_of(host.program.mount_points, has_below) ||
      std::filesystem::is_directory(host.program.root + path, ignored) ||
      std::filesystem::is_directory(path, ignored)) {
    return;
  }
  keys.refuse("working_directory",
              fmt::format("was not found: {}; to create it, list it in 'data' or put one of the "
                          "'files' into it",
                          given));
}

}  // namespace

packaged::Program read_program(const Keys& keys, packaged::Program base) {
  if (keys.has("arguments")) base.arguments = keys.texts("arguments");
  for (auto& [name, value] : keys.texts_by_name("environment")) base.environment[name] = value;
  if (keys.has("program")) base.path = find_program(keys, keys.text("program"), base);
  base.user = keys.text("user", base.user);
  base.working_directory = keys.text("working_directory", base.working_directory);
  base.input = keys.text("input", base.input);
  return base;
}

void check_executable(const Keys& keys, std::string_view key, const std::string& path,
                      const packaged::Program& settings) {
  namespace fs = std::filesystem;
  if (settings.container) return;  // Its kernel looks for the program, also in PATH.
  if (!path.starts_with('/')) {
    const bool is_bare = !path.contains('/');
    return keys.refuse(key, fmt::format("was not found beside the scenario file{}: {}",
                                        is_bare ? " or in PATH" : "", path));
  }
  if (settings.root != "/" || settings.files.contains(path)) return;
  std::error_code ignored;
  const fs::file_status status = fs::status(path, ignored);
  constexpr auto kExecute = fs::perms::owner_exec | fs::perms::group_exec | fs::perms::others_exec;
  if (!fs::exists(status)) {
    const char* const hint = !path.contains(' ') ? "is its package installed?"
                             : key == "program"  ? "its arguments belong in 'arguments'"
                                                 : "each argument must be a text of its own";
    keys.refuse(key, fmt::format("was not found: {}; {}", path, hint));
  } else if (fs::is_directory(status)) {
    keys.refuse(key, "is a directory: " + path);
  } else if ((status.permissions() & kExecute) == fs::perms::none) {
    keys.refuse(key, "is not executable: " + path);
  }
}

void check_program(const Keys& keys, const packaged::Program& program, const Host& host) {
  if (host.program.container) return;  // Its kernel reports what the image lacks.
  // The command `prepare` may install the program, and add users other than its own.
  const bool is_prepared = !host.prepare.empty();
  if (keys.has("program") && !(is_prepared && program.path.starts_with('/'))) {
    check_executable(keys, "program", program.path, host.program);
  }
  if (keys.has("user") && (!is_prepared || program.user == host.program.user)) {
    check_user(keys, program.user, host.program);
  }
  if (keys.has("working_directory")) check_working_directory(keys, program.working_directory, host);
}

namespace fs = std::filesystem;

namespace {

// An ordinary user's PATH lacks the folders of servers such as nginx.
constexpr const char* kSystemPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

bool is_program(const std::string& path) {
  std::error_code ignored;
  return fs::is_regular_file(path, ignored) && ::access(path.c_str(), X_OK) == 0;
}

std::string search_path(const packaged::Program& settings) {
  const auto own = settings.environment.find("PATH");
  std::string folders = own == settings.environment.end() ? "" : own->second;
  if (const char* const callers = std::getenv("PATH")) folders += std::string(":") + callers;
  return folders + ":" + kSystemPath;
}

}  // namespace

std::string find_program(const Keys& keys, const std::string& name,
                         const packaged::Program& settings) {
  if (settings.container || name.empty() || name.starts_with('/')) return name;
  std::error_code ignored;
  const fs::path folder = fs::absolute(keys.complaints().file(), ignored).parent_path();
  std::string beside = (folder / name).lexically_normal();
  if (name.contains('/')) return fs::exists(beside, ignored) ? beside : name;
  if (is_program(beside)) return beside;
  // The machine's own files and its root folder come before the files of this computer.
  for (const std::string& root : {settings.root, std::string()}) {
    std::istringstream folders(search_path(settings));
    for (std::string each; std::getline(folders, each, ':');) {
      if (each.empty()) continue;
      std::string path = fs::absolute(fs::path(each) / name, ignored).lexically_normal();
      if (settings.files.contains(path) || is_program(root + path)) return path;
    }
  }
  return name;
}

}  // namespace keelson::programs
