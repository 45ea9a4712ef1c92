// Tested by tests/sim/posix/program_test.cc.
#include <dirent.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstring>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/regular_file.h"

// Some have names of the C library's, and none is called by us: the program is.

namespace keelson::posix {

namespace {

constexpr long kBlockBytes = 4096;

void clear(struct stat& about) {
  std::memset(&about, 0, sizeof about);
  about.st_dev = 1;
  about.st_nlink = 1;
  about.st_blksize = kBlockBytes;
}

char* call_getcwd(Call& call, char* into, size_t size) {
  const std::string path = "/" + call.process().files.working_directory();
  if (into == nullptr) {
    into = static_cast<char*>(call.process().heap.allocate(path.size() + 1));
  } else if (size <= path.size()) {
    return call.tell(-ERANGE), nullptr;
  }
  return std::strcpy(into, path.c_str());
}

char* call_realpath(Call& call, const char* path, char* into) {
  struct stat about = {};
  if (call.tell(call.process().files.stat(path, about)) != 0) return nullptr;
  const std::string found = "/" + call.process().files.resolve(path);
  if (into == nullptr) into = static_cast<char*>(call.process().heap.allocate(found.size() + 1));
  return std::strcpy(into, found.c_str());
}

// The path of what lies below a directory that is open, for the functions that end in "at".
Outcome path_at(Process& process, int directory, const char* path, std::string& found) {
  found = path;
  if (directory == AT_FDCWD || found.starts_with('/')) return 0;
  const auto open = process.find(directory);
  const auto below = std::dynamic_pointer_cast<Directory>(open);
  if (!below) return open ? -ENOTDIR : -EBADF;
  found = "/" + below->path() + "/" + found;
  return 0;
}

// Calls what(path) -> Outcome.
template <typename What>
Outcome at(Process& process, int directory, const char* path, const What& what) {
  std::string found;
  const Outcome outcome = path_at(process, directory, path, found);
  return outcome == 0 ? what(found) : outcome;
}

Outcome call_fstatat(Process& process, int directory, const char* path, struct stat* about,
                     int flags) {
  clear(*about);
  return at(process, directory, path, [&](const std::string& found) -> Outcome {
    if (*path != '\0' || (flags & AT_EMPTY_PATH) == 0) return process.files.stat(found, *about);
    const auto open = process.find(directory);
    if (!open) return -EBADF;
    open->fill(*about);
    return 0;
  });
}

Outcome call_getdents64(Process& process, int descriptor, void* into, size_t size) {
  const auto open = process.find(descriptor);
  const auto directory = std::dynamic_pointer_cast<Directory>(open);
  if (!directory) return open ? -ENOTDIR : -EBADF;
  return directory->read_entries({static_cast<char*>(into), size});
}

Outcome call_scandir(Process& process, const char* path, dirent*** found,
                     int (*filter)(const dirent*), int (*compare)(const dirent**, const dirent**)) {
  std::vector<std::string> names;
  if (const Outcome listed = process.files.list(path, names); listed < 0) return listed;
  names.insert(names.begin(), {".", ".."});
  std::vector<dirent*> entries;
  for (const std::string& name : names) {
    auto* const entry = static_cast<dirent*>(process.heap.allocate(sizeof(dirent)));
    std::memset(entry, 0, sizeof *entry);
    entry->d_ino = 1;
    entry->d_type = DT_UNKNOWN;
    std::strncpy(entry->d_name, name.c_str(), sizeof entry->d_name - 1);
    if (filter != nullptr && filter(entry) == 0) {
      process.heap.give_back(entry);
    } else {
      entries.push_back(entry);
    }
  }
  if (compare != nullptr) {
    std::stable_sort(entries.begin(), entries.end(),
                     [compare](const dirent* a, const dirent* b) { return compare(&a, &b) < 0; });
  }
  const std::size_t bytes = std::max<std::size_t>(entries.size(), 1) * sizeof(void*);
  *found = static_cast<dirent**>(process.heap.allocate(bytes));
  std::copy(entries.begin(), entries.end(), *found);
  return static_cast<Outcome>(entries.size());
}

}  // namespace

Outcome write_all(Process& process, Description& description, BytesView octets, int flags) {
  const bool blocks = (description.flags & O_NONBLOCK) == 0 && (flags & MSG_DONTWAIT) == 0;
  const auto attempt = [&](BytesView rest) -> Outcome {
    if (!blocks) return description.write(rest);
    return block(
        process, description, [&] { return description.write(rest); }, description.write_limit);
  };
  Outcome written = 0;
  do {
    CHECK(written >= 0 && static_cast<std::size_t>(written) <= octets.size());
    const Outcome more = attempt(octets.substr(static_cast<std::size_t>(written)));
    if (more == -EPIPE && (flags & MSG_NOSIGNAL) == 0) process.signal(SIGPIPE);
    if (more < 0) return written > 0 ? written : more;
    written += more;
  } while (blocks && written < static_cast<Outcome>(octets.size()));
  return written;
}

namespace {

constexpr long kExt4 = 0xef53;

Outcome read_from(Process& process, int descriptor, std::span<char> into) {
  const auto found = process.find(descriptor);
  if (!found) return -EBADF;
  return block(
      process, *found, [&] { return found->read(into); }, found->read_limit);
}

Outcome write_to(Process& process, int descriptor, BytesView octets) {
  const auto found = process.find(descriptor);
  return found ? write_all(process, *found, octets) : -EBADF;
}

Bytes joined(const iovec* parts, int count) {
  Bytes all;
  for (const auto& [begin, size] : std::span(parts, count)) {
    all.append(static_cast<const char*>(begin), size);
  }
  return all;
}

Outcome call_readv(Process& process, int descriptor, const iovec* parts, int count) {
  Outcome total = 0;
  for (const auto& [begin, wanted] : std::span(parts, count)) {
    if (wanted == 0) continue;
    const Outcome size = read_from(process, descriptor, {static_cast<char*>(begin), wanted});
    if (size < 0 && total == 0) return size;
    if (size > 0) total += size;
    // What has come is enough: the next part might have to wait.
    if (size < static_cast<Outcome>(wanted)) break;
    if (const auto open = process.find(descriptor); !open || open->can_be_polled()) break;
  }
  return total;
}

// Calls what(file) -> Outcome for a file that is open.
template <typename What>
Outcome with_file(Process& process, int descriptor, const What& what) {
  const auto found = process.find(descriptor);
  if (!found) return -EBADF;
  const auto file = std::dynamic_pointer_cast<RegularFile>(found);
  return file ? what(*file) : -ESPIPE;
}

Outcome call_pread(Process& process, int descriptor, void* into, size_t size, off_t offset) {
  return with_file(process, descriptor, [&](RegularFile& file) {
    return file.read_at({static_cast<char*>(into), size}, static_cast<std::uint64_t>(offset));
  });
}

Outcome call_pwrite(Process& process, int descriptor, const void* octets, size_t size,
                    off_t offset) {
  return with_file(process, descriptor, [&](RegularFile& file) {
    return file.write_at({static_cast<const char*>(octets), size},
                         static_cast<std::uint64_t>(offset));
  });
}

Outcome call_preadv(Process& process, int descriptor, const iovec* parts, int count, off_t offset) {
  Outcome total = 0;
  for (const auto& [begin, wanted] : std::span(parts, count)) {
    const Outcome size = call_pread(process, descriptor, begin, wanted, offset + total);
    if (size < 0) return total > 0 ? total : size;
    total += size;
    if (static_cast<std::size_t>(size) < wanted) break;
  }
  return total;
}

Outcome call_ftruncate(Process& process, int descriptor, off_t size) {
  return with_file(process, descriptor, [size](RegularFile& file) {
    return file.truncate(static_cast<std::uint64_t>(size));
  });
}

Outcome call_fsync(Process& process, int descriptor) {
  if (const auto file = process.find_as<RegularFile>(descriptor)) return file->sync();
  const auto directory = process.find_as<Directory>(descriptor);
  return directory ? directory->sync() : -EINVAL;
}

Outcome call_stat(Process& process, const char* path, struct stat* about) {
  clear(*about);
  return process.files.stat(path, *about);
}

Outcome call_statfs(Process& process, struct statfs& about) {
  std::memset(&about, 0, sizeof about);
  const auto free = process.env.disk.free_bytes();
  if (!free) return outcome_of(free.error());
  about.f_type = kExt4;
  about.f_bsize = kBlockBytes;
  about.f_bfree = about.f_bavail = *free / kBlockBytes;
  about.f_blocks = about.f_bfree + 1;
  return 0;
}

Outcome call_fcntl(Process& process, int descriptor, int command, long argument) {
  const auto found = process.find(descriptor);
  if (!found) return -EBADF;
  switch (command) {
    case F_GETFL:
      return found->flags;
    case F_SETFL: {
      constexpr int kCanChange = O_APPEND | O_NONBLOCK | O_DIRECT | O_NOATIME;
      found->flags = (found->flags & ~kCanChange) | (static_cast<int>(argument) & kCanChange);
      return 0;
    }
    case F_DUPFD:
    case F_DUPFD_CLOEXEC:
      return process.open(found, static_cast<int>(argument));
    // There is nobody else who could lock the file, or be executed.
    case F_GETFD:
    case F_SETFD:
    case F_SETLK:
    case F_SETLKW:
      return 0;
    case F_GETLK:
      reinterpret_cast<struct flock*>(argument)->l_type = F_UNLCK;
      return 0;
    default:
      return -EINVAL;
  }
}

Outcome call_ioctl(Process& process, int descriptor, unsigned long request, void* argument) {
  const auto found = process.find(descriptor);
  if (!found) return -EBADF;
  if (request == FIOCLEX || request == FIONCLEX) return 0;
  if (request != FIONBIO) return -ENOTTY;
  const bool on = *static_cast<const int*>(argument) != 0;
  found->flags = on ? found->flags | O_NONBLOCK : found->flags & ~O_NONBLOCK;
  return 0;
}

Outcome call_sendfile(Process& process, int to, int from, off_t* offset, size_t size) {
  constexpr std::size_t kPart = 64 << 10;
  const auto target = process.find(to);
  const auto source = process.find_as<RegularFile>(from);
  if (!target || !source) return -EBADF;
  Outcome at = offset != nullptr ? *offset : source->seek(0, SEEK_CUR);
  Outcome total = 0;
  while (static_cast<std::size_t>(total) < size) {
    Bytes part(std::min(kPart, size - static_cast<std::size_t>(total)), '\0');
    const Outcome got = source->read_at(part, static_cast<std::uint64_t>(at));
    if (got <= 0) break;
    const Outcome sent =
        write_all(process, *target, BytesView(part).substr(0, static_cast<std::size_t>(got)));
    if (sent < 0 && total == 0) return sent;
    if (sent <= 0) break;
    at += sent;
    total += sent;
    if (sent < got) break;
  }
  if (offset != nullptr) {
    *offset = at;
  } else {
    (void)source->seek(at, SEEK_SET);
  }
  return total;
}

}  // namespace

void add_calls_of_files(Calls& calls) {
  calls.answer({"open", "open64", "__open_2", "__open64_2", "__open_nocancel", "__open64_nocancel"},
               [](Process& process, const char* path, int flags) {
                 return process.files.open(path, flags);
               });
  calls.answer<&call_stat>({"stat", "stat64", "lstat", "lstat64"});
  calls.answer({"access", "euidaccess"}, [](Process& process, const char* path, int) {
    struct stat about;
    return call_stat(process, path, &about);
  });
  calls.answer({"statfs", "statfs64"}, [](Process& process, const char*, struct statfs* about) {
    return call_statfs(process, *about);
  });
  calls.answer({"truncate", "truncate64"}, [](Process& process, const char* path, off_t size) {
    const Outcome opened = process.files.open(path, O_WRONLY);
    if (opened < 0) return opened;
    const int descriptor = static_cast<int>(opened);
    const Outcome outcome = call_ftruncate(process, descriptor, size);
    process.close(descriptor);
    return outcome;
  });
  calls.answer({"memfd_create"}, [](Process& process, const char*, unsigned) {
    const auto file = make_file_in_memory(process, {}, process.files.new_number());
    file->flags = O_RDWR;
    return process.open(file);
  });
  calls.ignore({"chmod", "fchmod", "chown", "fchown", "lchown", "utimensat", "futimens", "utimes",
                "utime", "umask", "flock", "posix_fadvise", "posix_fadvise64", "readahead",
                "sync_file_range"});
}

void add_calls_of_open_files(Calls& calls) {
  calls.answer<&call_readv>({"readv"});
  calls.answer<&call_pread>({"pread", "pread64", "__pread64_nocancel"});
  calls.answer<&call_pwrite>({"pwrite", "pwrite64"});
  calls.answer<&call_preadv>({"preadv", "preadv64"});
  calls.answer<&call_ftruncate>({"ftruncate", "ftruncate64"});
  calls.answer<&call_fsync>({"fsync", "fdatasync"});
  calls.answer<&call_fcntl>({"fcntl", "fcntl64"});
  calls.answer<&call_ioctl>({"ioctl"});
  calls.answer<&call_sendfile>({"sendfile", "sendfile64"});
  calls.answer({"close", "__close_nocancel"}, [](Process& process, int descriptor) -> Outcome {
    return process.close(descriptor) ? 0 : -EBADF;
  });
  calls.answer({"read", "__read_nocancel"},
               [](Process& process, int descriptor, char* into, size_t size) {
                 return read_from(process, descriptor, {into, size});
               });
  calls.answer({"write", "__write_nocancel"},
               [](Process& process, int descriptor, const char* octets, size_t size) {
                 return write_to(process, descriptor, {octets, size});
               });
  calls.answer({"writev"}, [](Process& process, int descriptor, const iovec* parts, int count) {
    return write_to(process, descriptor, joined(parts, count));
  });
  calls.answer({"pwritev", "pwritev64"},
               [](Process& process, int descriptor, const iovec* parts, int count, off_t offset) {
                 const Bytes all = joined(parts, count);
                 return call_pwrite(process, descriptor, all.data(), all.size(), offset);
               });
  calls.answer({"lseek", "lseek64"},
               [](Process& process, int descriptor, off_t offset, int whence) {
                 const auto directory = process.find_as<Directory>(descriptor);
                 if (directory) return directory->seek(offset, whence);
                 return with_file(process, descriptor,
                                  [&](RegularFile& file) { return file.seek(offset, whence); });
               });
  // It returns the error, and leaves errno.
  calls.answer({"posix_fallocate", "posix_fallocate64"},
               [](Process& process, int descriptor, off_t offset, off_t size) {
                 const auto file = process.find_as<RegularFile>(descriptor);
                 return file ? -file->reserve(static_cast<std::uint64_t>(offset + size)) : EBADF;
               });
  calls.answer({"fallocate", "fallocate64"},
               [](Process& process, int descriptor, int mode, off_t offset, off_t size) -> Outcome {
                 if (mode != 0) return -EOPNOTSUPP;
                 return with_file(process, descriptor, [&](RegularFile& file) {
                   return file.reserve(static_cast<std::uint64_t>(offset + size));
                 });
               });
  calls.answer({"fstat", "fstat64"},
               [](Process& process, int descriptor, struct stat* about) -> Outcome {
                 clear(*about);
                 const auto found = process.find(descriptor);
                 if (!found) return -EBADF;
                 found->fill(*about);
                 return 0;
               });
  calls.answer({"fstatfs", "fstatfs64"}, [](Process& process, int, struct statfs* about) {
    return call_statfs(process, *about);
  });
  calls.answer({"dup"}, [](Process& process, int descriptor) {
    return call_fcntl(process, descriptor, F_DUPFD, 0);
  });
  calls.answer({"dup2", "dup3"}, [](Process& process, int from, int to) -> Outcome {
    const auto found = process.find(from);
    if (!found) return -EBADF;
    process.replace(to, found);
    return to;
  });
}

void add_calls_of_directories(Calls& calls) {
  calls.answer<&call_getcwd>({"getcwd"});
  calls.answer<&call_realpath>({"realpath"});
  calls.answer<&call_fstatat>({"fstatat", "fstatat64"});
  calls.answer<&call_getdents64>({"getdents64"});
  calls.answer<&call_scandir>({"scandir", "scandir64"});
  calls.answer({"mkdir"}, [](Process& process, const char* path, mode_t) {
    return process.files.mkdir(path);
  });
  calls.answer({"rename"}, [](Process& process, const char* from, const char* to) {
    return process.files.rename(from, to);
  });
  calls.answer({"unlink"},
               [](Process& process, const char* path) { return process.files.unlink(path); });
  calls.answer({"rmdir"},
               [](Process& process, const char* path) { return process.files.rmdir(path); });
  // unlink() or rmdir(), whichever it takes.
  calls.answer({"remove"}, [](Process& process, const char* path) {
    const Outcome removed = process.files.unlink(path);
    return removed == -EISDIR ? process.files.rmdir(path) : removed;
  });
  calls.answer({"chdir"}, [](Process& process, const char* path) {
    return process.files.change_directory(path);
  });
  // The machine has no links.
  calls.answer({"readlink"}, [](Process& process, const char* path, char*, size_t) -> Outcome {
    struct stat about = {};
    const Outcome found = process.files.stat(path, about);
    return found < 0 ? found : -EINVAL;
  });
  calls.answer(
      {"openat", "openat64"}, [](Process& process, int directory, const char* path, int flags) {
        return at(process, directory, path,
                  [&](const std::string& found) { return process.files.open(found, flags); });
      });
  calls.answer({"faccessat"}, [](Process& process, int directory, const char* path, int, int) {
    struct stat about;
    return call_fstatat(process, directory, path, &about, 0);
  });
  calls.answer({"mkdirat"}, [](Process& process, int directory, const char* path, mode_t) {
    return at(process, directory, path,
              [&](const std::string& found) { return process.files.mkdir(found); });
  });
  calls.answer({"unlinkat"}, [](Process& process, int directory, const char* path, int flags) {
    return at(process, directory, path, [&](const std::string& found) {
      return (flags & AT_REMOVEDIR) != 0 ? process.files.rmdir(found) : process.files.unlink(found);
    });
  });
  calls.answer({"renameat"}, [](Process& process, int source_directory, const char* from,
                                int target_directory, const char* to) {
    return at(process, source_directory, from, [&](const std::string& source) {
      return at(process, target_directory, to,
                [&](const std::string& target) { return process.files.rename(source, target); });
    });
  });
}

}  // namespace keelson::posix
