// ClientBuffer: a queue of bytes that wait for a client. They are the beginning of a body whose
// rest has not arrived, or the rest of a response.
//
// They stay in memory while the pool for waiting bytes has room, and go to the spool otherwise. So
// no request waits for memory that a slow client holds.
#pragma once

#include <cstddef>
#include <list>
#include <optional>

#include "core/http/request_memory.h"
#include "core/http/spool.h"

namespace keelson::api {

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
