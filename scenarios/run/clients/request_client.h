// RequestClient: sends a client's request, and says what is wrong with the reply.
#pragma once

#include <string>

#include "core/runtime/env.h"
#include "scenarios/protocols/base/wire.h"
#include "scenarios/protocols/http/http_client.h"
#include "scenarios/system/system.h"

namespace keelson::programs {

class RequestClient {
 public:
  // The arguments outlive this object.
  RequestClient(Env& env, const Request& request);

  // Suspends, for two seconds at most. Returns why there is no such reply as is expected; empty:
  // there is one. The connection is kept for the next request.
  Trouble ask();
  // The reply to the last request, as far as it came.
  const std::string& reply() const { return reply_; }
  // True if it was whole and had no status of an error, but lacks what is expected.
  bool is_reply_wrong() const { return is_reply_wrong_; }
  // Its HTTP headers.
  const std::vector<scenarios::HttpField>& headers() const { return headers_; }

 private:
  Trouble ask_http(Deadline deadline);
  std::string ask_tcp(Deadline deadline);
  std::string exchange(Deadline deadline);

  Env& env_;
  const Request& request_;
  Wire wire_;
  scenarios::HttpClient http_;
  std::string reply_;
  bool is_reply_wrong_ = false;
  std::vector<scenarios::HttpField> headers_;
};

}  // namespace keelson::programs
