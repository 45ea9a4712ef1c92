// What a node sees of its simulated disk: the Disk of one incarnation and its files. They may
// outlive the incarnation, as harmless shells.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/runtime/disk.h"
#include "sim/disk/disk_image.h"

namespace keelson::sim {

class SimDisk;

class AttachedFile : public File {
 public:
  // `path` is what it was opened as; taps are told that, also after a rename.
  // See AttachedDisk::set_write_unit() for `write_unit`.
  AttachedFile(SimDisk& disk, std::shared_ptr<FileImage> image, std::string path,
               std::uint64_t write_unit)
      : disk_(disk), image_(std::move(image)), path_(std::move(path)), write_unit_(write_unit) {}

  Result<std::size_t> pread(std::span<char> into, std::uint64_t offset,
                            Deadline deadline) override;
  Result<void> pwrite(BytesView bytes, std::uint64_t offset, Deadline deadline) override;
  Result<void> sync(Deadline deadline) override;
  Result<void> truncate(std::uint64_t size, Deadline deadline) override;
  Result<std::uint64_t> size() override { return std::uint64_t{image_->visible().size()}; }
  Result<void> discard(std::uint64_t offset, std::uint64_t length, Deadline deadline) override;

  // The last step of pwrite(), which takes no time and does not fail.
  void write_now(BytesView bytes, std::uint64_t offset);

 private:
  // How many of `size` bytes from `offset` on a write leaves that fails behind them.
  std::uint64_t whole_units(std::uint64_t offset, std::uint64_t size) const;

  SimDisk& disk_;
  const std::shared_ptr<FileImage> image_;
  const std::string path_;
  const std::uint64_t write_unit_;
};

class AttachedDisk : public Disk {
 public:
  explicit AttachedDisk(SimDisk& disk) : disk_(disk) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override;
  Result<void> rename(const std::string& from, const std::string& to, Deadline deadline) override;
  Result<void> remove(const std::string& path, Deadline deadline) override;
  Result<void> create_directory(const std::string& path, Deadline deadline) override;
  Result<std::vector<std::string>> list(const std::string& path, Deadline deadline) override;
  Result<void> sync_directory(const std::string& path, Deadline deadline) override;
  Result<std::uint64_t> free_bytes() override;

  // From now on, what a failed write of a newly opened file leaves of its bytes ends at a multiple
  // of `unit`: Linux copies page by page. Otherwise it may end anywhere.
  void set_write_unit(std::uint64_t unit) { write_unit_ = unit; }

 private:
  SimDisk& disk_;
  std::uint64_t write_unit_ = 1;
};

}  // namespace keelson::sim
