// Tested by tests/conformance/disk_properties.cc and tests/net/posix_disk_test.cc.
#include "net/posix_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <memory>
#include <string>

#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/runtime/sync.h"
#include "net/disk_syncs.h"

namespace keelson {

// DirectAppender: turns appends to a file into durable writes of whole blocks, past the page cache.
//
// A buffered append allocates pages, copies into them, and wakes a thread of the kernel for its
// sync. A write with O_DIRECT and O_DSYNC needs none of that. In return, the first read of what it
// wrote comes from the disk.
class DirectAppender {
 public:
  // Opens `file` again by its path. Returns null if the file system has no direct writes, or if the
  // path names another file by now.
  static std::unique_ptr<DirectAppender> open(const Descriptor& root, const std::string& path,
                                              const Descriptor& file);

  explicit DirectAppender(std::shared_ptr<Descriptor> direct) : direct_(std::move(direct)) {}

  // Returns the write for File::append_durably(), or null if the start of its first block cannot be
  // read.
  std::shared_ptr<SyncOperation> prepare(Scheduler& scheduler, BytesView bytes,
                                         std::uint64_t offset);
  // Another call changes the file from this offset on.
  void note_change(std::uint64_t offset) {
    if (offset < end_) end_ = 0;
  }

 private:
  void reserve(std::size_t size);

