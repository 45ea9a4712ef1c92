#include "scenarios/run/clients/request_client.h"

#include <fmt/format.h>

#include "scenarios/protocols/base/wire.h"

namespace keelson::programs {

RequestClient::RequestClient(Env& env, const Request& request)
    : env_(env),
      request_(request),
      wire_(env, request.to),
      http_(env.network, env.scheduler, request.to, scenarios::HttpClient::Replies::any_valid) {}

Trouble RequestClient::ask() {
  reply_.clear();
  const Deadline deadline = Deadline::in(env_.clock, kPatience);
  const Trouble trouble = request_.get.empty() ? Trouble(ask_tcp(deadline)) : ask_http(deadline);
  is_reply_wrong_ = trouble.empty() && reply_.find(request_.expect) == std::string::npos;
  return is_reply_wrong_ ? unexpected_reply(request_.to, reply_) : trouble;
}

Trouble RequestClient::ask_http(Deadline deadline) {
  const scenarios::CallResult result = http_.call({.target = request_.get}, deadline);
  if (result.end != scenarios::CallResult::End::answered) return request_.to + ": " + result.why;
  reply_ = result.response.body;
  headers_ = result.response.headers;
  constexpr int kOk = 200;
  return result.response.status == kOk
             ? ""
             : unexpected_status(request_.to, result.response.status, reply_);
}

std::string RequestClient::ask_tcp(Deadline deadline) {
  const bool was_connected = wire_.is_connected();
  std::string trouble = exchange(deadline);
  // Many servers close the connection after a reply, or when it is idle.
  const bool was_closed = was_connected && !trouble.empty() && reply_.empty();
  return was_closed && env_.clock.now() < deadline.at ? exchange(deadline) : trouble;
}

std::string RequestClient::exchange(Deadline deadline) {
  if (std::string trouble = wire_.connect(deadline); !trouble.empty()) return trouble;
  if (request_.send.empty()) {
    wire_.close();
    return "";
  }
  const auto has = [this](const std::string& text) {
    return wire_.reply().find(text) != std::string::npos;
  };
  const auto is_whole = [&](const std::string& reply) {
    return reply.ends_with(request_.until) || (has(request_.until) && has(request_.expect));
  };
  const std::string trouble = wire_.exchange(request_.send, is_whole, deadline);
  reply_ = wire_.reply();
  // The rest of this reply must not be taken for the next one.
  if (!reply_.ends_with(request_.until)) wire_.close();
  return has(request_.until) ? "" : trouble;
}

}  // namespace keelson::programs
