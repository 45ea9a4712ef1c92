// RequestMemory: bounds the memory that the requests of all listeners of a node hold together.
//
// Bodies that arrive have one pool, and data that is read for responses has another. So slow
// downloads stop no upload, and a request that holds its body can always read. Small requests use
// neither and never wait: the limit of connections bounds them.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <optional>
#include <string_view>

#include "core/http/http.h"
#include "core/http/metrics.h"
#include "core/runtime/fair_lock.h"
#include "core/runtime/memory_pool.h"
#include "core/runtime/pacer.h"

namespace keelson::api {

// The message of the 503 for a request that got no memory in time.
inline constexpr std::string_view kShortOfMemory =
    "the node is busy with other large requests; reduce your request rate";

class RequestMemory {
 public:
  static constexpr std::size_t kSmallBytes = 32 << 10;
  // Each pool has `bytes_max`. The references outlive this object.
  RequestMemory(Scheduler& scheduler, Metrics& metrics, std::size_t bytes_max);

  // What the current request of one connection holds. It lives on that connection's fiber.
  // The functions that are named admit_... suspend, and return false if they waited in vain.
  class Account {
   public:
    explicit Account(RequestMemory& memory);
    ~Account();
    Account(const Account&) = delete;
    Account& operator=(const Account&) = delete;

    // A body asks only when more than kSmallBytes of it have come, so a silent client holds
    // nothing. `size` is nothing if the head does not tell it.
    bool admit_streamed_body(const HttpRequest& head, std::optional<std::uint64_t> size);
    bool admit_whole_body(std::optional<std::uint64_t> size, std::uint64_t bytes_received);
    // Comes before the handler parses a whole body. Each turn of the loop admits only a few MiB.
    bool admit_to_handler(const HttpRequest& request) {
      return request.body.empty() || admit_to_parser(request);
    }

    // The handler is done, and only its response is left.
    bool admit_response(const HttpResponse& response) {
      body_.shrink_to(0);
      read_.shrink_to(2 * response.body.size());  // The server has a copy.
      return response.source == nullptr || admit_source(*response.source);
    }
    // Each piece of a response queues again, so that long downloads take turns.
    bool admit_next_piece(std::uint64_t bytes_left);

    void end_request() {
      body_.shrink_to(0);
      read_.shrink_to(0);
      bytes_read_ = 0;
      is_streaming_ = false;
    }

   private:
    friend class RequestMemory;

    bool admit_to_parser(const HttpRequest& request);
    bool admit_source(const BodySource& source);
    bool admit_piece(std::uint64_t bytes_left, Duration patience);

    RequestMemory& memory_;
    const Fiber* const fiber_ = Fiber::current();
    MemoryPool::Share body_{memory_.bodies_};
    MemoryPool::Share read_{memory_.reads_};
    std::size_t bytes_read_ = 0;
    bool is_streaming_ = false;  // Then reads are not counted: each piece was admitted before.
  };

  // Counts bytes that the request of the running fiber has read, if that fiber serves one. After
  // false, the caller must drop them and call admit_read(). Errors of that: unavailable.
  bool try_add_read(std::size_t bytes);
  Result<void> admit_read(Deadline deadline);

 private:
  bool admit(MemoryPool::Share& share, std::size_t bytes, Deadline deadline);
  Deadline in(Duration span) const { return Deadline::in(clock_, span); }

  const Clock& clock_;
  MemoryPool bodies_;
  MemoryPool reads_;
  FairLock parsers_;
  Pacer pacer_;
  Counter& waits_;
  Counter& refusals_;
  boost::unordered_flat_map<const Fiber*, Account*> accounts_;  // Its order is never used.
};

}  // namespace keelson::api