  const std::shared_ptr<Descriptor> direct_;
  std::shared_ptr<char> buffer_;  // A write that is under way shares it.
  std::size_t capacity_ = 0;
  std::uint64_t end_ = 0;  // The last append ended here,
  Bytes tail_;             // and these bytes of its last block are written again with the next.
};

namespace {

// In the root: locked while a process owns the directory. Nodes do not see it.
constexpr const char* kLockName = "LOCK";

Error error_from(int error, const std::string& path) {
  const auto with = [&](ErrorCode code) {
    return Error{code, (path.empty() ? "data directory" : path) + ": " + std::strerror(error)};
  };
  switch (error) {
    case ENOENT:
    case ENOTDIR:
      return with(ErrorCode::not_found);
    case ENOSPC:
    case EDQUOT:
      return with(ErrorCode::no_space);
    case EISDIR:
    case EEXIST:
    case ENOTEMPTY:
    case ENAMETOOLONG:
      return with(ErrorCode::invalid_argument);
    default:
      return with(ErrorCode::io_error);
  }
}

// A path that a node may name.
Result<void> check_nodes_path(const std::string& path) {
  if (path == kLockName) {
    return Error{ErrorCode::invalid_argument, path + " is the lock of the data directory"};
  }
  return check_path(path);
}

bool is_directory(int root, const std::string& path) {
  struct stat status;
  return fstatat(root, path.c_str(), &status, 0) == 0 && S_ISDIR(status.st_mode);
}

bool exists(int root, const std::string& path) {
  struct stat status;
  return fstatat(root, path.c_str(), &status, 0) == 0;
}

// The kernel would also rename a directory onto an empty one, and says of a directory onto a file
// what it says of a path through a file.
Result<void> check_is_renamable(int root, const std::string& from, const std::string& to) {
  const std::size_t slash = to.rfind('/');
  const bool has_parent = slash == std::string::npos || is_directory(root, to.substr(0, slash));
  if (from == to || !has_parent || !exists(root, from)) return {};
  const bool is_directory_from = is_directory(root, from);
  const bool is_into_itself = is_directory_from && to.substr(0, from.size() + 1) == from + "/";
  if (is_into_itself || is_directory(root, to) || (is_directory_from && exists(root, to))) {
    return Error{ErrorCode::invalid_argument, "cannot rename " + from + " onto " + to};
  }
  return {};
}

// mkdir -p. Relative to `root`, or absolute.
Result<void> make_directories(int root, const std::string& path) {
  for (std::size_t end = path.find('/', 1);; end = path.find('/', end + 1)) {
    const std::string prefix = path.substr(0, end);
    if (mkdirat(root, prefix.c_str(), 0700) != 0 &&
        !(errno == EEXIST && is_directory(root, prefix))) {
      return error_from(errno, prefix);
    }
    if (end == std::string::npos) return {};
  }
}

// Makes the directory if it is missing, with those above it, and its names durable: a node may
// promise something as soon as it has one.
Result<void> make_root(const std::string& directory) {
  std::error_code code;
  const std::filesystem::path whole = std::filesystem::absolute(directory, code);
  if (code) return error_from(code.value(), directory);
  std::vector<std::filesystem::path> changed;  // Where a name is new.
  for (auto path = whole; !std::filesystem::exists(path, code) && path.has_relative_path();
       path = path.parent_path()) {
    changed.push_back(path.parent_path());
  }
  TRY(make_directories(AT_FDCWD, directory));
  for (const std::filesystem::path& parent : changed) {
    const Descriptor opened(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (opened.number() < 0 || fsync(opened.number()) != 0) return error_from(errno, parent);
  }
  return {};
}

// This is a multiple of the usual sector sizes. With a larger sector, the write fails with EINVAL.
constexpr std::size_t kDirectBlockBytes = 4096;
constexpr std::size_t kDirectBufferBytesKept = 4 << 20;

bool is_same_file(const Descriptor& one, const Descriptor& other) {
  struct stat first {};
  struct stat second {};
  return fstat(one.number(), &first) == 0 && fstat(other.number(), &second) == 0 &&
         first.st_dev == second.st_dev && first.st_ino == second.st_ino;
}

}  // namespace

std::unique_ptr<DirectAppender> DirectAppender::open(const Descriptor& root,
                                                     const std::string& path,
                                                     const Descriptor& file) {
  auto direct = std::make_shared<Descriptor>(
      openat(root.number(), path.c_str(), O_RDWR | O_CLOEXEC | O_DIRECT | O_DSYNC));
  if (direct->number() < 0 || !is_same_file(*direct, file)) return nullptr;
  return std::make_unique<DirectAppender>(std::move(direct));
}

std::shared_ptr<SyncOperation> DirectAppender::prepare(Scheduler& scheduler, BytesView bytes,
                                                       std::uint64_t offset) {
  const std::size_t head = offset % kDirectBlockBytes;
  const std::size_t used = head + bytes.size();
  auto write = std::make_shared<SyncOperation>(scheduler, direct_, SyncOperation::Kind::write);
  write->offset = offset - head;
  write->size = (used + kDirectBlockBytes - 1) / kDirectBlockBytes * kDirectBlockBytes;
  reserve(std::max(write->size, kDirectBlockBytes));
  write->buffer = buffer_;
  char* const blocks = buffer_.get();
  if (offset == end_) {
    tail_.copy(blocks, head);
  } else if (pread(direct_->number(), blocks, kDirectBlockBytes,
                   static_cast<off_t>(write->offset)) < static_cast<ssize_t>(head)) {
    return nullptr;
  }
  bytes.copy(blocks + head, bytes.size());
  std::fill(blocks + used, blocks + write->size, '\0');
  tail_.assign(blocks + used - used % kDirectBlockBytes, blocks + used);
  end_ = offset + bytes.size();
  return write;
}

void DirectAppender::reserve(std::size_t size) {
  const bool fits = size <= capacity_ && capacity_ <= std::max(size, kDirectBufferBytesKept);
  if (fits && buffer_.use_count() == 1) return;
  buffer_.reset(static_cast<char*>(std::aligned_alloc(kDirectBlockBytes, size)), std::free);
  CHECK(buffer_ != nullptr);
  capacity_ = size;
}

class PosixFile final : public File {
 public:
  PosixFile(PosixDisk& disk, std::shared_ptr<Descriptor> descriptor, std::string path)
      : disk_(disk), descriptor_(std::move(descriptor)), path_(std::move(path)) {}

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset, Deadline) override {
    std::size_t done = 0;
    while (done < into.size()) {
      const ssize_t got = ::pread(descriptor_->number(), into.data() + done, into.size() - done,
                                  static_cast<off_t>(offset + done));
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return error_from(errno, path_);
      if (got == 0) break;
      done += static_cast<std::size_t>(got);
    }
    return done;
  }

  Result<void> pwrite(BytesView bytes, std::uint64_t offset, Deadline deadline) override {
    TRY(disk_.await_direct_write(path_, deadline));
    if (appender_) appender_->note_change(offset);
    while (!bytes.empty()) {
      const ssize_t put = ::pwrite(descriptor_->number(), bytes.data(), bytes.size(),
                                   static_cast<off_t>(offset));
      if (put < 0 && errno == EINTR) continue;
      if (put < 0) return error_from(errno, path_);
      bytes.remove_prefix(static_cast<std::size_t>(put));
      offset += static_cast<std::uint64_t>(put);
    }
    return {};
  }

