// Tested by tests/core/http/request_memory_test.cc and the scenario crowds.
#include "core/http/request_memory.h"

#include <algorithm>

namespace keelson::api {

namespace {

// Clients of AWS wait 30 seconds or more before they give a connection up.
constexpr Duration kAdmissionPatience = std::chrono::seconds(20);
// A response that has begun can only be cut off. So it outwaits clients that have stopped reading.
constexpr Duration kPiecePatience = std::chrono::seconds(120);
// Objects are written and read in chunks of this size.
constexpr std::uint64_t kStreamedChunkBytes = 1 << 20;
// A streamed POST may be a document, which its handler keeps whole.
constexpr std::uint64_t kDocumentBytesMax = 8 << 20;
// Data that is not streamed exists as text, as a parsed tree, as records and as rows.
constexpr std::size_t kCopiesOfData = 4;
constexpr std::size_t kCompressionRatioMax = 1000;
constexpr std::size_t kParsedKibPerSlice = 1024;

}  // namespace

RequestMemory::RequestMemory(Scheduler& scheduler, Metrics& metrics, std::size_t bytes_max)
    : clock_(scheduler.clock()),
      bodies_(scheduler, bytes_max),
      reads_(scheduler, bytes_max),
      parsers_(scheduler),
      pacer_(scheduler, kParsedKibPerSlice),
      waits_(metrics.counter("keelson_http_memory_waits_total",
                             "Times that a request waited for memory.")),
      refusals_(metrics.counter("keelson_http_memory_refusals_total",
                                "Requests that failed because they got no memory in time.")) {}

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
}

RequestMemory::Account::~Account() {
  memory_.accounts_.erase(fiber_);
}

// --- bodies ---

bool RequestMemory::Account::admit_streamed_body(const HttpRequest& head,
                                                 std::optional<std::uint64_t> size) {
  const bool may_be_document =
      head.is("POST") && !head.headers.get("Content-Type").starts_with("multipart/");
  if (may_be_document) return admit_whole_body(size.value_or(kDocumentBytesMax), kDocumentBytesMax);
  return memory_.admit(body_, std::min(size.value_or(UINT64_MAX), kStreamedChunkBytes),
                       memory_.in(kAdmissionPatience));
}

// The share runs ahead of what has come, but not so far that two stalled clients fill the pool.
bool RequestMemory::Account::admit_whole_body(std::optional<std::uint64_t> size,
                                              std::uint64_t bytes_received) {
  const std::uint64_t expected = std::min(size.value_or(UINT64_MAX), 4 * bytes_received);
  return memory_.admit(body_, kCopiesOfData * expected, memory_.in(kAdmissionPatience));
}

bool RequestMemory::Account::admit_to_parser(const HttpRequest& request) {
  std::size_t bytes = request.body.size();
  if (request.headers.find("Content-Encoding") != nullptr) bytes *= kCompressionRatioMax;
  if (bytes <= kSmallBytes) return true;
  if (!admit_whole_body(bytes, bytes)) return false;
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
         account.read_.try_grow_to(kCopiesOfData * account.bytes_read_);
}

Result<void> RequestMemory::admit_read(Deadline deadline) {
  Account& account = *accounts_.at(Fiber::current());
  if (admit(account.read_, kCopiesOfData * account.bytes_read_, deadline)) return {};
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
  read_.shrink_to(0);
  return bytes_left <= kSmallBytes ||
         memory_.admit(read_, std::min(bytes_left, kStreamedChunkBytes), memory_.in(patience));
}

}  // namespace keelson::api
