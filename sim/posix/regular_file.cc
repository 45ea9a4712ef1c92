// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/regular_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "core/base/check.h"
#include "sim/posix/kernel.h"

namespace keelson::posix {

namespace {

constexpr std::uint64_t kSectorBytes = 512;

class FileInMemory : public File {
 public:
  explicit FileInMemory(Bytes content) : content_(std::move(content)) {}

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset, Deadline) override {
    if (offset >= content_.size()) return std::size_t{0};
    return content_.copy(into.data(), into.size(), offset);
  }
  Result<void> pwrite(BytesView bytes, std::uint64_t offset, Deadline) override {
    if (content_.size() < offset + bytes.size()) content_.resize(offset + bytes.size(), '\0');
    std::memcpy(content_.data() + offset, bytes.data(), bytes.size());
    return {};
  }
  Result<void> sync(Deadline) override { return {}; }
  Result<void> truncate(std::uint64_t size, Deadline) override {
    content_.resize(size, '\0');
    return {};
  }
  Result<std::uint64_t> size() override { return std::uint64_t{content_.size()}; }
  Result<void> discard(std::uint64_t, std::uint64_t, Deadline) override { return {}; }

 private:
  Bytes content_;
};

}  // namespace

std::shared_ptr<RegularFile> make_file_in_memory(Kernel& kernel, Bytes content,
                                                 std::uint64_t number) {
  return std::make_shared<RegularFile>(kernel, std::make_unique<FileInMemory>(std::move(content)),
                                       number);
}

bool RegularFile::is_refused(const void* memory, std::size_t size, std::uint64_t offset) const {
  if ((flags & O_DIRECT) == 0) return false;
  return (reinterpret_cast<std::uintptr_t>(memory) | size | offset) % kSectorBytes != 0;
}

Outcome RegularFile::read_at(std::span<char> into, std::uint64_t offset) {
  if ((flags & O_ACCMODE) == O_WRONLY) return -EBADF;
  if (is_refused(into.data(), into.size(), offset)) return -EINVAL;
  if (const Outcome done = kernel_.mapped_files().write_back(number_); done < 0) return done;
  return read_through(into, offset);
}

Outcome RegularFile::read_through(std::span<char> into, std::uint64_t offset) {
  const auto size = file_->pread(into, offset, Deadline::never());
  if (!size) return outcome_of(size.error());
  CHECK(*size <= into.size());
  return static_cast<Outcome>(*size);
}

Outcome RegularFile::write_at(BytesView octets, std::uint64_t offset) {
  if ((flags & O_ACCMODE) == O_RDONLY) return -EBADF;
  if ((flags & O_APPEND) != 0) {
    const Outcome end = size();
    if (end < 0) return end;
    offset = static_cast<std::uint64_t>(end);
  }
  if (is_refused(octets.data(), octets.size(), offset)) return -EINVAL;
  if (const Outcome written = write_through(octets, offset); written < 0) return written;
  kernel_.mapped_files().written(number_, octets, offset);
  if ((flags & (O_DSYNC | O_SYNC)) != 0) {
    if (const Outcome synced = sync(); synced < 0) return synced;
  }
  return static_cast<Outcome>(octets.size());
}

Outcome RegularFile::write_through(BytesView octets, std::uint64_t offset) {
  return outcome_of(file_->pwrite(octets, offset, Deadline::never()));
}

Outcome RegularFile::read(std::span<char> into) {
  const Outcome size = read_at(into, position_);
  if (size > 0) position_ += static_cast<std::uint64_t>(size);
  return size;
}

Outcome RegularFile::write(BytesView octets) {
  const bool appends = (flags & O_APPEND) != 0;
  const Outcome written = write_at(octets, position_);
  if (written < 0) return written;
  CHECK(written == static_cast<Outcome>(octets.size()));
  if (appends) return seek(0, SEEK_END) < 0 ? -EIO : written;
  position_ += static_cast<std::uint64_t>(written);
  return written;
}

std::uint32_t RegularFile::ready() const {
  return kReadable | kWritable;
}

void RegularFile::fill(struct stat& about) const {
  const auto size = file_->size();
  about.st_mode = S_IFREG | 0644;
  about.st_ino = number_;
  about.st_size = size ? static_cast<off_t>(*size) : 0;
  about.st_blocks = (about.st_size + 511) / 512;
}

Outcome RegularFile::truncate(std::uint64_t size) {
  if (const Outcome done = kernel_.mapped_files().write_back(number_); done < 0) return done;
  const Outcome cut = outcome_of(file_->truncate(size, Deadline::never()));
  if (cut == 0) kernel_.mapped_files().truncated(number_, size);
  return cut;
}

Outcome RegularFile::size() {
  const auto size = file_->size();
  return size ? static_cast<Outcome>(*size) : outcome_of(size.error());
}

Outcome RegularFile::reserve(std::uint64_t size) {
  const auto present = file_->size();
  if (!present) return outcome_of(present.error());
  return *present >= size ? 0 : truncate(size);
}

Outcome RegularFile::sync() {
  if (const Outcome done = kernel_.mapped_files().write_back(number_); done < 0) return done;
  return outcome_of(file_->sync(Deadline::never()));
}

Outcome RegularFile::seek(std::int64_t offset, int whence) {
  std::int64_t from = 0;
  if (whence == SEEK_CUR) from = static_cast<std::int64_t>(position_);
  if (whence == SEEK_END) {
    const auto size = file_->size();
    if (!size) return outcome_of(size.error());
    from = static_cast<std::int64_t>(*size);
  }
  if (whence != SEEK_SET && whence != SEEK_CUR && whence != SEEK_END) return -EINVAL;
  if (from + offset < 0) return -EINVAL;
  CHECK(from >= 0);
  position_ = static_cast<std::uint64_t>(from + offset);
  return from + offset;
}

}  // namespace keelson::posix
