// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/readers/toml/host_keys.h"

#include <fmt/format.h>
#include <fnmatch.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <iterator>
#include <set>

#include "core/base/number.h"
#include "core/runtime/disk.h"
#include "scenarios/programs/description/sizes.h"
#include "scenarios/programs/readers/toml/program_keys.h"
#include "scenarios/programs/readers/toml/variables.h"

namespace keelson::programs {

namespace {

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
  if (parse_ipv4(text)) return false;
  for (std::size_t dot = 0; (dot = text.find('.')) != std::string_view::npos;) {
    if (!is_name(text.substr(0, dot))) return false;
    text.remove_prefix(dot + 1);
  }
  return is_name(text);
}

void check_host_name(const Keys& keys, std::string_view key, const std::string& name) {
  if (is_host_name(name)) return;
  if (!keys.has("count") && name.contains("{{")) {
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

// Tested by tests/scenarios/programs/test_deployment.py, test_provided_files.py and
// test_scenario_errors.py.

namespace fs = std::filesystem;

// These limit what `from` copies to one machine. Larger trees belong in `root`.
constexpr std::uintmax_t kMaxCopiedMebibytes = 64;
constexpr std::size_t kMaxCopiedEntries = 10'000;

// "0644" or 0o644. A plain 644 is refused, because TOML reads it as decimal.
std::optional<std::uint32_t> read_mode(const Keys& keys) {
  const toml::node* const node = keys.node("mode");
  if (node == nullptr) return std::nullopt;
  std::int64_t mode = -1;
  if (const auto* const number = node->as_integer()) {
    if (number->flags() == toml::value_flags::format_as_octal) mode = number->get();
  } else {
    const std::string text = node->value_or(std::string());
    const char* const end = text.data() + text.size();
    if (std::from_chars(text.data(), end, mode, 8).ptr != end) mode = -1;
  }
  if (mode >= 0 && mode <= 07777) return static_cast<std::uint32_t>(mode);
  keys.refuse("mode", R"(must be octal permissions, such as "0644")");
  return std::nullopt;
}

// The kernel refuses these too, but it cannot name their line. A directory ends with "/".
bool is_taken_by_kernel(const std::string& path) {
  constexpr std::string_view kComputed[] = {"/proc/", "/sys/", "/dev/pts/"};
  const auto is_above = [&](std::string_view folder) { return (path + "/").starts_with(folder); };
  return path == "/dev" || path == "/dev/shm" || path == "/run" ||
         (!path.ends_with('/') && std::ranges::any_of(kComputed, is_above));
}

class FileReader {
 public:
  FileReader(const Keys& machine, const fs::path& beside, packaged::Program& settings)
      : machine_(machine), beside_(beside), settings_(settings) {}

  void read(const std::string& given_path, const toml::node& node) {
    line_ = node.source().begin.line;
    std::string path = machine_.expanded("files", given_path);
    if (const toml::table* const table = node.as_table()) {
      if (table->contains("from") && path.ends_with('/')) path.pop_back();
      const std::string title = fmt::format("the file {}", path);
      read_table(machine_.nested(*table, key_table("file"), title), path);
    } else if (const auto* const text = node.as_string()) {
      add(path, machine_.expanded("files", text->get()), std::nullopt);
    } else if (const auto* const number = node.as_integer()) {
      add(path, std::to_string(number->get()), std::nullopt);
    } else {
      refuse_entry(fmt::format(R"(needs a text or {{ from = "FILE" }} for {})", path));
    }
  }

 private:
  void read_table(const Keys& keys, const std::string& path) {
    const std::optional<std::uint32_t> mode = read_mode(keys);
    if (keys.has("text") == keys.has("from")) {
      keys.refuse("from", fmt::format("or 'text' is needed for {}, and only one of them", path));
    } else if (keys.has("text")) {
      add(path, keys.text("text"), mode);
    } else {
      (void)copy(keys, (beside_ / keys.text("from")).lexically_normal(), path, mode);
    }
  }

  // Follows symbolic links. Returns false after an error.
  bool copy(const Keys& keys, const fs::path& source, const std::string& path,
            std::optional<std::uint32_t> mode) {
    const auto refuse = [&](const std::string& what) {
      keys.refuse("from", what);
      return false;
    };
    std::error_code error;
    const fs::file_status status = fs::status(source, error);
    if (error) return refuse(fmt::format("cannot read {}: {}", source.string(), error.message()));
    if (fs::is_regular_file(status)) copied_bytes_ += fs::file_size(source, error);
    if (++copied_entries_ > kMaxCopiedEntries || copied_bytes_ > kMaxCopiedMebibytes << 20) {
      return refuse(fmt::format("copies more than {} MiB or {} files to one machine; use 'root'",
                                kMaxCopiedMebibytes, kMaxCopiedEntries));
    }
    if (fs::is_directory(status)) {
      std::set<std::string> names;
      for (fs::directory_iterator each(source, error), end; !error && each != end;
           each.increment(error)) {
        names.insert(each->path().filename().string());
      }
      if (names.empty() && !path.empty()) add_directory(path);
      for (const std::string& name : names) {
        if (!copy(keys, source / name, fmt::format("{}/{}", path, name), mode)) return false;
      }
      return !error || refuse(fmt::format("cannot read {}: {}", source.string(), error.message()));
    }
    if (!fs::is_regular_file(status)) return refuse(source.string() + " is not a regular file");
    std::ifstream file(source, std::ios::binary);
    if (!file) return refuse("cannot read " + source.string());
    add(path, Bytes(std::istreambuf_iterator<char>(file), {}),
        mode.value_or(static_cast<std::uint32_t>(status.permissions() & fs::perms::all)));
    return true;
  }

  // Refuses a bad path and returns false. `entry` is the path, with a "/" if it is a directory.
  bool accepts(const std::string& path, const std::string& entry) const {
    const auto refuse = [&](std::string_view problem) {
      refuse_entry(fmt::format("has '{}'{}", path, problem));
      return false;
    };
    if (!is_machine_path(path)) return refuse(", which is no path such as /etc/my.conf");
    if (is_taken_by_kernel(entry)) return refuse(", where the kernel mounts a file system");
    return !clashes(entry) || refuse(" both as a file and as a folder");
  }

  void add_directory(const std::string& path) {
    if (accepts(path, path + "/")) settings_.files[path + "/"] = "";
  }

  void add(const std::string& path, Bytes content, std::optional<std::uint32_t> mode) {
    if (!accepts(path, path)) return;
    // Paths come in sorted order, so a single file replaces one of a copied directory.
    settings_.files[path] = std::move(content);
    settings_.modes.erase(path);
    if (mode) settings_.modes[path] = *mode;
  }

  void refuse_entry(const std::string& what) const {
    machine_.complaints().add(line_, "'files' " + what);
  }

  bool clashes(const std::string& path) const {
    const auto below = settings_.files.lower_bound(path + "/");
    if (below != settings_.files.end() && below->first.starts_with(path + "/")) return true;
    for (std::size_t slash = path.rfind('/'); slash > 0; slash = path.rfind('/', slash - 1)) {
      if (settings_.files.contains(path.substr(0, slash))) return true;
    }
    return false;
  }

  const Keys& machine_;
  const fs::path& beside_;
  packaged::Program& settings_;
  std::uint32_t line_ = 0;  // The entry that is being read begins here.
  std::uintmax_t copied_bytes_ = 0;
  std::size_t copied_entries_ = 0;
};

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

std::optional<std::uint32_t> parse_ipv4(std::string_view text) {
  if (std::ranges::count(text, '.') != 3) return std::nullopt;
  std::uint32_t address = 0;
  for (int part = 0; part < 4; ++part) {
    const auto byte = parse_number<std::uint8_t>(text.substr(0, text.find('.')));
    if (!byte) return std::nullopt;
    address = address << 8 | *byte;
    text.remove_prefix(text.find('.') + 1);  // The last part has no dot, and stays.
  }
  return address;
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
  if (!parse_ipv4(host.address)) keys.refuse("address", "must be like 10.0.0.1");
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

bool is_machine_path(const std::string& path) {
  return path.starts_with('/') && check_path(path.substr(1)).has_value();
}

void read_files(const Keys& keys, const fs::path& beside, packaged::Program& settings) {
  FileReader reader(keys, beside, settings);
  for (const auto& [path, node] : keys.table("files")) reader.read(std::string(path.str()), node);
}

}  // namespace keelson::programs
