// Ext4File: what ext4 knows of a file that has pending changes, besides their bytes.
//
// A page that has a block on the disk is overwritten in place, at any time and without the journal.
// Any other page is "delayed": it gets its block when it is written back, and the block and the new
// size are durable only with the journal. ext4_file.cc draws what a power loss leaves.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "sim/disk/disk_image.h"
#include "sim/disk/range_set.h"
#include "sim/true_time.h"

namespace keelson::sim {

class Ext4File {
 public:
  Ext4File(const std::shared_ptr<FileImage>& image, std::uint64_t its_inode)
      : inode(its_inode), image_(image) {}

  // Returns null if the file is gone for good.
  std::shared_ptr<FileImage> image() const { return image_.lock(); }

  // --- the page cache. REQUIRES: image() ---

  void before_write(ByteRange range);
  void before_resize(std::uint64_t size);
  // An append into the file's last block raises the size in the journal at once, and no commit
  // waits for its data (ext4_da_write_end()). Returns that size, if a write of `range` does so.
  std::optional<std::uint64_t> size_ahead_of_data(ByteRange range) const;
  bool has_delayed_blocks(ByteRange range) const;
  // These three cover the changes before `until`.
  void written_back(std::uint64_t until);
  void synced(std::uint64_t until, ByteRange range);
  void sync_failed(std::uint64_t until);
  // True if a failed sync has left pages that count as clean, although the disk lacks them.
  bool has_unsaved_pages() const { return unsaved_.total() > 0 && !image_.expired(); }

  // --- the journal ---

  void commit_size(std::uint64_t size_ahead_of_data);
  void commit_resize() { least_size_ = 0; }
  void commit_write_back(std::optional<std::uint64_t> from, std::uint64_t until, ByteRange range);

  // The journal has kept what it knew of the changes before `journaled_until`.
  void lose_power(std::uint64_t journaled_until, const LossShares& shares, ChoiceStream& choices,
                  Losses& losses);

  const std::uint64_t inode;
  std::string path;                       // The latest one, for the rules of faults.
  std::optional<TrueTime> write_back_at;  // Set while the file is dirty.
  // Each kind of sync needs the journal's records before this number.
  std::uint64_t commit_for_fsync = 0;
  std::uint64_t commit_for_fdatasync = 0;

 private:
  bool has_block(std::uint64_t page) const;
  void dirty_again(ByteRange range);
  void forget_first_writes(std::uint64_t until, ByteRange range);

  const std::weak_ptr<FileImage> image_;
  // For each page whose block is not durable yet, the change that first wrote to it.
  std::map<std::uint64_t, std::uint64_t> first_writes_;
  std::uint64_t written_back_until_ = 0;
  std::uint64_t least_size_ = 0;  // The journal has committed this size.
  RangeSet unsaved_;              // Whole pages.
};

}  // namespace keelson::sim
