// Tested by tests/sim/kernel/files_test.cc.
#include "sim/disk/kernel_disk.h"

#include <fmt/format.h>

#include <utility>

#include "sim/disk/attached_disk.h"
#include "sim/disk/ext4.h"
#include "sim/disk/moved_files.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::sim {

KernelDisk::KernelDisk(SimDisk& disk, std::function<void()> hand_over) : disk_(disk) {
  disk_.hand_over_ = std::move(hand_over);
  disk_.is_used_ = true;
}

KernelDisk::~KernelDisk() {
  disk_.hand_over_ = nullptr;
}

Entry KernelDisk::root() const {
  return {.file = nullptr, .directory = *disk_.tree_.directory("")};
}

std::shared_ptr<FileImage> KernelDisk::make_file() {
  return disk_.tree_.make_file();
}

Result<void> KernelDisk::wait_for(DiskOperation operation, const std::string& path) {
  return disk_.take_time(operation, path, Deadline::never());
}

Result<void> KernelDisk::sync(const Entry& image, const std::string& path, SyncScope scope) {
  if (image.file != nullptr) return disk_.sync_file(image.file, path, Deadline::never(), scope);
  if (disk_.file_system_ != FileSystemType::ext4) {
    keep_moved_files_before_sync(disk_.tree_.root(), *image.directory);
  }
  return disk_.sync_directory(image.directory, path, Deadline::never());
}

Result<void> KernelDisk::check_readable(FileImage& file, const std::string& path, ByteRange range) {
  return disk_.meet_harms(file, path, range);
}

void KernelDisk::write(const std::shared_ptr<FileImage>& file, const std::string& path,
                       BytesView bytes, std::uint64_t offset) {
  if (bytes.empty()) return;
  if (disk_.ext4_) disk_.ext4_->before_write(file, path, {offset, offset + bytes.size()});
  AttachedFile(disk_, file, path, 1).write_now(bytes, offset);
}

void KernelDisk::write_unseen(const std::shared_ptr<FileImage>& file, BytesView bytes,
                              std::uint64_t offset) {
  if (disk_.ext4_) disk_.ext4_->before_write(file, "", {offset, offset + bytes.size()});
  file->write(bytes, offset);
}

void KernelDisk::resize(const std::shared_ptr<FileImage>& file, const std::string& path,
                        std::uint64_t size) {
  if (disk_.ext4_) disk_.ext4_->before_resize(file, path, size);
  truncate(*file, path, size);
}

void KernelDisk::truncate(FileImage& file, const std::string& path, std::uint64_t size) {
  file.truncate(size);
  disk_.world_.trace().record(disk_.machine_.index(), Kind::disk_write, hash64(path, size),
                              [&] { return fmt::format("{} has {} bytes", path, size); });
  if (disk_.tap_ != nullptr) disk_.tap_->on_truncate(disk_.machine_, path, size);
}

void KernelDisk::change_names(std::vector<NameChange> changes) {
  std::vector<std::shared_ptr<DirectoryImage>> directories;
  for (auto& [directory, change] : changes) {
    directory->apply(std::move(change));
    directories.push_back(directory);
  }
  if (disk_.ext4_) disk_.ext4_->after_names(directories);
}

void KernelDisk::after_creation(const std::shared_ptr<FileImage>& file) {
  if (disk_.ext4_) disk_.ext4_->after_creation(file);
}

void KernelDisk::after_inode_change(const std::shared_ptr<FileImage>& file) {
  if (disk_.ext4_) disk_.ext4_->after_inode_change(file);
}

void KernelDisk::expect_mapped_writes() {
  if (disk_.ext4_) disk_.ext4_->expect_mapped_writes();
}

void KernelDisk::write_back(const std::shared_ptr<FileImage>& file, ByteRange range) {
  if (disk_.ext4_) disk_.ext4_->write_back(file, range);
}

void KernelDisk::allocate_delayed_blocks(const std::shared_ptr<FileImage>& file) {
  if (disk_.ext4_) disk_.ext4_->allocate_delayed_blocks(file);
}

void KernelDisk::after_punch(const std::shared_ptr<FileImage>& file) {
  if (!disk_.ext4_) return;
  disk_.ext4_->write_back(file);
  disk_.ext4_->commit(disk_.ext4_->begin_commit());
}

}  // namespace keelson::sim
