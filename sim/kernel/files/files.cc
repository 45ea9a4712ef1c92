// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/files.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <climits>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"
#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

namespace {

// A file on the disk whose name begins so says that the rest names a removed file of the folder.
constexpr std::string_view kRemoved = ".removed.";

std::string on_disk(const std::string& resolved) {
  CHECK(resolved.starts_with('/'));
  return resolved.substr(1);
}

std::pair<std::string, std::string> split(const std::string& resolved) {
  const std::size_t slash = resolved.rfind('/');
  CHECK(slash != std::string::npos);
  return {resolved.substr(0, slash), resolved.substr(slash + 1)};
}

std::string mark_of(const std::string& resolved) {
  const auto [parent, name] = split(resolved);
  return on_disk(parent + "/" + std::string(kRemoved) + name);
}

Outcome outcome_of(const Result<void>& result) {
  return result ? 0 : posix::outcome_of(result.error());
}

}  // namespace

std::string Files::resolve(const std::string& path, bool follows) const {
  constexpr int kMostLinks = 40;
  std::string resolved;
  std::string left = path;
  for (int links = 0; !left.empty();) {
    const std::size_t end = std::min(left.find('/'), left.size());
    const std::string name = left.substr(0, end);
    left.erase(0, end + 1);
    if (name.empty() || name == ".") continue;
    if (name == "..") {
      resolved.resize(std::min(resolved.rfind('/'), resolved.size()));
      continue;
    }
    const std::string next = resolved + "/" + name;
    char target[PATH_MAX];
    const bool is_last = left.find_first_not_of('/') == std::string::npos;
    const ssize_t size =
        is_last && !follows ? -1 : readlink(folder_.on_host(next).c_str(), target, sizeof target);
    if (size <= 0 || next.starts_with("/proc/") || ++links > kMostLinks) {
      resolved = next;
      continue;
    }
    const std::string to(target, static_cast<std::size_t>(size));
    if (to.starts_with('/')) resolved.clear();
    left = to + "/" + left;
  }
  return resolved.empty() ? "/" : resolved;
}

std::uint64_t Files::number_of(const std::string& resolved) {
  const auto [known, is_new] = numbers_.emplace(resolved, next_number_);
  if (is_new) ++next_number_;
  CHECK(known->second < next_number_);
  return known->second;
}

// --- what there is ---

Files::Kind Files::kind_on_disk(const std::string& resolved) {
  if (resolved == "/") return Kind::directory;
  Disk& disk = kernel_.env.disk;
  if (disk.open(on_disk(resolved), OpenMode::existing, Deadline::never())) return Kind::file;
  return disk.list(on_disk(resolved), Deadline::never()) ? Kind::directory : Kind::none;
}

Files::Kind Files::kind_in_folder(const std::string& resolved) const {
  // Those of this computer would tell programs where they run.
  for (const std::string_view made_up : {"/proc/", "/sys/", "/dev/"}) {
    if (resolved.starts_with(made_up) && resolved != "/dev/shm") return Kind::none;
  }
  struct stat about = {};
  if (::lstat(folder_.on_host(resolved).c_str(), &about) != 0) return Kind::none;
  if (S_ISDIR(about.st_mode)) return Kind::directory;
  // What runs on this computer has its process ids and sockets there: they say nothing to programs.
  return resolved.starts_with("/run/") ? Kind::none : Kind::file;
}

bool Files::is_removed(const std::string& resolved) {
  return resolved != "/" &&
         kernel_.env.disk.open(mark_of(resolved), OpenMode::existing, Deadline::never())
             .has_value();
}

Files::Kind Files::kind_of(const std::string& resolved) {
  if (const Kind kind = kind_on_disk(resolved); kind != Kind::none) return kind;
  const Kind kind = kind_in_folder(resolved);
  return kind != Kind::none && is_removed(resolved) ? Kind::none : kind;
}

// --- copies ---

