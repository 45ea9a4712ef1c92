// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/root_folder.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <filesystem>
#include <fstream>
#include <map>
#include <sstream>
#include <vector>

#include "core/base/check.h"
#include "sim/kernel/container.h"
#include "sim/kernel/files/channel_files.h"
#include "sim/kernel/host_stamps.h"
#include "sim/kernel/program.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

using Exempt = sim::FileAttributes::Exempt;

// The time of directories and of the network's files: 2020-01-01. That of a real directory changes
// whenever this computer creates a file in it.
constexpr sim::FileTime kInstalled = {.seconds = 1'577'836'800, .nanoseconds = 0};

// Every machine has these, even if its image lacks them.
constexpr std::pair<std::string_view, mode_t> kStandardDirectories[] = {
    {"/", 0755},    {"/etc", 0755},       {"/tmp", 01777},
    {"/run", 0755}, {"/run/lock", 01777}, {"/dev/shm", 01777}};

bool exists_here(const std::string& path) {
  struct stat about = {};
  return lstat(path.c_str(), &about) == 0;
}

bool is_shown_type(mode_t type) {
  return type == S_IFDIR || type == S_IFREG || type == S_IFLNK;
}

// The tester writes its results beside the program that it tests. If that program listed them, then
// saving a failure would change the run that fails.
bool is_result_of_tester(std::string_view name) {
  return name.ends_with(".repro") || name.starts_with("keelson-seed-");
}

void add_real_entries(const std::string& directory, std::map<std::string, mode_t>& entries) {
  const sim::TripwireLifted lifted;  // The folder is an input of the run.
  const int descriptor = ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) return;
  std::vector<char> buffer(std::size_t{32} << 10);
  for (ssize_t size = 0; (size = getdents64(descriptor, buffer.data(), buffer.size())) > 0;) {
    for (ssize_t at = 0; at < size;) {
      const auto* const entry = reinterpret_cast<const dirent64*>(buffer.data() + at);
      at += entry->d_reclen;
      const std::string name = entry->d_name;
      if (is_result_of_tester(name)) continue;
      struct stat about = {};
      about.st_mode = DTTOIF(entry->d_type);
      if (entry->d_type == DT_UNKNOWN)
        fstatat(descriptor, name.c_str(), &about, AT_SYMLINK_NOFOLLOW);
      const mode_t type = about.st_mode & S_IFMT;
      if (name != "." && name != ".." && is_shown_type(type)) entries.emplace(name, type);
    }
  }
  close(descriptor);
}

RootFolder::File made_up_file(const std::string& path, mode_t mode, std::uint64_t size) {
  return {.attributes = {.number = RootFolder::number_of(path),
                         .mode = mode,
                         .exempt = S_ISDIR(mode) ? Exempt::program_user : Exempt::nobody,
                         .accessed = kInstalled,
                         .modified = kInstalled,
                         .changed = kInstalled,
                         .born = kInstalled,
                         .origin = path},
          .size = size};
}

RootFolder::File file_of_tree(const std::string& path, const FileTree::File& found) {
  RootFolder::File file = made_up_file(path, found.mode, S_ISREG(found.mode) ? found.size : 0);
  sim::FileAttributes& attributes = file.attributes;
  attributes.user = found.is_open_to_all ? sim::FileAttributes::kOfProgram : found.user;
  attributes.group = found.is_open_to_all ? sim::FileAttributes::kOfProgram : found.group;
  attributes.exempt = found.is_open_to_all ? Exempt::everybody : Exempt::nobody;
  attributes.modified = {.seconds = found.modified, .nanoseconds = 0};
  attributes.accessed = attributes.changed = attributes.born = attributes.modified;
  attributes.device = found.device;
  attributes.extended = found.extended;
  if (S_ISLNK(found.mode)) attributes.target = found.text;
  return file;
}

std::string resolver_settings(const Resolver& resolver) {
  std::string text = "nameserver 127.0.0.11\n";
  for (const std::string& server : resolver.servers) text += "nameserver " + server + "\n";
  if (!resolver.search.empty()) text += fmt::format("search {}\n", fmt::join(resolver.search, " "));
  text += "options ndots:0";
  for (const std::string& option : resolver.options) text += " " + option;
  return text + "\n";
}

Outcome open_in_memory(BytesView content) {
  const int descriptor = memfd_create("made-up file", MFD_CLOEXEC);
  if (descriptor < 0) return -ENFILE;
  CHECK(write(descriptor, content.data(), content.size()) == std::ssize(content));
  return descriptor;
}

Outcome open_real(const std::string& path) {
  const sim::TripwireLifted lifted;  // The folder is an input of the run.
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (descriptor >= 0) return descriptor;
  return errno == EMFILE ? -ENFILE : -errno;
}

