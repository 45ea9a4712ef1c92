// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/file_system.h"

#include <dirent.h>
#include <fcntl.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/base/check.h"
#include "sim/posix/process.h"
#include "sim/posix/regular_file.h"

namespace keelson::posix {

namespace {

constexpr std::uint64_t kRootNumber = 1;

// Files for programs that look up their user. Files on the machine's own disk come first.
struct MadeUp {
  std::string_view path;
  std::string_view content;
};
constexpr MadeUp kMadeUp[] = {
    {"etc/passwd",
     "root:x:0:0:root:/:/bin/sh\ndaemon:x:1:1:daemon:/:/bin/sh\n"
     "www-data:x:33:33:www-data:/:/bin/sh\nnobody:x:65534:65534:nobody:/:/bin/sh\n"},
    {"etc/group", "root:x:0:\ndaemon:x:1:\nwww-data:x:33:\nnogroup:x:65534:\n"},
};

}  // namespace

std::string FileSystem::resolve(std::string_view path) const {
  std::vector<std::string_view> names;
  const auto add = [&names](std::string_view part) {
    while (!part.empty()) {
      const std::size_t end = std::min(part.find('/'), part.size());
      const std::string_view name = part.substr(0, end);
      part.remove_prefix(std::min(end + 1, part.size()));
      if (name.empty() || name == ".") continue;
      if (name != "..") {
        names.push_back(name);
      } else if (!names.empty()) {
        names.pop_back();
      }
    }
  };
  if (!path.starts_with('/')) add(working_directory_);
  add(path);
  std::string resolved = fmt::to_string(fmt::join(names, "/"));
  CHECK(!resolved.starts_with('/') && !resolved.ends_with('/'));
  return resolved;
}

std::uint64_t FileSystem::number_of(const std::string& resolved) {
  if (resolved.empty()) return kRootNumber;
  const auto [known, is_new] = numbers_.emplace(resolved, next_number_);
  if (is_new) ++next_number_;
  CHECK(known->second > kRootNumber && known->second < next_number_);
  return known->second;
}

bool FileSystem::is_directory(const std::string& resolved) {
  return resolved.empty() || env_.disk.list(resolved, Deadline::never()).has_value();
}

std::shared_ptr<Directory> FileSystem::open_directory(const std::string& resolved) {
  const auto list = [this, resolved](std::vector<Directory::Entry>& entries) -> Outcome {
    auto names = env_.disk.list(resolved, Deadline::never());
    if (!names) return outcome_of(names.error());
    (*names).insert((*names).begin(), {".", ".."});
    for (const std::string& name : *names) {
      const std::string path = resolve("/" + resolved + "/" + name);
      const unsigned char type = is_directory(path) ? DT_DIR : DT_REG;
      entries.push_back({.name = name, .number = number_of(path), .type = type});
    }
    return 0;
  };
  return std::make_shared<Directory>(process_, resolved, number_of(resolved), list);
}

Outcome FileSystem::open(std::string_view path, int flags) {
  if (path.empty()) return -ENOENT;
  const auto give = [&](std::shared_ptr<Description> description) {
    CHECK(description != nullptr);
    description->flags = flags & ~(O_CREAT | O_EXCL | O_TRUNC | O_CLOEXEC);
    return static_cast<Outcome>(process_.open(std::move(description)));
  };
  if (path == "/dev/urandom" || path == "/dev/random" || path == "/dev/null") {
    return give(make_device(process_, path != "/dev/null"));
  }
  if ((flags & O_TMPFILE) == O_TMPFILE) return -EOPNOTSUPP;
  const std::string resolved = resolve(path);
  auto file = resolved.empty() ? Error{ErrorCode::invalid_argument, {}}
                               : env_.disk.open(resolved, OpenMode::existing, Deadline::never());
  const bool is_there = file.has_value() || file.error().code != ErrorCode::not_found;
  if (is_there && (flags & O_CREAT) != 0 && (flags & O_EXCL) != 0) return -EEXIST;
  if (!file && is_directory(resolved)) {
    if ((flags & O_ACCMODE) != O_RDONLY || (flags & O_CREAT) != 0) return -EISDIR;
    return give(open_directory(resolved));
  }
  if (!is_there && (flags & O_CREAT) != 0) {
    file = env_.disk.open(resolved, OpenMode::create, Deadline::never());
  }
  for (const auto& [made_up, content] : kMadeUp) {
    if (file || made_up != resolved || (flags & O_ACCMODE) != O_RDONLY) continue;
    return give(make_file_in_memory(process_, Bytes(content), number_of(resolved)));
  }
  if (!file) return outcome_of(file.error());
  if ((flags & O_DIRECTORY) != 0) return -ENOTDIR;
  if ((flags & O_TRUNC) != 0) {
    const auto cut = (*file)->truncate(0, Deadline::never());
    if (!cut) return outcome_of(cut.error());
  }
  return give(std::make_shared<RegularFile>(process_, *std::move(file), number_of(resolved)));
}

Outcome FileSystem::stat(std::string_view path, struct stat& about) {
  if (path.empty()) return -ENOENT;
  const std::string resolved = resolve(path);
  if (is_directory(resolved)) {
    fill_directory(number_of(resolved), about);
    return 0;
  }
  auto file = env_.disk.open(resolved, OpenMode::existing, Deadline::never());
  if (!file) return outcome_of(file.error());
  RegularFile(process_, *std::move(file), number_of(resolved)).fill(about);
  return 0;
}

Outcome FileSystem::mkdir(std::string_view path) {
  const std::string resolved = resolve(path);
  struct stat about = {};
  if (stat(path, about) == 0) return -EEXIST;
  const std::size_t slash = resolved.rfind('/');
  if (slash != std::string::npos && !is_directory(resolved.substr(0, slash))) return -ENOENT;
  return outcome_of(env_.disk.create_directory(resolved, Deadline::never()));
}

Outcome FileSystem::rename(std::string_view from, std::string_view to) {
  const std::string source = resolve(from), target = resolve(to);
  const auto renamed = env_.disk.rename(source, target, Deadline::never());
  if (!renamed) return outcome_of(renamed.error());
  const std::uint64_t number = number_of(source);
  CHECK(number != kRootNumber);  // Which the disk does not rename.
  numbers_.erase(source);
  numbers_[target] = number;
  return 0;
}

Outcome FileSystem::unlink(std::string_view path) {
  const std::string resolved = resolve(path);
  if (is_directory(resolved)) return -EISDIR;
  const Outcome removed = outcome_of(env_.disk.remove(resolved, Deadline::never()));
  if (removed == 0) numbers_.erase(resolved);
  return removed;
}

Outcome FileSystem::rmdir(std::string_view path) {
  const std::string resolved = resolve(path);
  const auto names = env_.disk.list(resolved, Deadline::never());
  if (!names) return names.error().code == ErrorCode::not_found ? -ENOENT : -ENOTDIR;
  if (!(*names).empty()) return -ENOTEMPTY;
  const Outcome removed = outcome_of(env_.disk.remove(resolved, Deadline::never()));
  if (removed == 0) numbers_.erase(resolved);
  return removed;
}

Outcome FileSystem::change_directory(std::string_view path) {
  std::string resolved = resolve(path);
  if (!is_directory(resolved)) return -ENOTDIR;
  working_directory_ = std::move(resolved);
  return 0;
}

Outcome FileSystem::list(std::string_view path, std::vector<std::string>& names) {
  auto found = env_.disk.list(resolve(path), Deadline::never());
  if (!found) return outcome_of(found.error());
  names = *std::move(found);
  return 0;
}

}  // namespace keelson::posix