Outcome Files::make_parents(const std::string& resolved) {
  const std::string parent = split(resolved).first;
  if (parent.empty() || kind_on_disk(parent) == Kind::directory) return 0;
  if (kind_in_folder(parent) != Kind::directory) return -ENOENT;
  if (const Outcome made = make_parents(parent); made < 0) return made;
  Disk& disk = kernel_.env.disk;
  const auto made = disk.create_directory(on_disk(parent), Deadline::never());
  if (!made) return outcome_of(made);
  const std::string above = split(parent).first;
  return outcome_of(disk.sync_directory(above.empty() ? above : on_disk(above), Deadline::never()));
}

Outcome Files::copy_to_disk(const std::string& resolved) {
  constexpr std::size_t kPart = 1 << 20;
  if (const Outcome made = make_parents(resolved); made < 0) return made;
  int descriptor = -1;
  {
    const sim::TripwireLifted lifted;  // The folder is the harness's own.
    descriptor = ::open(folder_.on_host(resolved).c_str(), O_RDONLY | O_CLOEXEC);
  }
  if (descriptor < 0) return -errno;
  HostFile source(descriptor);
  Disk& disk = kernel_.env.disk;
  auto copy = disk.open(on_disk(resolved), OpenMode::create, Deadline::never());
  if (!copy) return posix::outcome_of(copy.error());
  std::string part(kPart, '\0');
  for (std::uint64_t at = 0;; at += part.size()) {
    const auto size = source.pread(part, at, Deadline::never());
    if (!size) return posix::outcome_of(size.error());
    part.resize(*size);
    if (part.empty()) break;
    const auto written = (*copy)->pwrite(part, at, Deadline::never());
    if (!written) return outcome_of(written);
  }
  if (const auto synced = (*copy)->sync(Deadline::never()); !synced) return outcome_of(synced);
  const std::string parent = split(resolved).first;
  return outcome_of(
      disk.sync_directory(parent.empty() ? parent : on_disk(parent), Deadline::never()));
}

// --- calls ---

Outcome Files::open(const Process& process, const std::string& path, int flags,
                    std::shared_ptr<posix::Description>& opened) {
  constexpr int kNotKept = O_CREAT | O_EXCL | O_TRUNC | O_CLOEXEC | O_NOCTTY;
  const std::string resolved = resolve(path, (flags & O_NOFOLLOW) == 0);
  const auto give = [&](std::shared_ptr<posix::Description> description) -> Outcome {
    opened = std::move(description);
    opened->flags = flags & ~kNotKept;
    return 0;
  };
  if (resolved == "/dev/null" || resolved == "/dev/random" || resolved == "/dev/urandom") {
    return give(posix::make_device(kernel_, resolved != "/dev/null"));
  }
  constexpr std::string_view kOpenFiles = "/proc/self/fd/";
  if (resolved.starts_with(kOpenFiles)) {
    int descriptor = -1;
    std::from_chars(resolved.data() + kOpenFiles.size(), resolved.data() + resolved.size(),
                    descriptor);
    opened = process.find(descriptor);
    return opened ? 0 : -ENOENT;
  }
  if (const auto text = made_up_file(process, resolved)) {
    return give(posix::make_file_in_memory(kernel_, *text, number_of(resolved)));
  }
  if ((flags & O_TMPFILE) == O_TMPFILE) return -EOPNOTSUPP;
  const bool writes = (flags & O_ACCMODE) != O_RDONLY || (flags & O_TRUNC) != 0;
  Disk& disk = kernel_.env.disk;
  const Kind on_its_disk = kind_on_disk(resolved);
  const Kind kind = on_its_disk != Kind::none ? on_its_disk : kind_of(resolved);
  if (kind != Kind::none && (flags & O_CREAT) != 0 && (flags & O_EXCL) != 0) return -EEXIST;
  if (kind == Kind::directory) {
    if (writes) return -EISDIR;
    return give(std::make_shared<posix::Directory>(
        kernel_, resolved == "/" ? "" : on_disk(resolved), number_of(resolved),
        [this, resolved](auto& entries) { return list(resolved, entries); }));
  }
  if ((flags & O_DIRECTORY) != 0) return kind == Kind::none ? -ENOENT : -ENOTDIR;
  if (kind == Kind::none) {
    if ((flags & O_CREAT) == 0) return -ENOENT;
    if (const Outcome made = make_parents(resolved); made < 0) return made;
  } else if (on_its_disk == Kind::none && !writes) {
    const sim::TripwireLifted lifted;
    const int descriptor = ::open(folder_.on_host(resolved).c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) return -errno;
    return give(std::make_shared<posix::RegularFile>(
        kernel_, std::make_unique<HostFile>(descriptor), number_of(resolved)));
  } else if (on_its_disk == Kind::none) {
    if (const Outcome copied = copy_to_disk(resolved); copied < 0) return copied;
  }
  auto file = disk.open(on_disk(resolved), OpenMode::create, Deadline::never());
  if (!file) return posix::outcome_of(file.error());
  const auto description =
      std::make_shared<posix::RegularFile>(kernel_, *std::move(file), number_of(resolved));
  if ((flags & O_TRUNC) != 0) {
    if (const Outcome cut = description->truncate(0); cut < 0) return cut;
  }
  return give(description);
}

