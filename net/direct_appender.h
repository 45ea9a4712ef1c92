// DirectAppender: turns appends to a file into durable writes of whole blocks, past the page cache.
//
// A buffered append allocates pages, copies into them, and wakes a thread of the kernel for its
// sync. A write with O_DIRECT and O_DSYNC needs none of that. In return, the first read of what it
// wrote comes from the disk.
#pragma once

#include <memory>
#include <string>

#include "core/base/bytes.h"
#include "net/disk_syncs.h"

namespace keelson {

class DirectAppender {
 public:
  // Opens `file` again by its path. Returns null if the file system has no direct writes, or if the
  // path names another file by now.
  static std::unique_ptr<DirectAppender> open(const Descriptor& root, const std::string& path,
                                              const Descriptor& file);

  explicit DirectAppender(std::shared_ptr<Descriptor> direct) : direct_(std::move(direct)) {}

  // Returns the write for File::append_durably(), or null if the start of its first block cannot be
  // read.
  std::shared_ptr<SyncOperation> prepare(Scheduler& scheduler, BytesView bytes,
                                         std::uint64_t offset);
  // Another call changes the file from this offset on.
  void note_change(std::uint64_t offset) {
    if (offset < end_) end_ = 0;
  }

 private:
  void reserve(std::size_t size);

  const std::shared_ptr<Descriptor> direct_;
  std::shared_ptr<char> buffer_;  // A write that is under way shares it.
  std::size_t capacity_ = 0;
  std::uint64_t end_ = 0;  // The last append ended here,
  Bytes tail_;             // and these bytes of its last block are written again with the next.
};

}  // namespace keelson
