// Open files that have no stored bytes: directories, devices, and the files of /proc and /sys.
#pragma once

#include <sys/sysmacros.h>

#include "sim/kernel/files/open_file.h"
#include "sim/kernel/files/volume.h"

namespace keelson::packaged {

class OpenDirectory final : public OpenFile {
 public:
  using OpenFile::OpenFile;

  // Works like getdents64(), or like the older getdents().
  Outcome read_entries(Thread& thread, std::uint64_t address, std::size_t size, bool is_old_form);

  Outcome sync() override;
  Outcome read(Thread&, std::span<char>) override { return -EISDIR; }
  Outcome read_at(Thread&, std::span<char>, std::uint64_t) override { return -EISDIR; }
  Outcome seek(std::int64_t offset, int whence) override;

 private:
  // As they were when the position was last 0. The position is an index.
  std::vector<DirectoryEntry> entries_;
};

// The character devices of major number 1, by their minor numbers.
enum class Device : unsigned { null = 3, zero = 5, full = 7, random = 8, urandom = 9 };
constexpr unsigned kMemoryDevices = 1;

class OpenDevice final : public OpenFile {
 public:
  using OpenFile::OpenFile;

  static bool exists(std::uint64_t number);
  Device device() const { return static_cast<Device>(minor(inode().attributes().device)); }

  Outcome read(Thread& thread, std::span<char> into) override;
  Outcome write(Thread& thread, BytesView bytes) override;
  Outcome read_at(Thread& thread, std::span<char> into, std::uint64_t) override;
  Outcome write_at(Thread& thread, BytesView bytes, std::uint64_t) override;
  Outcome seek(std::int64_t, int) override { return 0; }
  Outcome ioctl(Thread& thread, std::uint64_t request, std::uint64_t argument) override;
  bool can_be_polled() const override { return device() == Device::random; }
};

class GeneratedFile final : public OpenFile {
 public:
  using OpenFile::OpenFile;

  Outcome read(Thread& thread, std::span<char> into) override;
  Outcome write(Thread& thread, BytesView bytes) override;
  Outcome read_at(Thread& thread, std::span<char> into, std::uint64_t offset) override;
  Outcome write_at(Thread& thread, BytesView bytes, std::uint64_t) override;
  Outcome seek(std::int64_t offset, int whence) override { return seek_within(0, offset, whence); }

 private:
  std::optional<std::string> text_;  // As it was at the last read from its beginning.
};

}  // namespace keelson::packaged