void Files::fill(const Process& process, const posix::Description& description,
                 struct stat& about) {
  about.st_dev = 1;
  about.st_nlink = 1;
  about.st_blksize = 4096;
  about.st_uid = process.user;
  about.st_gid = process.group_of_user;
  description.fill(about);
  // The disk keeps no modes. Programs want their data to be their own.
  CHECK(about.st_mode != 0);
  if (S_ISDIR(about.st_mode)) about.st_mode = S_IFDIR | 0700;
  if (S_ISREG(about.st_mode)) about.st_mode = S_IFREG | 0600;
}

Outcome Files::stat(const Process& process, const std::string& path, bool follows,
                    struct stat& about) {
  const std::string resolved = resolve(path, follows);
  const bool is_made_up = resolved.starts_with("/proc") || resolved.starts_with("/sys") ||
                          resolved.starts_with("/dev/");
  if (is_made_up || kind_on_disk(resolved) != Kind::none) {
    std::shared_ptr<posix::Description> opened;
    const Outcome outcome = open(process, resolved, O_RDONLY, opened);
    if (outcome == 0) fill(process, *opened, about);
    return outcome;
  }
  if (kind_in_folder(resolved) == Kind::none || is_removed(resolved)) return -ENOENT;
  struct stat real = {};
  if (::lstat(folder_.on_host(resolved).c_str(), &real) != 0) return -ENOENT;
  about.st_dev = 1;
  about.st_nlink = 1;
  about.st_blksize = 4096;
  about.st_ino = number_of(resolved);
  about.st_mode = real.st_mode;
  about.st_uid = real.st_uid;
  about.st_gid = real.st_gid;
  about.st_size = S_ISDIR(real.st_mode) ? 4096 : real.st_size;
  about.st_blocks = (about.st_size + 511) / 512;
  return 0;
}

Outcome Files::read_link(const Process& process, const std::string& path, std::string& target) {
  const std::string resolved = resolve(path, false);
  if (resolved == "/proc/self/exe") {
    target = process.executable;
    return 0;
  }
  char text[PATH_MAX];
  const ssize_t size = readlink(folder_.on_host(resolved).c_str(), text, sizeof text);
  if (size < 0) return kind_of(resolved) == Kind::none ? -ENOENT : -EINVAL;
  target.assign(text, static_cast<std::size_t>(size));
  return 0;
}

Outcome Files::make_directory(const std::string& path) {
  const std::string resolved = resolve(path);
  if (kind_of(resolved) != Kind::none) return -EEXIST;
  if (const Outcome made = make_parents(resolved); made < 0) return made;
  return outcome_of(kernel_.env.disk.create_directory(on_disk(resolved), Deadline::never()));
}

