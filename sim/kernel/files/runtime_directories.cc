// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/runtime_directories.h"

#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <vector>

#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

// Returns the lines of the folder's files that have this extension.
std::vector<std::string> lines_of_files(const std::string& folder, std::string_view extension) {
  std::vector<std::string> lines;
  std::error_code error;
  for (std::filesystem::directory_iterator next(folder, error), end; next != end;
       next.increment(error)) {
    if (next->path().extension() != extension || !next->is_regular_file(error)) continue;
    std::ifstream file(next->path());
    for (std::string line; std::getline(file, line);) lines.push_back(line);
  }
  return lines;
}

// A specifier such as %i stands for what only systemd knows, so the path ends before it.
void add_runtime_path(std::string_view path, std::set<std::string>& paths) {
  if (path.starts_with("/var/run/")) path.remove_prefix(std::string_view("/var").size());
  for (; path.starts_with("/run/"); path = path.substr(0, path.rfind('/'))) {
    if (!path.ends_with('/') && path.find('%') == std::string_view::npos) paths.emplace(path);
  }
}

std::set<std::string> read_runtime_directories(const std::string& root) {
  const sim::TripwireLifted lifted;  // The folder is an input of the run.
  constexpr std::string_view kKey = "RuntimeDirectory=";
  std::set<std::string> paths;
  for (const char* const base : {"/etc", "/lib", "/usr/lib"}) {
    for (const std::string& line : lines_of_files(root + base + "/tmpfiles.d", ".conf")) {
      std::string type, path;
      std::istringstream(line) >> type >> path;
      if (type.starts_with('d') || type.starts_with('D')) add_runtime_path(path, paths);
    }
    for (const std::string& line : lines_of_files(root + base + "/systemd/system", ".service")) {
      if (!line.starts_with(kKey)) continue;
      std::istringstream names(line.substr(kKey.size()));
      for (std::string name; names >> name;) add_runtime_path("/run/" + name, paths);
    }
  }
  // Programs take this directory to mean that systemd is running.
  std::erase_if(paths, [](const std::string& path) { return path.starts_with("/run/systemd"); });
  return paths;
}

}  // namespace

const std::set<std::string>& runtime_directories(const std::string& root) {
  static std::map<std::string, std::set<std::string>> by_root;
  const auto [known, is_new] = by_root.try_emplace(root);
  if (is_new) known->second = read_runtime_directories(root);
  return known->second;
}

}  // namespace keelson::packaged
