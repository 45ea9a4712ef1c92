// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/host_keys.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "core/runtime/disk.h"

namespace keelson::programs {

namespace {

bool is_address(std::string_view text) {
  int parts = 0;
  for (const char* at = text.data(); parts < 4; ++parts, ++at) {
    const char* const end = text.data() + text.size();
    std::uint8_t part = 0;
    const auto [next, error] = std::from_chars(at, end, part);
    if (error != std::errc() || (parts < 3 ? next == end || *next != '.' : next != end)) break;
    at = next;
  }
  return parts == 4;
}

std::map<std::string, Bytes> read_files(const Keys& keys) {
  std::map<std::string, Bytes> files;
  for (auto& [path, content] : keys.texts_by_name("files")) {
    if (!path.starts_with('/') || !check_path(path.substr(1))) {
      keys.refuse("files", fmt::format("has '{}', which is no path such as /etc/my.conf", path));
      continue;
    }
    const auto next = files.lower_bound(path + "/");
    const bool is_folder = next != files.end() && next->first.starts_with(path + "/");
    bool is_in_file = false;
    for (const auto& [other, bytes] : files) is_in_file |= path.starts_with(other + "/");
    if (is_folder || is_in_file) {
      keys.refuse("files", fmt::format("has '{}' both as a file and as a folder", path));
      continue;
    }
    files.emplace(path, content);
  }
  return files;
}

// A folder is looked for beside the description.
std::string read_root(const Keys& keys, const std::filesystem::path& beside) {
  std::string root = (beside / keys.text("root", "/")).lexically_normal().string();
  std::error_code ignored;
  if (!std::filesystem::is_directory(root, ignored)) {
    keys.refuse("root", fmt::format("is no folder: {}", root));
  }
  return root;
}

// Refuses a program that cannot be started.
void check_program(const Keys& keys, std::string_view key, const std::string& path,
                   const packaged::Program& program) {
  std::error_code ignored;
  if (!path.starts_with('/')) {
    keys.refuse(key, "must be a whole path, such as /usr/bin/redis-server");
  } else if (program.root == "/" && !program.files.contains(path) &&
             !std::filesystem::exists(path, ignored)) {
    keys.refuse(key, fmt::format("was not found: {}; is its package installed?", path));
  }
}

}  // namespace

const Texts& host_keys() {
  static const Texts kKeys = {"name",  "address", "program", "arguments", "environment",
                              "files", "user",    "root",    "prepare",   "working_directory",
                              "input"};
  return kKeys;
}

bool is_name(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
           (letter >= '0' && letter <= '9') || letter == '-' || letter == '_';
  });
}

Host read_host(const Keys& keys, std::size_t position, const std::filesystem::path& beside) {
  Host host{.name = keys.needed_text("name"),
            .address = keys.text("address", fmt::format("10.0.0.{}", position))};
  if (!is_name(host.name)) keys.refuse("name", "must have letters, digits, '-' and '_' alone");
  if (!is_address(host.address)) keys.refuse("address", "must be like 10.0.0.1");
  host.program = {.path = keys.text("program"),
                  .arguments = keys.texts("arguments"),
                  .environment = keys.texts_by_name("environment"),
                  .root = read_root(keys, beside),
                  .user = keys.text("user", "root"),
                  .working_directory = keys.text("working_directory", "/"),
                  .input = keys.text("input"),
                  .files = read_files(keys),
                  .visible_paths = {beside.string()}};
  host.prepare = keys.texts("prepare");
  if (!host.prepare.empty()) check_program(keys, "prepare", host.prepare.front(), host.program);
  // The command `prepare` may install the program.
  const bool may_be_prepared = !host.prepare.empty() && host.program.path.starts_with('/');
  if (!host.program.path.empty() && !may_be_prepared) {
    check_program(keys, "program", host.program.path, host.program);
  }
  return host;
}

}  // namespace keelson::programs
