// RequestMemory: bounds the memory that the requests of all listeners of a node hold together.
//
// The rule: a request holds memory that others may wait for only while the node works on it. What
// waits for a client is in a ClientBuffer, for which no other request waits.
//
// Each service has a pool for bodies that have arrived, and one for data that is read for
// responses. So no service stops another, and a request that holds its body can always read. Small
// requests use no pool and never wait: the limit of connections bounds them.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string_view>

#include "core/http/http.h"
#include "core/http/metrics.h"
#include "core/runtime/fair_lock.h"
#include "core/runtime/memory_pool.h"
#include "core/runtime/pacer.h"

namespace keelson::api {

class Spool;

// The message of the 503 for a request that got no memory in time.
inline constexpr std::string_view kShortOfMemory =
    "the node is busy with other large requests; reduce your request rate";

class RequestMemory {
  struct Pools;

 public:
  static constexpr std::size_t kSmallBytes = 32 << 10;

  // Bytes that wait for clients get `bytes_max`, and each pool of a service a third of that. The
  // references outlive this object.
  RequestMemory(Scheduler& scheduler, Metrics& metrics, std::size_t bytes_max);
  ~RequestMemory();

  // Without a spool, slow clients can use up the memory for waiting bytes.
  void set_spool(std::unique_ptr<Spool> spool);

  // What the current request of one connection holds. It lives on that connection's fiber.
  // The functions that are named admit_... suspend, and return false if they waited in vain.
  class Account {
   public:
    explicit Account(RequestMemory& memory);
    ~Account();
    Account(const Account&) = delete;
    Account& operator=(const Account&) = delete;

    // Each handler counts as one service.
    void begin_request(const HttpHandler& handler) {
      if (pools_->handler != &handler) use_pools(memory_.pools_of(&handler));
    }
    // For servers without a ClientBuffer. It counts only the next chunk of the body.
    bool admit_streamed_body(const HttpRequest& head, std::optional<std::uint64_t> size);
    // Comes before the handler parses a whole body. Each turn of the loop admits only a few MiB.
    bool admit_to_handler(const HttpRequest& request) {
      return request.body.empty() || admit_to_parser(request);
    }
    // The handler is done, and only its response is left.
    bool admit_response(const HttpResponse& response) {
      body_->shrink_to(0);
      read_->shrink_to(2 * response.body.size());  // The server has a copy.
      return response.source == nullptr || admit_source(*response.source);
    }
    // Each piece of a response queues again, so that long downloads take turns.
    bool admit_next_piece(std::uint64_t bytes_left);
    // What was read has gone into a ClientBuffer.
    void end_read() { read_->shrink_to(0); }
    void end_request() {
      body_->shrink_to(0);
      end_read();
      bytes_read_ = 0;
      is_streaming_ = false;
    }

   private:
    friend class RequestMemory;

    void use_pools(Pools& pools);
    bool admit_to_parser(const HttpRequest& request);
    bool admit_source(const BodySource& source);
    bool admit_piece(std::uint64_t bytes_left, Duration patience);

    RequestMemory& memory_;
    const Fiber* const fiber_ = Fiber::current();
    Pools* pools_ = nullptr;
    std::optional<MemoryPool::Share> body_;  // Both always have a value.
    std::optional<MemoryPool::Share> read_;
    std::size_t bytes_read_ = 0;
    bool is_streaming_ = false;  // Then reads are not counted: each piece was admitted before.
  };

  // These act for the request of the running fiber, before it takes bytes from a ClientBuffer.
  // A body or its last chunk counts until the handler returns, another chunk while `share` lives.
  bool admit_body(std::size_t bytes);
  bool admit_last_chunk(std::size_t bytes);
  bool admit_chunk(std::size_t bytes, std::optional<MemoryPool::Share>& share);

  // Counts bytes that the request of the running fiber has read, if that fiber serves one. After
  // false, the caller must drop them and call admit_read(). Errors of that: unavailable.
  bool try_add_read(std::size_t bytes);
  Result<void> admit_read(Deadline deadline);

 private:
  friend class ClientBuffer;

  struct Pools {
    const HttpHandler* handler;
    MemoryPool bodies;
    MemoryPool reads;
  };

  Pools& pools_of(const HttpHandler* handler);
  bool admit(MemoryPool::Share& share, std::size_t bytes);
  bool admit(MemoryPool::Share& share, std::size_t bytes, Deadline deadline);
  Deadline in(Duration span) const { return Deadline::in(clock_, span); }

  Scheduler& scheduler_;
  const Clock& clock_;
  const std::size_t bytes_max_;
  std::list<Pools> services_;
  MemoryPool waiting_;
  std::unique_ptr<Spool> spool_;
  FairLock parsers_;
  Pacer pacer_;
  Counter& waits_;
  Counter& refusals_;
  Counter& spooled_;
  boost::unordered_flat_map<const Fiber*, Account*> accounts_;  // Its order is never used.
};

}  // namespace keelson::api