// Each file that a simulated program has open or mapped may take a real descriptor.
void raise_descriptor_limit() {
  rlimit limit = {};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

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
    if (!path.ends_with('/') && !path.contains('%')) paths.emplace(path);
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

std::uint64_t stamp_of_host_path(const std::string& path, bool is_listed) {
  if (is_listed) {
    std::map<std::string, mode_t> entries;
    add_real_entries(path, entries);
    std::uint64_t stamp = 0;
    for (const auto& [name, type] : entries) stamp = hash64(name, stamp + type);
    return stamp;
  }
  struct stat about = {};
  if (lstat(path.c_str(), &about) != 0) return 0;
  const std::uint64_t owned =
      hash64(fmt::format("{} {}", about.st_uid, about.st_gid), about.st_mode);
  if (S_ISDIR(about.st_mode)) return owned;
  return hash64(fmt::format("{} {} {} {} {} {}", about.st_ino, about.st_size, about.st_mtim.tv_sec,
                            about.st_mtim.tv_nsec, about.st_ctim.tv_sec, about.st_ctim.tv_nsec),
                owned);
}

RootFolder::RootFolder(const Program& program, const std::string& host_name)
    : root_(program.root), visible_(program), observer_(program.observer) {
  while (root_.ends_with('/')) root_.pop_back();
  uses_computer_ = root_.empty() || !exists_here(root_ + "/lib64/ld-linux-x86-64.so.2");
  std::string hosts = "127.0.0.1 localhost\n";
  bool has_wildcard = false;
  for (const auto& [address, host] : program.hosts) {
    hosts += fmt::format("{} {}", address, host);
    if (const auto found = program.aliases.find(address); found != program.aliases.end()) {
      for (const std::string& alias : found->second) {
        if (alias.starts_with("*.")) {
          has_wildcard = true;
        } else {
          hosts += " " + alias;
        }
      }
    }
    hosts += "\n";
  }
  network_files_ = {{"/etc/hosts", hosts},
                    {"/etc/hostname", host_name + "\n"},
                    {"/etc/resolv.conf", ""},
                    {"/etc/nsswitch.conf", "passwd: files\ngroup: files\nhosts: files\n"}};
  if (has_wildcard) {  // Only the name server can answer for it.
    network_files_["/etc/resolv.conf"] = resolver_settings({});
    network_files_["/etc/nsswitch.conf"] = "passwd: files\ngroup: files\nhosts: files dns\n";
  }
  if (program.container) use(*program.container);
  raise_descriptor_limit();
}

RootFolder::RootFolder(const FileTree& tree)
    : is_of_machine_(false), tree_(tree), visible_(Program{}) {}

void RootFolder::use(const Container& container) {
  root_.clear();
  uses_computer_ = false;
  tree_ = container.files;
  // The kernel needs these to be directories, whatever the image has there.
  for (const std::string_view path : {"/etc", "/run", "/dev/shm"}) {
    const FileTree::File* const file = tree_->find(path);
    if (file != nullptr && (path == "/dev/shm" || !S_ISDIR(file->mode))) tree_->remove(path);
  }
  // Entry scripts look for these, which Docker adds to every image.
  tree_->put("/.dockerenv", {.mode = S_IFREG | 0755});
  tree_->put("/etc/mtab", {.mode = S_IFLNK | 0777, .text = "/proc/mounts"});
  if (container.networks) {
    network_files_["/etc/hosts"] = "127.0.0.1 localhost\n::1 ip6-localhost ip6-loopback\n";
    network_files_["/etc/resolv.conf"] = resolver_settings(container.resolver);
    network_files_["/etc/nsswitch.conf"] = "passwd: files\ngroup: files\nhosts: files dns\n";
    if (tree_->find("/etc/nsswitch.conf") != nullptr) network_files_.erase("/etc/nsswitch.conf");
  }
  for (const auto& [path, content] : network_files_) tree_->remove(path);
  // The simulator puts its library for assertions here.
  if (tree_->resolve("/usr/lib") == "/usr/lib" && tree_->find("/usr/lib") == nullptr) {
    tree_->put("/usr/lib", {});
  }
  std::string extra;
  for (const auto& [address, name] : container.extra_hosts) extra += address + " " + name + "\n";
  network_files_["/etc/hosts"].insert(0, extra);
}

std::uint64_t RootFolder::number_of(const std::string& path) {
  return kFirstNumber + hash64(path) % kFirstNumber;
}

std::string RootFolder::join(const std::string& directory, std::string_view name) {
  CHECK(directory.starts_with('/'));
  return (directory == "/" ? "" : directory) + "/" + std::string(name);
}

std::optional<RootFolder::File> RootFolder::find(const std::string& path) const {
  if (const auto found = network_files_.find(path); found != network_files_.end()) {
    return made_up_file(path, S_IFREG | 0644, found->second.size());
  }
  if (const auto content = sdk_file(path); content && is_of_machine_) {
    return made_up_file(path, S_IFREG | 0755, content->size());
  }
  if (const FileTree::File* const found = tree_ ? tree_->find(path) : nullptr) {
    const auto* const names = found->identity != 0 ? hard_links_of(path) : nullptr;
    File file = file_of_tree(names != nullptr ? names->front() : path, *found);
    if (names != nullptr) file.attributes.most_links = static_cast<std::uint32_t>(names->size());
    return file;
  }
  if (!is_of_machine_) return std::nullopt;
  for (const auto& [directory, mode] : kStandardDirectories) {
    if (path == directory) return made_up_file(path, S_IFDIR | mode, 0);
  }
  const auto is_made_by = [&path](const std::string& root) {
    return path.starts_with("/run/") && runtime_directories(root).contains(path);
  };
  if ((!root_.empty() && is_made_by(root_)) || (uses_computer_ && is_made_by(""))) {
    // The service's user would own it, and the program may change to that user by itself.
    File directory = made_up_file(path, S_IFDIR | 0755, 0);
    directory.attributes.exempt = Exempt::everybody;
    return directory;
  }
  if (!root_.empty()) {
    if (auto file = find_real(root_, path)) return file;
  }
  if (!uses_computer_ && is_above_sdk_files(path)) return made_up_file(path, S_IFDIR | 0755, 0);
  if (!uses_computer_) return std::nullopt;
  auto file = find_real("", path);
  if (file && !visible_.is_visible(path, file->attributes.mode & S_IFMT)) return std::nullopt;
  return file;
}

const std::vector<std::string>* RootFolder::hard_links_of(const std::string& path) const {
  const FileTree::File* const file = tree_ ? tree_->find(path) : nullptr;
  if (file == nullptr || file->identity == 0) return nullptr;
  if (!hard_links_) hard_links_ = tree_->hard_links();
  const std::vector<std::string>& names = hard_links_->at(file->identity);
  return names.size() > 1 ? &names : nullptr;
}

std::optional<RootFolder::File> RootFolder::find_real(const std::string& prefix,
                                                      const std::string& path) const {
  const std::string real = prefix + path;
  if (observer_ && visible_.is_visible(path, S_IFLNK)) observer_->on_host_path(real, false);
  struct stat about = {};
  if (lstat(real.c_str(), &about) != 0 || !is_shown_type(about.st_mode & S_IFMT)) {
    return std::nullopt;
  }
  File file = made_up_file(path, about.st_mode, 0);
  sim::FileAttributes& attributes = file.attributes;
  attributes.user = about.st_uid;
  attributes.group = about.st_gid;
  if (S_ISDIR(about.st_mode)) return file;
  if (S_ISLNK(about.st_mode)) {
    std::array<char, PATH_MAX> target = {};
    const ssize_t size = readlink(real.c_str(), target.data(), target.size());
    if (size <= 0) return std::nullopt;
    attributes.target.assign(target.data(), static_cast<std::size_t>(size));
    return file;
  }
  file.size = static_cast<std::uint64_t>(about.st_size);
  // Python and others compare this time with one that they have stored.
  attributes.modified = {.seconds = about.st_mtim.tv_sec, .nanoseconds = about.st_mtim.tv_nsec};
  attributes.accessed = attributes.changed = attributes.born = attributes.modified;
  if (observer_ && visible_.is_visible(path, S_IFREG)) {
    // A program can set any time of modification, but the time of that change is true.
    observer_->on_host_file(path, std::min(about.st_mtim.tv_sec, about.st_ctim.tv_sec));
  }
  // Whoever wrote the scenario owns these here, and means them for the program.
  if (!prefix.empty() || visible_.is_named(path)) attributes.exempt = Exempt::program_user;
  return file;
}

std::map<std::string, mode_t> RootFolder::list(const std::string& directory) const {
  std::map<std::string, mode_t> entries;
  const auto add_if_here = [&](std::string_view path, mode_t type) {
    const std::string_view name = path.substr(path.rfind('/') + 1);
    if (!name.empty() && join(directory, name) == path) entries.emplace(name, type);
  };
  for (const auto& [path, content] : network_files_) add_if_here(path, S_IFREG);
  if (tree_) entries.merge(tree_->list(directory));
  if (!is_of_machine_) return entries;
  for (const auto& [path, mode] : kStandardDirectories) add_if_here(path, S_IFDIR);
  if (!root_.empty()) add_real_entries(root_ + directory, entries);
  if (!uses_computer_ || !visible_.is_listed(directory)) return entries;
  if (observer_) observer_->on_host_path(directory, true);
  add_real_entries(directory, entries);
  return entries;
}

Outcome RootFolder::open(const std::string& path) const {
  if (const auto found = network_files_.find(path); found != network_files_.end()) {
    return open_in_memory(found->second);
  }
  if (const auto content = sdk_file(path); content && is_of_machine_) {
    return open_in_memory(*content);
  }
  if (tree_) {
    const FileTree::File* const file = tree_->find(path);
    if (file == nullptr) return -ENOENT;
    return file->stored.empty() ? open_in_memory(file->text) : open_real(file->stored);
  }
  const bool is_in_root = !uses_computer_ || (!root_.empty() && exists_here(root_ + path));
  return open_real(is_in_root ? root_ + path : path);
}

const std::set<std::string>& runtime_directories(const std::string& root) {
  static std::map<std::string, std::set<std::string>> by_root;
  const auto [known, is_new] = by_root.try_emplace(root);
  if (is_new) known->second = read_runtime_directories(root);
  return known->second;
}

}  // namespace keelson::packaged
