// KernelDisk: a SimDisk as the simulated kernel (sim/kernel) uses it. The kernel holds files and
// directories themselves, and paths only tell faults and traces what is meant.
//
// Waiting is apart from acting. A system call waits once and then acts without suspending, so it is
// atomic however slow the disk is.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "sim/disk/sim_disk.h"

namespace keelson::sim {

class KernelDisk {
 public:
  // `hand_over` is called just before the machine stops or loses power: what only the kernel's page
  // cache has must then be written to the files. On ext4 it is also called as mapped pages age.
  KernelDisk(SimDisk& disk, std::function<void()> hand_over);
  ~KernelDisk();
  KernelDisk(const KernelDisk&) = delete;
  KernelDisk& operator=(const KernelDisk&) = delete;

  Entry root() const;
  // Returns an empty file that has no name yet.
  std::shared_ptr<FileImage> make_file();

  // These two suspend. Errors: io_error.
  Result<void> wait_for(DiskOperation operation, const std::string& path);
  Result<void> sync(const Entry& image, const std::string& path, SyncScope scope = {});

  // Fails if a sector of the range cannot be read.
  Result<void> check_readable(FileImage& file, const std::string& path, ByteRange range);
  void write(const std::shared_ptr<FileImage>& file, const std::string& path, BytesView bytes,
             std::uint64_t offset);
  void truncate(FileImage& file, const std::string& path, std::uint64_t size);
  // Works like write(), but faults and traces do not see it.
  void write_unseen(const std::shared_ptr<FileImage>& file, BytesView bytes, std::uint64_t offset);
  // Works like truncate(), and also tells the journal of ext4.
  void resize(const std::shared_ptr<FileImage>& file, const std::string& path, std::uint64_t size);
  // Changes names in one or more directories, as one operation.
  using NameChange = std::pair<std::shared_ptr<DirectoryImage>, DirectoryImage::Change>;
  void change_names(std::vector<NameChange> changes);

  // --- these matter only on ext4; sim/disk/ext4.h says how ---

  void after_creation(const std::shared_ptr<FileImage>& file);
  void after_inode_change(const std::shared_ptr<FileImage>& file);
  void expect_mapped_writes();
  void write_back(const std::shared_ptr<FileImage>& file, ByteRange range);
  void allocate_delayed_blocks(const std::shared_ptr<FileImage>& file);
  // A hole is punched in the journal, as one operation. This makes it durable at once.
  void after_punch(const std::shared_ptr<FileImage>& file);

  // The number of syncs of files that have failed on this disk.
  std::uint64_t failed_syncs() const { return disk_.failed_file_syncs_; }
  std::uint64_t used_bytes() const { return disk_.used_bytes(); }
  std::uint64_t free_bytes() const { return disk_.free_bytes(); }
  // Counts that a full disk had an effect.
  void note_no_space(const std::string& path) { (void)disk_.no_space(path); }

 private:
  SimDisk& disk_;
};

}  // namespace keelson::sim