  Result<void> sync(Deadline deadline) override {
    return disk_.sync(descriptor_, SyncOperation::Kind::data, path_, deadline);
  }

  Result<void> append_durably(BytesView bytes, std::uint64_t offset, Deadline deadline) override {
    if (!std::exchange(has_appended_, true) && disk_.syncs_->writes_directly()) {
      appender_ = DirectAppender::open(*disk_.root_, path_, *descriptor_);
    }
    const auto write = appender_ ? appender_->prepare(disk_.scheduler_, bytes, offset) : nullptr;
    if (write == nullptr) return File::append_durably(bytes, offset, deadline);
    std::erase_if(disk_.direct_writes_, [](const auto& each) { return each.second.expired(); });
    disk_.direct_writes_[path_] = write;
    Result<void> written = disk_.await(write, *descriptor_, path_, deadline);
    disk_.scheduler_.yield();  // Writers of other handles must get a turn before the next append.
    if (write->error == 0 || write->error == EIO) return written;
    // The file system may refuse direct writes, or be full. The usual way writes all bytes again,
    // and tells a write without space from a failed sync.
    if (write->error != ENOSPC && write->error != EDQUOT) appender_.reset();
    return File::append_durably(bytes, offset, deadline);
  }

  Result<void> truncate(std::uint64_t size, Deadline) override {
    if (appender_) appender_->note_change(size);
    while (ftruncate(descriptor_->number(), static_cast<off_t>(size)) != 0) {
      if (errno != EINTR) return error_from(errno, path_);
    }
    return {};
  }

