// Tested by tests/sim/kernel/program_test.cc.
#include <sys/stat.h>
#include <unistd.h>

#include "core/base/check.h"
#include "sim/kernel/files/files.h"

namespace keelson::packaged {

namespace {

Error read_only() {
  return {ErrorCode::invalid_argument, "a file of the program's folder is only read"};
}

}  // namespace

HostFile::~HostFile() {
  close(descriptor_);
}

Result<std::size_t> HostFile::pread(std::span<char> into, std::uint64_t offset, Deadline) {
  std::size_t done = 0;
  while (done < into.size()) {
    const ssize_t size = ::pread(descriptor_, into.data() + done, into.size() - done,
                                 static_cast<off_t>(offset + done));
    if (size < 0) return Error{ErrorCode::io_error, "a file of the program's folder fails"};
    if (size == 0) break;
    done += static_cast<std::size_t>(size);
    CHECK(done <= into.size());
  }
  return done;
}

Result<void> HostFile::pwrite(BytesView, std::uint64_t, Deadline) {
  return read_only();
}

Result<void> HostFile::truncate(std::uint64_t, Deadline) {
  return read_only();
}

Result<void> HostFile::discard(std::uint64_t, std::uint64_t, Deadline) {
  return read_only();
}

Result<std::uint64_t> HostFile::size() {
  struct stat about = {};
  if (fstat(descriptor_, &about) != 0) return Error{ErrorCode::io_error, "fstat fails"};
  return static_cast<std::uint64_t>(about.st_size);
}

}  // namespace keelson::packaged
