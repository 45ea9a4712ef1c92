// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/system/toml/host_keys.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <charconv>

#include "scenarios/system/sizes.h"
#include "scenarios/system/toml/file_keys.h"
#include "scenarios/system/toml/program_keys.h"
#include "scenarios/system/toml/program_search.h"
#include "scenarios/system/toml/variables.h"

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

// A folder is looked for beside the description.
std::string read_root(const Keys& keys, const std::filesystem::path& beside) {
  std::string root = (beside / keys.text("root", "/")).lexically_normal().string();
  std::error_code ignored;
  if (!std::filesystem::is_directory(root, ignored)) {
    keys.refuse("root", fmt::format("is no folder: {}", root));
  }
  return root;
}

// Names joined by dots. An address is none.
bool is_host_name(std::string_view text) {
  if (is_address(text)) return false;
  for (std::size_t dot = 0; (dot = text.find('.')) != std::string_view::npos;) {
    if (!is_name(text.substr(0, dot))) return false;
    text.remove_prefix(dot + 1);
  }
  return is_name(text);
}

void check_host_name(const Keys& keys, std::string_view key, const std::string& name) {
  if (is_host_name(name)) return;
  if (!keys.has("count") && name.find("{{") != std::string::npos) {
    return keys.refuse(key, "has variables, which need 'count'");
  }
  keys.refuse(key,
              "must be a host name such as n1 or db.example.com, with letters, digits, '-' "
              "and '_' between its dots");
}

// Follows the symbolic links of the root folder, such as /var/run, that lead to its directories.
std::string resolve_in(const std::string& root, const std::string& path) {
  std::error_code ignored;
  const std::string top = (std::filesystem::canonical(root, ignored) / "").string();
  std::size_t end = path.size();
  while (end > 0 && !std::filesystem::is_directory(top + path.substr(0, end), ignored)) {
    end = path.rfind('/', end - 1);
  }
  if (end == 0) return path;
  const std::string above = std::filesystem::canonical(top + path.substr(0, end), ignored);
  const std::string real = (above == "/" ? "" : above) + path.substr(end);
  return !top.empty() && real.starts_with(top) ? real.substr(top.size() - 1) : path;
}

bool is_in_memory(const std::string& path) {
  const std::string top = path.substr(0, path.find('/', 1));
  return top == "/run" || top == "/dev" || top == "/proc" || top == "/sys";
}

Texts read_directories(const Keys& keys, std::string_view key, const std::string& root) {
  Texts directories = keys.text_or_texts(key);
  for (std::string& path : directories) {
    if (path.size() > 1 && path.ends_with('/')) path.pop_back();
    if (!is_machine_path(path)) {
      keys.refuse(key, fmt::format("has '{}', which is no directory such as /var/lib/db", path));
    } else if (path = resolve_in(root, path); is_in_memory(path)) {
      keys.refuse(key, fmt::format("has '{}', which is in memory and not on the disk", path));
    }
  }
  return directories;
}

// By convention, what lies below /mnt is mounted there.
Texts read_mounts(const Keys& keys, const Host& host) {
  if (keys.has("mounts")) return read_directories(keys, "mounts", host.program.root);
  Texts mounts = host.data;
  std::erase_if(mounts, [](const std::string& path) { return !path.starts_with("/mnt/"); });
  return mounts;
}

packaged::Resources read_resources(const Keys& keys) {
  packaged::Resources resources;
  if (keys.has("processors")) {
    resources.processors = static_cast<std::uint32_t>(keys.number("processors", 1));
  }
  if (!keys.has("memory")) return resources;
  resources.memory = parse_size(keys.text("memory"));
  if (resources.memory.value_or(0) < kLeastMemory) {
    keys.refuse("memory", R"(must be a size of at least 6 MiB, such as "512MiB" or "2GiB")");
  }
  return resources;
}

}  // namespace

const Texts& host_keys() {
  static const Texts kKeys = key_table("host").names();
  return kKeys;
}

bool is_name(std::string_view text) {
  return !text.empty() && std::all_of(text.begin(), text.end(), [](char letter) {
    return (letter >= 'a' && letter <= 'z') || (letter >= 'A' && letter <= 'Z') ||
           (letter >= '0' && letter <= '9') || letter == '-' || letter == '_';
  });
}

bool matches_pattern(const std::string& pattern, const std::string& name) {
  return fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
}

Host read_host(const Keys& keys, std::size_t position, const std::filesystem::path& beside) {
  Host host{.name = keys.text("name"),
            .address = keys.text("address", default_address(position)),
            .prepare = keys.texts("prepare"),
            .aliases = keys.text_or_texts("aliases")};
  check_host_name(keys, "name", host.name);
  for (const std::string& alias : host.aliases) check_host_name(keys, "aliases", alias);
  if (!is_address(host.address)) keys.refuse("address", "must be like 10.0.0.1");
  host.program = read_program(
      keys, {.path = "", .root = read_root(keys, beside), .visible_paths = {beside.string()}});
  host.data = read_directories(keys, "data", host.program.root);
  host.program.data_directories = host.data;
  host.program.mount_points = read_mounts(keys, host);
  host.program.resources = read_resources(keys);
  host.has_processor_count = keys.has("processors");
  read_files(keys, beside, host.program);
  if (!host.prepare.empty()) {
    host.prepare.front() = find_program(keys, host.prepare.front(), host.program);
    check_executable(keys, "prepare", host.prepare.front(), host.program);
  }
  // The `user` of a built-in workload is that of the database.
  if (!keys.has("to") && !keys.has("get")) check_program(keys, host.program, host);
  return host;
}

Texts read_command(const Keys& keys, std::string_view key, const Host& host) {
  const toml::node* const node = keys.node(key);
  if (node != nullptr && node->is_string()) return {"/bin/sh", "-c", keys.text(key)};
  Texts words = node != nullptr && node->is_array() ? keys.texts(key) : Texts{};
  if (words.empty()) {
    keys.refuse(key, R"(must be a text for the shell, or a list such as ["/bin/ls", "-l"])");
    return {"/bin/false"};
  }
  words.front() = find_program(keys, words.front(), host.program);
  if (host.prepare.empty() || !words.front().starts_with('/')) {
    check_executable(keys, key, words.front(), host.program);
  }
  return words;
}

Texts read_machine_names(const Keys& keys, std::string_view key, const System& system) {
  Texts all;
  for (const Host& machine : system.machines) all.push_back(machine.name);
  if (!keys.has(key)) return all;
  const Texts patterns = keys.text_or_texts(key);
  if (patterns.empty()) keys.refuse(key, "must name a machine");
  for (const std::string& pattern : patterns) {
    const auto matches = [&](const std::string& name) { return matches_pattern(pattern, name); };
    if (std::none_of(all.begin(), all.end(), matches)) keys.refuse_word(key, pattern, all);
  }
  std::erase_if(all, [&](const std::string& name) {
    return std::none_of(patterns.begin(), patterns.end(),
                        [&](const std::string& pattern) { return matches_pattern(pattern, name); });
  });
  return all;
}

}  // namespace keelson::programs
