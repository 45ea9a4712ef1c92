// Tested by tests/tools/test_user_files.py.
#include "scenarios/system/toml/program_search.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <sstream>

namespace keelson::programs {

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
  if (name.find('/') != std::string::npos) return fs::exists(beside, ignored) ? beside : name;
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
