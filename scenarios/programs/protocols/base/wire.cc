// Tested by tests/scenarios/programs/programs_test.py.
#include "scenarios/programs/protocols/base/wire.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "core/base/check.h"

namespace keelson::programs {

std::string printable(std::string_view bytes) {
  constexpr std::size_t kShown = 200;
  // The debug format adds quotes, and escapes them inside.
  const std::string escaped = fmt::format("{:?}", bytes.substr(0, kShown));
  std::string text;
  for (std::size_t at = 1; at + 1 < escaped.size(); ++at) {
    if (escaped[at] == '\\' && escaped[++at] != '"') text += '\\';
    text += escaped[at];
  }
  return bytes.size() > kShown ? text + "..." : text;
}

namespace {

Trouble refusal_by(const std::string& server, const std::string& reply) {
  return {fmt::format("{} answered {}", server, reply), reply};
}

}  // namespace

Trouble unexpected_reply(const std::string& server, std::string_view reply) {
  return refusal_by(server, fmt::format("'{}'", printable(reply)));
}

Trouble unexpected_status(const std::string& server, int status, std::string_view body) {
  return refusal_by(server, fmt::format("with status {}: {}", status, printable(body)));
}

std::string Wire::named(const std::string& why) const {
  return why.contains(server_) ? why : server_ + ": " + why;
}

std::string Wire::connect(Deadline deadline) {
  if (connection_) return "";
  auto connection = env_.network.connect(server_, deadline);
  if (!connection) return named(connection.error().message);
  connection_ = *std::move(connection);
  return "";
}

std::string Wire::exchange(BytesView request, const IsWhole& is_whole, Deadline deadline) {
  CHECK(is_connected());
  reply_ = std::exchange(next_reply_, {});
  const auto sent = request.empty() ? Result<void>() : connection_->write(request, deadline);
  std::string trouble = sent ? read(is_whole, deadline) : named(sent.error().message);
  if (trouble.empty()) return trouble;
  close();
  return reply_.empty() ? trouble : fmt::format("{}; it had sent '{}'", trouble, printable(reply_));
}

void Wire::end_reply_at(std::size_t size) {
  next_reply_ = reply_.substr(size);
  reply_.resize(size);
}

void Wire::close() {
  connection_.reset();
  next_reply_.clear();
}

std::string Wire::read(const IsWhole& is_whole, Deadline deadline) {
  std::array<char, 4096> part = {};
  while (!is_whole(reply_)) {
    const auto size = connection_->read(part, deadline);
    if (!size) return named(size.error().message);
    if (*size == 0) return server_ + " closed the connection";
    reply_.append(part.data(), *size);
  }
  return "";
}

}  // namespace keelson::programs
