// Tested by tests/scenarios/protocols/tolerant_parser_test.cc.
#include "scenarios/clients/tolerant_parser.h"

#include <fmt/format.h>

#include <utility>

namespace keelson::scenarios {

namespace {

constexpr std::size_t kMaxBodyBytes = std::size_t{64} << 20;
constexpr std::string_view kVersion = "HTTP/1.";
constexpr std::size_t kStatusEnd = sizeof "HTTP/1.1 200" - 1;

}  // namespace

TolerantResponseParser::TolerantResponseParser(std::string_view request_method)
    : is_head_request_(request_method == "HEAD") {
  parser_.reset(is_head_request_);
}

TolerantResponseParser::State TolerantResponseParser::feed(BytesView bytes) {
  bytes_fed_ += bytes.size();
  buffer_.append(bytes);
  while (step()) {
  }
  return state_;
}

bool TolerantResponseParser::step() {
  if (state_ == State::complete || state_ == State::malformed || buffer_.empty()) return false;
  if (state_ == State::head) {
    if (buffer_.compare(0, kVersion.size(), kVersion.substr(0, buffer_.size())) != 0) {
      return fail(fmt::format("the response does not begin with HTTP/1.x but with {:?}",
                              BytesView(buffer_).substr(0, 64)));
    }
    if (buffer_.find("\r\n\r\n") == Bytes::npos) {
      return buffer_.size() > kMaxBodyBytes && fail("the head is too long");
    }
    // Some servers leave out the blank with the reason, and clients accept that.
    if (buffer_.find("\r\n") == kStatusEnd) buffer_.insert(kStatusEnd, " ");
    state_ = State::body;
  }
  const std::size_t used = parser_.put(buffer_);
  buffer_.erase(0, used);
  if (const auto& error = parser_.error()) return fail(error->message);
  if (parser_.response().body.size() > kMaxBodyBytes) return fail("the body is too long");
  if (!parser_.done()) return used > 0;
  if (status() == 101) return fail("the server switches protocols");
  const bool is_interim = status() < 200;
  if (is_interim) parser_.reset(is_head_request_);
  state_ = is_interim ? State::head : State::complete;
  return is_interim;
}

TolerantResponseParser::State TolerantResponseParser::end_of_stream() {
  has_ended_ = true;
  if (state_ != State::body) return state_;
  parser_.put_end();
  if (!parser_.error() && parser_.done()) state_ = State::complete;
  return state_;
}

HttpResponse TolerantResponseParser::take_response() {
  api::HttpResponse& parsed = parser_.response();
  HttpResponse response{
      .status = parsed.status, .reason = {}, .headers = {}, .body = std::move(parsed.body)};
  for (const auto& field : parsed.headers) response.headers.push_back({field.name, field.value});
  return response;
}

bool TolerantResponseParser::fail(std::string why) {
  state_ = State::malformed;
  error_ = std::move(why);
  return false;
}

}  // namespace keelson::scenarios