  Result<void> discard(std::uint64_t offset, std::uint64_t length, Deadline) override {
    if (appender_) appender_->note_change(offset);
    while (fallocate(descriptor_->number(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                     static_cast<off_t>(offset), static_cast<off_t>(length)) != 0) {
      if (errno == EINTR) continue;
      // The file system cannot, or the kernel or a seccomp profile refuses the call. The whole file
      // gives back its space one day.
      if (errno == EOPNOTSUPP || errno == ENOSYS || errno == EPERM) return {};
      return error_from(errno, path_);
    }
    return {};
  }

  Result<std::uint64_t> size() override {
    struct stat status;
    if (fstat(descriptor_->number(), &status) != 0) return error_from(errno, path_);
    return static_cast<std::uint64_t>(status.st_size);
  }

 private:
  PosixDisk& disk_;
  const std::shared_ptr<Descriptor> descriptor_;
  const std::string path_;
  bool has_appended_ = false;
  std::unique_ptr<DirectAppender> appender_;  // It is null if appends use the page cache.
};

Result<std::unique_ptr<PosixDisk>> PosixDisk::open_root(Reactor& reactor, Scheduler& scheduler,
                                                        const std::string& directory, DiskIo io) {
  if (directory.empty() || directory.find('\0') != std::string::npos) {
    return Error{ErrorCode::invalid_argument, "no data directory is named"};
  }
  TRY(make_root(directory));
  auto root = std::make_unique<Descriptor>(
      ::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (root->number() < 0) return error_from(errno, directory);
  auto lock = std::make_unique<Descriptor>(
      openat(root->number(), kLockName, O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (lock->number() < 0) return error_from(errno, directory + "/" + kLockName);
  if (flock(lock->number(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return error_from(errno, directory + "/" + kLockName);
    return Error{ErrorCode::conflict,
                 "data directory " + directory + " is in use by another node"};
  }
  TRY(auto syncs, make_disk_syncs(reactor, io));
  return std::unique_ptr<PosixDisk>(
      new PosixDisk(scheduler, std::move(root), std::move(lock), std::move(syncs), directory));
}

Result<std::unique_ptr<File>> PosixDisk::open(const std::string& path, OpenMode mode, Deadline) {
  TRY(check_nodes_path(path));
  const int create = mode == OpenMode::create ? O_CREAT : 0;
  auto descriptor = std::make_shared<Descriptor>(
      openat(root_->number(), path.c_str(), O_RDWR | O_CLOEXEC | create, 0600));
  if (descriptor->number() < 0) return error_from(errno, path);
  watch_.add(path, descriptor);
  if (path.starts_with("IDENTITY")) identity_ = descriptor;
  return std::unique_ptr<File>(new PosixFile(*this, std::move(descriptor), path));
}

Result<void> PosixDisk::rename(const std::string& from, const std::string& to, Deadline) {
  TRY(check_nodes_path(from));
  TRY(check_nodes_path(to));
  TRY(check_is_renamable(root_->number(), from, to));
  if (renameat(root_->number(), from.c_str(), root_->number(), to.c_str()) != 0) {
    return error_from(errno, from + " -> " + to);
  }
  watch_.on_renamed(from, to);
  return {};
}

Result<void> PosixDisk::remove(const std::string& path, Deadline) {
  TRY(check_nodes_path(path));
  watch_.on_removed(path);
  if (unlinkat(root_->number(), path.c_str(), 0) == 0) return {};
  if (errno == EISDIR && unlinkat(root_->number(), path.c_str(), AT_REMOVEDIR) == 0) return {};
  return error_from(errno, path);
}

Result<void> PosixDisk::create_directory(const std::string& path, Deadline) {
  TRY(check_nodes_path(path));
  return make_directories(root_->number(), path);
}

Result<std::shared_ptr<Descriptor>> PosixDisk::open_directory(const std::string& path) {
  if (!path.empty()) TRY(check_nodes_path(path));
  auto descriptor = std::make_shared<Descriptor>(openat(
      root_->number(), path.empty() ? "." : path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  // Here ENOTDIR may also mean that the last name is a file's.
  if (descriptor->number() < 0 && errno == ENOTDIR && exists(root_->number(), path)) {
    return Error{ErrorCode::invalid_argument, path + " is a file"};
  }
  if (descriptor->number() < 0) return error_from(errno, path);
  return descriptor;
}

Result<std::vector<std::string>> PosixDisk::list(const std::string& path, Deadline) {
  TRY(const auto descriptor, open_directory(path));
  // fdopendir takes the descriptor for itself.
  DIR* const directory = fdopendir(fcntl(descriptor->number(), F_DUPFD_CLOEXEC, 0));
  if (directory == nullptr) return error_from(errno, path);
  std::vector<std::string> names;
  errno = 0;
  while (const dirent* entry = readdir(directory)) {
    const std::string_view name = entry->d_name;
    if (name == "." || name == ".." || (path.empty() && name == kLockName)) continue;
    names.emplace_back(name);
  }
  const int error = errno;
  closedir(directory);
  if (error != 0) return error_from(error, path);
  std::sort(names.begin(), names.end());
  return names;
}

Result<void> PosixDisk::sync_directory(const std::string& path, Deadline deadline) {
  TRY(auto descriptor, open_directory(path));
  return sync(std::move(descriptor), SyncOperation::Kind::data_and_names, path, deadline);
}

Result<void> PosixDisk::sync(std::shared_ptr<Descriptor> descriptor, SyncOperation::Kind kind,
                             const std::string& path, Deadline deadline) {
  const auto operation =
      std::make_shared<SyncOperation>(scheduler_, std::move(descriptor), kind);
  return await(operation, *operation->descriptor, path, deadline);
}

// A page that another handle dirties during a direct write would later overwrite what that wrote.
Result<void> PosixDisk::await_direct_write(const std::string& path, Deadline deadline) {
  while (true) {
    const auto found = direct_writes_.find(path);
    const auto write = found == direct_writes_.end() ? nullptr : found->second.lock();
    if (write == nullptr || write->done.is_set()) return {};
    if (!write->done.wait(deadline)) {
      return Error{ErrorCode::timed_out, path + ": another write is still under way"};
    }
  }
}

Result<void> PosixDisk::await(const std::shared_ptr<SyncOperation>& operation,
                              const Descriptor& file, const std::string& path, Deadline deadline) {
  syncs_->begin(operation);
  if (!operation->done.wait(deadline)) {
    return Error{ErrorCode::timed_out, path + ": the sync is still under way"};
  }
  if (operation->error == 0) return watch_.check(file, scheduler_.clock().now());
  // Whatever the errno: what was written may be gone, even if the disk was merely full.
  return Error{ErrorCode::io_error, path + ": sync failed: " + std::strerror(operation->error)};
}

Result<std::uint64_t> PosixDisk::free_bytes() {
  struct statvfs status;
  if (fstatvfs(root_->number(), &status) != 0) return error_from(errno, "");
  return std::uint64_t{status.f_bavail} * status.f_frsize;
}

}  // namespace keelson
