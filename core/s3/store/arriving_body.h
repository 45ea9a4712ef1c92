// ArrivingBody: collects a body, or its next chunk, within the node's budget of memory.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "core/http/client_buffer.h"
#include "core/s3/store/call.h"

namespace keelson::api::s3 {

// All functions but size() may suspend. Errors: SlowDown, ServiceUnavailable. The take_ functions
// count the bytes as RequestMemory's admit_ functions do.
class ArrivingBody {
 public:
  explicit ArrivingBody(const Options& options) : memory_(options.memory), arrived_(memory_) {}

  std::size_t size() const { return arrived_.size(); }
  Outcome<void> append(Bytes bytes) {
    if (arrived_.append(std::move(bytes))) return {};
    return short_of_memory();
  }
  Outcome<Bytes> take_body() { return take_if(memory_ == nullptr || memory_->admit_body(size())); }
  Outcome<Bytes> take_chunk(std::optional<MemoryPool::Share>& share) {
    return take_if(memory_ == nullptr || memory_->admit_chunk(size(), share));
  }
  Outcome<Bytes> take_last_chunk() {
    return take_if(memory_ == nullptr || memory_->admit_last_chunk(size()));
  }

 private:
  static Refusal short_of_memory() {
    return {error::slow_down, std::string(kShortOfMemory), {{"Retry-After", "1"}}};
  }
  Outcome<Bytes> take_if(bool is_admitted) {
    if (!is_admitted) return short_of_memory();
    auto bytes = arrived_.take_all();
    if (!bytes) return Refusal{error::service_unavailable, bytes.error().message};
    return *std::move(bytes);
  }

  RequestMemory* const memory_;
  ClientBuffer arrived_;
};

}  // namespace keelson::api::s3
