// Tested by tests/scenarios/programs/test_fair_faults.py and test_antithesis.py.
#include "scenarios/programs/description/host_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>

#include "sim/kernel/container.h"

namespace keelson::programs {

namespace {

constexpr std::size_t kMaxScriptBytes = std::size_t{256} << 10;
constexpr int kMaxFollowedLinks = 40;  // Linux has the same limit.

packaged::RootFolder root_of(const Host& host) {
  if (!host.program.container) return {host.program, host.name};
  packaged::FileTree files = host.program.container->files;
  for (const packaged::Mount& mount : host.program.container->mounts) {
    files.graft(mount.path, mount.content);
  }
  return packaged::RootFolder(files);
}

std::string absolute_for(const packaged::Program& program, const std::string& path) {
  return path.starts_with('/') ? path : program.working_directory + "/" + path;
}

}  // namespace

HostFiles::HostFiles(const Host& host) : host_(host), root_(root_of(host)) {}

std::optional<std::string> HostFiles::resolve(const std::string& path) const {
  std::string resolved;
  int links = 0;
  for (std::string rest = path + "/"; !rest.empty();) {
    const std::string name = rest.substr(0, rest.find('/'));
    rest.erase(0, name.size() + 1);
    if (name == "..") resolved.resize(std::min(resolved.rfind('/'), resolved.size()));
    if (name.empty() || name == "." || name == "..") continue;
    const auto file = root_.find(resolved + "/" + name);
    if (!file || !S_ISLNK(file->attributes.mode)) {
      resolved += "/" + name;
      continue;
    }
    if (++links > kMaxFollowedLinks) return std::nullopt;
    if (file->attributes.target.starts_with('/')) resolved.clear();
    rest.insert(0, file->attributes.target + "/");
  }
  return resolved.empty() ? "/" : resolved;
}

std::set<std::string> HostFiles::list(const std::string& directory) const {
  const std::optional<std::string> resolved = resolve(directory);
  if (!resolved) return {};
  std::set<std::string> names;
  if (const auto file = root_.find(*resolved); file && S_ISDIR(file->attributes.mode)) {
    for (const auto& [name, type] : root_.list(*resolved)) names.insert(name);
  }
  const std::string prefix = packaged::RootFolder::join(*resolved, "");
  const auto& given = host_.program.files;
  for (auto next = given.upper_bound(prefix);
       next != given.end() && next->first.starts_with(prefix); ++next) {
    const std::string below = next->first.substr(prefix.size());
    names.insert(below.substr(0, below.find('/')));
  }
  return names;
}

std::optional<std::string> HostFiles::read(const std::string& path, std::size_t max_bytes) const {
  const std::optional<std::string> resolved = resolve(path);
  if (!resolved) return std::nullopt;
  for (const std::string& name : {path, *resolved}) {
    const auto given = host_.program.files.find(name);
    if (given != host_.program.files.end()) return given->second.substr(0, max_bytes);
  }
  const auto file = root_.find(*resolved);
  if (!file || !S_ISREG(file->attributes.mode)) return std::nullopt;
  const auto descriptor = static_cast<int>(root_.open(*resolved));
  if (descriptor < 0) return std::nullopt;
  std::string bytes(std::min<std::uint64_t>(file->size, max_bytes), '\0');
  const ssize_t count = pread(descriptor, bytes.data(), bytes.size(), 0);
  close(descriptor);
  if (count < 0) return std::nullopt;
  bytes.resize(static_cast<std::size_t>(count));
  return bytes;
}

std::optional<std::string> HostFiles::read_program(const packaged::Program& program,
                                                   const std::string& word) const {
  if (auto text = read(absolute_for(program, word), kMaxScriptBytes)) return text;
  if (word.contains('/')) return std::nullopt;
  const auto given = program.environment.find("PATH");
  std::istringstream folders(given != program.environment.end() ? given->second
                                                                : "/usr/local/bin:/usr/bin:/bin");
  for (std::string folder; std::getline(folders, folder, ':');) {
    if (auto text = read(absolute_for(program, folder + "/" + word), kMaxScriptBytes)) return text;
  }
  return std::nullopt;
}

std::vector<std::string> HostFiles::scripts_of(const packaged::Program& program) const {
  std::vector<std::string> words = program.arguments;
  words.insert(words.begin(), program.path);
  std::vector<std::string> scripts;
  bool follows_interpreter = false;
  for (const std::string& word : words) {
    if (word.empty() || word.starts_with('-')) continue;
    std::optional<std::string> text = read_program(program, word);
    const bool is_text = text && !text->contains('\0');
    if (is_text && (follows_interpreter || text->starts_with("#!"))) {
      scripts.push_back(*std::move(text));
    }
    follows_interpreter = is_interpreter(word);
  }
  return scripts;
}

bool can_be_shown(const std::string& folder) {
  return packaged::VisiblePaths({.path = "", .visible_paths = {folder}}).is_listed(folder);
}

bool is_interpreter(const std::string& path) {
  constexpr std::string_view kNames[] = {
      "ash", "bash", "beam",   "bun",  "busybox", "dash", "deno",   "dotnet", "env", "erl", "java",
      "lua", "node", "nodejs", "perl", "php",     "pypy", "python", "ruby",   "sh",  "zsh"};
  std::string name = path.substr(path.rfind('/') + 1);
  name.erase(name.find_last_not_of("0123456789.") + 1);  // As in "python3.11".
  return std::ranges::count(kNames, name) > 0;
}

}  // namespace keelson::programs
