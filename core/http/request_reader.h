// The reading side of a server's connection: octets as they come, and of them one request after
// another, the body of which may be taken piece by piece.
#pragma once

#include <memory>
#include <optional>

#include "core/http/http.h"
#include "core/http/http_parser.h"
#include "core/http/request_memory.h"
#include "core/runtime/network.h"
#include "core/runtime/read_buffer.h"

namespace keelson::api {

class RequestReader {
 public:
  // The connection outlives this object, which alone reads from it.
  RequestReader(Connection& connection, const HttpRequestParser::Limits& limits)
      : connection_(connection), parser_(limits) {}

  HttpRequestParser& parser() { return parser_; }
  const HttpRequestParser& parser() const { return parser_; }

  // Whether octets have been read that the parser has not used: part of a line, or what follows a
  // request's end.
  bool has_unread() const { return !buffer_.unread().empty(); }

  // Hands what is unread to the parser. REQUIRES: those of HttpRequestParser::put.
  void parse();

  // Reads at least one octet more, and at most `bytes`; how many. Errors: timed_out,
  // connection_lost (also at the end of the stream).
  Result<std::size_t> fill(std::size_t bytes, Deadline deadline);

  // Reads and forgets until the end of the stream, `bytes`, or the deadline.
  void read_away(std::size_t bytes, Deadline deadline);

  // Gives back room that only large pieces needed.
  void trim_buffer();

 private:
  Connection& connection_;
  HttpRequestParser parser_;
  ReadBuffer buffer_;  // What the parser has not used yet.
};

// How slow a client may be with a body that is streamed. Only the time in which the server waits
// for it counts.
struct BodyPace {
  Duration idle_time;            // Without a single octet.
  Duration window_time;          // In each such span of waiting there must come
  std::size_t window_bytes_min;  // so much, however it drips.
};

// The body of the request whose head `reader` has read, as its handler sees it.
class RequestBody : public BodySource {
 public:
  // The references outlive this object. REQUIRES: stream_body() was called.
  RequestBody(const Clock& clock, Connection& connection, RequestReader& reader,
              const BodyPace& pace, RequestMemory::Account* memory = nullptr);

  std::optional<std::uint64_t> size() const override { return reader_.parser().body_size(); }
  Result<Bytes> next(Deadline deadline) override;

  // True if next() has failed because the body got no memory in time.
  bool lacks_memory() const { return failure_ && failure_->code == ErrorCode::unavailable; }

  // Whether so little is left unread that the connection can go on with the next request. Never
  // suspends.
  bool can_be_skipped() const;
  // Reads away what is left; false if it does not come. REQUIRES: can_be_skipped().
  bool skip();

 private:
  void say_continue();
  Result<void> await_more(Deadline deadline);
  Error fail(ErrorCode code, std::string message);

  const Clock& clock_;
  Connection& connection_;
  RequestReader& reader_;
  const BodyPace pace_;
  RequestMemory::Account* memory_;  // Null once the body needs no admission.

  bool client_awaits_continue_;
  std::optional<Error> failure_;  // What every later call says.
  Duration silence_{};            // Waited since the last octet.
  Duration waited_{};             // In this window, and
  std::size_t window_bytes_ = 0;  // what came in it.
};

}  // namespace keelson::api
