// Tested by tests/sim/kernel/program_test.cc.
#include "sim/kernel/files/twins.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <vector>

#include "core/base/check.h"
#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kPart = 1 << 20;

}  // namespace

Twins::~Twins() {
  for (const auto& [number, twin] : twins_) close(twin.descriptor);
}

Outcome Twins::twin_of(const std::shared_ptr<posix::RegularFile>& file, bool is_written) {
  const auto known = twins_.find(file->number());
  if (known != twins_.end()) {
    known->second.is_written |= is_written;
    // One that can write is needed to write back.
    if (is_written) known->second.file = file;
    return known->second.descriptor;
  }
  const int descriptor = memfd_create("twin", MFD_CLOEXEC);
  if (descriptor < 0) return -errno;
  const Outcome size = file->size();
  CHECK(size >= 0 && ftruncate(descriptor, size) == 0);
  twins_[file->number()] = {descriptor, is_written, file};
  std::string part(kPart, '\0');
  for (std::uint64_t at = 0; at < static_cast<std::uint64_t>(size);) {
    const Outcome got = file->read_through(part, at);
    if (got <= 0) return got < 0 ? got : descriptor;
    const auto length = static_cast<std::size_t>(got);
    written(file->number(), BytesView(part).substr(0, length), at);
    at += length;
  }
  return descriptor;
}

void Twins::written(std::uint64_t number, BytesView octets, std::uint64_t offset) {
  const auto found = twins_.find(number);
  if (found == twins_.end()) return;
  CHECK(pwrite(found->second.descriptor, octets.data(), octets.size(),
               static_cast<off_t>(offset)) == static_cast<ssize_t>(octets.size()));
}

void Twins::truncated(std::uint64_t number, std::uint64_t size) {
  const auto found = twins_.find(number);
  if (found == twins_.end()) return;
  CHECK(ftruncate(found->second.descriptor, static_cast<off_t>(size)) == 0);
}

Outcome Twins::write_back(std::uint64_t number) {
  const auto found = twins_.find(number);
  if (found == twins_.end() || !found->second.is_written) return 0;
  const Twin twin = found->second;
  const Outcome size = twin.file->size();
  std::string now(kPart, '\0'), before(kPart, '\0');
  for (std::uint64_t at = 0; at < static_cast<std::uint64_t>(std::max<Outcome>(size, 0));
       at += kPart) {
    const ssize_t length = pread(twin.descriptor, now.data(), kPart, static_cast<off_t>(at));
    CHECK(length >= 0);
    const Outcome got = twin.file->read_through(before, at);
    if (got < 0) return got;
    const auto end = std::min(static_cast<std::size_t>(length), static_cast<std::size_t>(got));
    for (std::size_t page = 0; page < end; page += kPageBytes) {
      const std::size_t bytes = std::min(kPageBytes, end - page);
      const BytesView changed = BytesView(now).substr(page, bytes);
      if (changed == BytesView(before).substr(page, bytes)) continue;
      if (const Outcome done = twin.file->write_through(changed, at + page); done < 0) return done;
    }
  }
  return size < 0 ? size : 0;
}

std::vector<std::uint64_t> Twins::written_files() const {
  std::vector<std::uint64_t> numbers;
  for (const auto& [number, twin] : twins_) {
    if (twin.is_written) numbers.push_back(number);
  }
  return numbers;
}

Outcome Twins::write_back_all() {
  for (const std::uint64_t number : written_files()) {
    if (const Outcome done = write_back(number); done < 0) return done;
  }
  return 0;
}

Outcome Twins::sync_all() {
  for (const std::uint64_t number : written_files()) {
    const auto file = twins_.at(number).file;
    if (const Outcome done = file->sync(); done < 0) return done;
  }
  return 0;
}

}  // namespace keelson::packaged
