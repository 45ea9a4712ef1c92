// Spool: a temporary file for bytes that wait for a slow client (client_buffer.h).
//
// All clients share one file, so that they cannot use up the node's file descriptors. The file has
// no name, and is closed with its last block. That frees its space, and so does a crash.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>

#include "core/runtime/disk.h"
#include "core/runtime/fair_lock.h"

namespace keelson::api {

class Spool {
 public:
  static constexpr std::size_t kBlockBytes = 32 << 10;

  // The file does not grow while less than `free_bytes_min` are free. The references outlive it.
  Spool(Scheduler& scheduler, Disk& disk, std::uint64_t free_bytes_min)
      : disk_(disk), free_bytes_min_(free_bytes_min), opening_(scheduler) {}

  // Owns a place in the file. The spool outlives it.
  class Block {
   public:
    explicit Block(Spool& spool);
    ~Block();
    Block(const Block&) = delete;
    Block& operator=(const Block&) = delete;

    // Suspends. REQUIRES: at most kBlockBytes. Errors: no_space, io_error.
    Result<void> write(BytesView bytes);
    // Suspends. Errors: io_error, corrupt.
    Result<Bytes> read() const;

   private:
    Spool& spool_;
    std::uint64_t number_;
    std::size_t size_ = 0;
    std::uint64_t checksum_ = 0;
  };

 private:
  Result<void> open();

  Disk& disk_;
  const std::uint64_t free_bytes_min_;
  FairLock opening_;
  std::unique_ptr<File> file_;
  std::uint64_t blocks_ = 0;  // Counts the free ones, too.
  std::set<std::uint64_t> free_blocks_;
};

}  // namespace keelson::api
