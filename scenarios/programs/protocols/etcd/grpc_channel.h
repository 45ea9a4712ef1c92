// GrpcChannel: unary gRPC calls over HTTP/2 without TLS (RFC 9113), one at a time.
//
// A call that times out is cancelled, and the connection stays, as with real clients. A call has
// succeeded if it ends with the status OK after one whole message.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "core/runtime/env.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

struct GrpcReply {
  Trouble trouble = {};  // Empty if the call succeeded.
  bool was_sent = true;  // False: the server has surely not seen the call.
  Bytes message = {};
};

class GrpcChannel {
 public:
  // `env` outlives this object.
  GrpcChannel(Env& env, std::string server);
  GrpcChannel(GrpcChannel&& other) noexcept;
  ~GrpcChannel();

  const std::string& server() const { return server_; }
  // Suspends. `method` is like "/etcdserverpb.KV/Put".
  GrpcReply call(std::string_view method, BytesView request, Deadline deadline);

 private:
  class Session;

  Result<void> connect(Deadline deadline);
  Result<void> flush(Deadline deadline);
  Result<void> receive(Deadline deadline);
  GrpcReply give_up(const Error& error);
  GrpcReply failure(const Trouble& why) const;

  Env& env_;
  const std::string server_;
  std::unique_ptr<Connection> connection_;
  // These belong to the connection.
  std::unique_ptr<Session> session_;
  int silent_calls_ = 0;  // They have timed out since the last byte came.
};

}  // namespace keelson::programs
