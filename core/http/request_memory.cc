// Tested by tests/core/http/request_memory_test.cc and the scenario crowds.
#include "core/http/request_memory.h"

#include <algorithm>

#include "core/http/client_buffer.h"

namespace keelson::api {

namespace {

// Clients of AWS wait 30 seconds or more before they give a connection up.
constexpr Duration kAdmissionPatience = std::chrono::seconds(20);
// A response that has begun can only be cut off. So it waits longer.
constexpr Duration kPiecePatience = std::chrono::seconds(120);
// Objects are written and read in chunks of this size.
constexpr std::uint64_t kStreamedChunkBytes = 1 << 20;
constexpr std::size_t kServices = 3;
// Data that is not streamed exists as text, as a parsed tree, as records and as rows.
constexpr std::size_t kCopiesOfData = 4;
constexpr std::size_t kCompressionRatioMax = 1000;
constexpr std::size_t kParsedKibPerSlice = 1024;

}  // namespace

RequestMemory::RequestMemory(Scheduler& scheduler, Metrics& metrics, std::size_t bytes_max)
    : scheduler_(scheduler),
      clock_(scheduler.clock()),
      bytes_max_(bytes_max),
      waiting_(scheduler, bytes_max),
      parsers_(scheduler),
      pacer_(scheduler, kParsedKibPerSlice),
      waits_(metrics.counter("keelson_http_memory_waits_total",
                             "Times that a request waited for memory.")),
      refusals_(metrics.counter("keelson_http_memory_refusals_total",
                                "Requests that failed because they got no memory in time.")),
      spooled_(metrics.counter("keelson_http_spooled_bytes_total",
                               "Bytes that waited for a client on the disk.")) {}

RequestMemory::~RequestMemory() = default;

void RequestMemory::set_spool(std::unique_ptr<Spool> spool) {
  spool_ = std::move(spool);
}

RequestMemory::Pools& RequestMemory::pools_of(const HttpHandler* handler) {
  for (Pools& pools : services_) {
    if (pools.handler == handler) return pools;
  }
  const std::size_t bytes = bytes_max_ / kServices;
  return services_.emplace_back(Pools{handler, {scheduler_, bytes}, {scheduler_, bytes}});
}

bool RequestMemory::admit(MemoryPool::Share& share, std::size_t bytes) {
  return admit(share, bytes, in(kAdmissionPatience));
}

bool RequestMemory::admit(MemoryPool::Share& share, std::size_t bytes, Deadline deadline) {
  if (share.try_grow_to(bytes)) return true;
  waits_.add();
  if (share.grow_to(bytes, deadline)) return true;
  refusals_.add();
  return false;
}

RequestMemory::Account::Account(RequestMemory& memory) : memory_(memory) {
  const bool is_new = memory_.accounts_.emplace(fiber_, this).second;
  CHECK(is_new);
  use_pools(memory_.pools_of(nullptr));
}

RequestMemory::Account::~Account() {
  memory_.accounts_.erase(fiber_);
}

void RequestMemory::Account::use_pools(Pools& pools) {
  pools_ = &pools;
  body_.emplace(pools.bodies);
  read_.emplace(pools.reads);
}

// --- bodies ---

bool RequestMemory::Account::admit_streamed_body(const HttpRequest& /*head*/,
                                                 std::optional<std::uint64_t> size) {
  return memory_.admit(*body_, std::min(size.value_or(UINT64_MAX), kStreamedChunkBytes));
}

bool RequestMemory::admit_body(std::size_t bytes) {
  return bytes <= kSmallBytes || admit_last_chunk(kCopiesOfData * bytes);
}

bool RequestMemory::admit_last_chunk(std::size_t bytes) {
  if (bytes <= kSmallBytes) return true;
  const auto found = accounts_.find(Fiber::current());
  return found == accounts_.end() || admit(*found->second->body_, bytes);
}

bool RequestMemory::admit_chunk(std::size_t bytes, std::optional<MemoryPool::Share>& share) {
  if (bytes <= kSmallBytes) return true;
  const auto found = accounts_.find(Fiber::current());
  Pools& pools = found == accounts_.end() ? pools_of(nullptr) : *found->second->pools_;
  return admit(share.emplace(pools.bodies), bytes);
}

bool RequestMemory::Account::admit_to_parser(const HttpRequest& request) {
  std::size_t bytes = request.body.size();
  if (request.headers.find("Content-Encoding") != nullptr) bytes *= kCompressionRatioMax;
  if (bytes <= kSmallBytes) return true;
  if (!memory_.admit_body(bytes)) return false;
  const FairLock::Hold queued(memory_.parsers_);
  memory_.pacer_.yield_if_due();
  memory_.pacer_.add_bytes(bytes);
  return true;
}

// --- responses ---

bool RequestMemory::try_add_read(std::size_t bytes) {
  const auto found = accounts_.find(Fiber::current());
  if (found == accounts_.end() || found->second->is_streaming_) return true;
  Account& account = *found->second;
  account.bytes_read_ += bytes;
  return account.bytes_read_ <= kSmallBytes ||
         account.read_->try_grow_to(kCopiesOfData * account.bytes_read_);
}

Result<void> RequestMemory::admit_read(Deadline deadline) {
  Account& account = *accounts_.at(Fiber::current());
  if (admit(*account.read_, kCopiesOfData * account.bytes_read_, deadline)) return {};
  return Error{ErrorCode::unavailable, std::string(kShortOfMemory)};
}

// A source without a size is a backup or a stream of events. Those have limits of their own.
bool RequestMemory::Account::admit_source(const BodySource& source) {
  is_streaming_ = true;
  return admit_piece(source.size().value_or(0), kAdmissionPatience);
}

bool RequestMemory::Account::admit_next_piece(std::uint64_t bytes_left) {
  return admit_piece(bytes_left, kPiecePatience);
}

bool RequestMemory::Account::admit_piece(std::uint64_t bytes_left, Duration patience) {
  end_read();
  return bytes_left <= kSmallBytes ||
         memory_.admit(*read_, std::min(bytes_left, kStreamedChunkBytes), memory_.in(patience));
}

}  // namespace keelson::api
