// Tested by tests/conformance/disk_properties.cc.
#include "net/direct_appender.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

#include "core/base/check.h"

namespace keelson {

namespace {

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

}  // namespace keelson