Outcome Files::mark_removed(const std::string& resolved) {
  if (kind_in_folder(resolved) == Kind::none) return 0;
  if (const Outcome made = make_parents(resolved); made < 0) return made;
  const auto mark = kernel_.env.disk.open(mark_of(resolved), OpenMode::create, Deadline::never());
  return mark ? 0 : posix::outcome_of(mark.error());
}

Outcome Files::rename(const std::string& from, const std::string& to) {
  const std::string source = resolve(from, false);
  const std::string target = resolve(to, false);
  const Kind kind = kind_of(source);
  if (kind == Kind::none) return -ENOENT;
  if (kind_on_disk(source) == Kind::none) {
    if (kind == Kind::directory) return -EXDEV;  // Programs copy it then, or give up.
    if (const Outcome copied = copy_to_disk(source); copied < 0) return copied;
  }
  if (const Outcome made = make_parents(target); made < 0) return made;
  const auto renamed = kernel_.env.disk.rename(on_disk(source), on_disk(target), Deadline::never());
  if (!renamed) return outcome_of(renamed);
  numbers_[target] = number_of(source);
  numbers_.erase(source);
  return mark_removed(source);
}

Outcome Files::unlink(const std::string& path) {
  const std::string resolved = resolve(path, false);
  const Kind kind = kind_of(resolved);
  if (kind == Kind::none) return -ENOENT;
  if (kind == Kind::directory) return -EISDIR;
  if (kind_on_disk(resolved) == Kind::file) {
    const auto removed = kernel_.env.disk.remove(on_disk(resolved), Deadline::never());
    if (!removed) return outcome_of(removed);
    numbers_.erase(resolved);
  }
  return mark_removed(resolved);
}

Outcome Files::remove_directory(const std::string& path) {
  const std::string resolved = resolve(path, false);
  std::vector<posix::Directory::Entry> entries;
  const Kind kind = kind_of(resolved);
  if (kind != Kind::directory) return kind == Kind::none ? -ENOENT : -ENOTDIR;
  if (const Outcome listed = list(resolved, entries); listed < 0) return listed;
  if (entries.size() > 2) return -ENOTEMPTY;
  if (kind_on_disk(resolved) == Kind::directory) {
    const auto removed = kernel_.env.disk.remove(on_disk(resolved), Deadline::never());
    if (!removed) return outcome_of(removed);
    numbers_.erase(resolved);
  }
  return mark_removed(resolved);
}

Outcome Files::list(const std::string& resolved, std::vector<posix::Directory::Entry>& entries) {
  std::map<std::string, unsigned char> found;
  std::set<std::string> removed;
  const std::string above = resolved == "/" ? "" : resolved;
  const auto on_its_disk = kernel_.env.disk.list(on_disk(resolved), Deadline::never());
  if (on_its_disk) {
    for (const std::string& name : *on_its_disk) {
      if (name.starts_with(kRemoved)) {
        removed.insert(name.substr(kRemoved.size()));
      } else {
        const bool is_directory = kind_on_disk(above + "/" + name) == Kind::directory;
        found[name] = is_directory ? DT_DIR : DT_REG;
      }
    }
  }
  for (const std::string& place : folder_.places_of(above + "/")) {
    dirent** names = nullptr;
    const int count = scandir(place.c_str(), &names, nullptr, nullptr);
    for (int i = 0; i < count; ++i) {
      const std::string name = names[i]->d_name;
      const unsigned char type = names[i]->d_type;
      free(names[i]);
      if (name == "." || name == ".." || removed.contains(name)) continue;
      if (kind_in_folder(above + "/" + name) != Kind::none) found.emplace(name, type);
    }
    free(names);
  }
  entries.push_back({.name = ".", .number = number_of(resolved), .type = DT_DIR});
  entries.push_back({.name = "..", .number = number_of(resolve(above + "/..")), .type = DT_DIR});
  for (const auto& [name, type] : found) {
    entries.push_back({.name = name, .number = number_of(above + "/" + name), .type = type});
  }
  return 0;
}

}  // namespace keelson::packaged
