// TolerantResponseParser: reads every valid HTTP/1.x response, for the clients of other people's
// servers. It gives the parser of core/http the interface of the strict one in http_response.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "core/http/http_parser.h"
#include "scenarios/clients/http_response.h"

namespace keelson::scenarios {

// The methods mean what those of HttpResponseParser mean.
class TolerantResponseParser {
 public:
  using State = HttpResponseParser::State;

  explicit TolerantResponseParser(std::string_view request_method);

  State feed(BytesView bytes);
  State end_of_stream();

  State state() const { return state_; }
  int status() { return parser_.response().status; }
  HttpResponse take_response();
  const std::string& error() const { return error_; }
  const Bytes& rest() const { return buffer_; }
  bool keeps_connection() const { return !has_ended_ && parser_.keep_alive(); }
  std::uint64_t bytes_fed() const { return bytes_fed_; }

 private:
  // Returns true if there may be more to understand.
  bool step();
  bool fail(std::string why);

  const bool is_head_request_;
  api::HttpResponseParser parser_;
  State state_ = State::head;
  Bytes buffer_;  // These bytes were fed, and are not understood yet.
  bool has_ended_ = false;
  std::uint64_t bytes_fed_ = 0;
  std::string error_;
};

}  // namespace keelson::scenarios
