// Wire: a client's TCP connection, made when it is needed and kept from request to request.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/runtime/env.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

// Returns the start of some bytes as one line of text, with escapes for what is not printable.
std::string printable(std::string_view bytes);
// "n1:6379 answered '-ERR unknown command'".
Trouble unexpected_reply(const std::string& server, std::string_view reply);
// The same for HTTP: "n1:80 answered with status 500: no space".
Trouble unexpected_status(const std::string& server, int status, std::string_view body);

class Wire {
 public:
  using IsWhole = std::function<bool(const std::string& reply)>;

  // `env` outlives this object.
  Wire(Env& env, std::string server) : env_(env), server_(std::move(server)) {}

  const std::string& server() const { return server_; }
  bool is_connected() const { return connection_ != nullptr; }

  // These suspend, and return why it failed; empty: it did not.
  // Connects, unless there is a connection.
  std::string connect(Deadline deadline);
  // Sends a request, which may be empty, and reads until the reply is whole. After a failure the
  // connection is closed, as what comes late must not be taken for the next reply.
  // REQUIRES: is_connected().
  std::string exchange(BytesView request, const IsWhole& is_whole, Deadline deadline);

  // The reply to the last request, as far as it came.
  const std::string& reply() const { return reply_; }
  // What came after the first `size` bytes of the reply is the start of the next one.
  void end_reply_at(std::size_t size);
  void close();

 private:
  std::string read(const IsWhole& is_whole, Deadline deadline);
  // Why a connection failed, with the address of the server.
  std::string named(const std::string& why) const;

  Env& env_;
  const std::string server_;
  std::unique_ptr<Connection> connection_;
  std::string reply_;
  std::string next_reply_;
};

}  // namespace keelson::programs
