// ClientBuffer: a queue of bytes that wait for a client. They are the beginning of a body whose
// rest has not arrived, or the rest of a response.
//
// They stay in memory while the pool for waiting bytes has room, and go to the spool otherwise. So
// no request waits for memory that a slow client holds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <set>

#include "core/http/request_memory.h"
#include "core/runtime/disk.h"
#include "core/runtime/fair_lock.h"

namespace keelson::api {

// Spool: a temporary file for bytes that wait for a slow client (client_buffer.h).
//
// All clients share one file, so that they cannot use up the node's file descriptors. The file has
// no name, and is closed with its last block. That frees its space, and so does a crash.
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

// All functions but size() may suspend.
class ClientBuffer {
 public:
  // `memory` outlives this object. Without it, all bytes stay in memory.
  explicit ClientBuffer(RequestMemory* memory);

  std::size_t size() const { return size_; }
  // Keeps the bytes in any case. Returns false if neither the pool nor the spool has room for them.
  [[nodiscard]] bool try_append(Bytes bytes);
  // Waits for room if there is none, and returns false if that was in vain.
  [[nodiscard]] bool append(Bytes bytes);
  // Takes some bytes off the front. They are valid until the next call. REQUIRES: size() > 0.
  // Errors of both: those of the spool.
  Result<BytesView> take_some();
  Result<Bytes> take_all();

 private:
  bool should_make_way() const;
  bool move_to_spool();
  BytesView front_in_memory(std::size_t bytes_max);

  RequestMemory* const memory_;
  std::optional<MemoryPool::Share> share_;
  Instant filled_at_;               // The buffer has not been empty since then.
  std::list<Spool::Block> blocks_;  // They come before the pieces.
  std::list<Bytes> pieces_;
  std::size_t used_of_front_ = 0;
  std::size_t piece_bytes_ = 0;
  std::size_t size_ = 0;
  Bytes read_block_;
};

}  // namespace keelson::api
