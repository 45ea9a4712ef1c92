// FileData: the bytes of a regular file, and its page cache.
//
// The bytes are in the root folder until the file is first written, and then on the machine's disk
// or in memory. A file that a program maps also gets a real file in memory, the cache, which the
// simulator and the programs share. write() changes both at once. What programs write through
// memory is found by comparing, when the file is synced or closed for the last time and when the
// machine ends. Nothing here suspends.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "sim/disk/file_bytes.h"
#include "sim/kernel/files/range_set.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

class Inode;

// The largest file of ext4: a page less than 16 TiB.
constexpr std::uint64_t kMaxFileBytes = (std::uint64_t{16} << 40) - 4096;
constexpr sim::ByteRange kWholeFile = {0, UINT64_MAX};

class FileData {
 public:
  // `original_size` is that of the file in the root folder, if the inode has an origin.
  explicit FileData(Inode& inode, std::uint64_t original_size = 0);
  ~FileData();
  FileData(const FileData&) = delete;
  FileData& operator=(const FileData&) = delete;

  // Each description calls these once. The other methods need an open file, except the questions.
  Outcome open();
  void close();

  std::uint64_t size() const;
  // The pages that are no holes.
  const RangeSet& allocated() const;
  bool is_original() const;

  // REQUIRES: the file has these bytes.
  Outcome read(std::span<char> into, std::uint64_t offset) const;

  // Copies the bytes from the root folder, durably. REQUIRES: the volume has taken the file over.
  Outcome copy_up();
  // Gives a new file its content, durably and unseen by faults and traces. It need not be open.
  // A file in memory gets zeros after it, up to `size`.
  void fill_durably(BytesView content, std::uint64_t size = 0);
  // These three are for a file that is not original. `path` names it for the disk's faults.
  void write(BytesView bytes, std::uint64_t offset, const std::string& path);
  void resize(std::uint64_t size, const std::string& path);
  void punch_hole(sim::ByteRange range, const std::string& path);
  // Gives these pages space for data that they have; reserve() does so for data to come.
  void allocate(sim::ByteRange range);
  void reserve(sim::ByteRange range);
  // A program has cut the file to nothing, so ext4 writes its new data back at the next close.
  void expect_replacement() { is_being_replaced_ = true; }

  // Returns a real descriptor from which the file can be mapped.
  Outcome descriptor_for_mapping();
  // Programs may write through memory as long as a copy of the result lives.
  std::shared_ptr<void> allow_mapped_writes();
  bool is_mapped_for_writing() const { return !mapped_writes_.expired(); }
  // Stores what was written through memory. Without a path, faults and traces do not see the write.
  void write_back(sim::ByteRange range, const std::string* path = nullptr);

 private:
  const sim::FileBytes& stored() const;
  void write_back_part(sim::ByteRange part, const std::string* path);
  void deallocate(sim::ByteRange range);
  void count_space();
  void close_descriptor();

  Inode& inode_;
  const std::uint64_t original_size_;
  // The content of a file in memory. For a file on the disk that may be dirty it is the cache as of
  // the last write-back: the disk's own bytes will not do for comparing, since they may rot.
  sim::FileBytes bytes_;
  std::uint64_t counted_space_ = 0;  // The file's part of Volume::allocated_bytes.
  bool is_being_replaced_ = false;
  int descriptions_ = 0;
  int descriptor_ = -1;  // The original, or else the cache.
  bool may_be_dirty_ = false;
  std::weak_ptr<void> mapped_writes_;
};

}  // namespace keelson::packaged
