// Tested by tests/scenarios/programs/test_generated_workloads.py.
#include "scenarios/programs/protocols/redis/redis_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/number.h"
#include "scenarios/programs/protocols/base/store.h"

namespace keelson::programs {

namespace {

enum class RespState { incomplete, complete, malformed };

// Reads one reply in the protocol RESP2. A reply is a line whose first byte is its type; "$4"
// announces four bytes and a line end, "*2" two more replies, and a length of -1 is nil.
RespState parse_resp(std::string_view text, std::vector<std::string>& values) {
  values.clear();
  for (std::int64_t pending = 1; pending > 0; --pending) {
    if (text.empty()) return RespState::incomplete;
    const char type = text.front();
    if (!std::string_view("+-:$*").contains(type)) return RespState::malformed;
    const std::size_t end = text.find("\r\n");
    if (end == std::string_view::npos) return RespState::incomplete;
    const std::string_view line = text.substr(1, end - 1);
    text.remove_prefix(end + 2);
    if (type != '$' && type != '*') {
      values.emplace_back(type == ':' && line.starts_with('+') ? line.substr(1) : line);
      continue;
    }
    const auto length = parse_number<std::int32_t>(line);
    if (!length) return RespState::malformed;
    if (*length < 0) continue;
    if (type == '*') {
      pending += *length;
      continue;
    }
    const auto size = static_cast<std::size_t>(*length);
    if (text.size() < size + 2) return RespState::incomplete;
    values.emplace_back(text.substr(0, size));
    text.remove_prefix(size + 2);
  }
  return RespState::complete;
}

std::string resp_command(const std::vector<std::string>& words) {
  std::string request = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) request += fmt::format("${}\r\n{}\r\n", word.size(), word);
  return request;
}

// With these errors redis refuses a command before it runs it.
bool is_refusal(std::string_view error) {
  constexpr std::array<std::string_view, 8> kRefusals{
      "MOVED", "ASK", "TRYAGAIN", "CLUSTERDOWN", "READONLY", "MASTERDOWN", "NOREPLICAS", "LOADING"};
  const std::string_view code = error.substr(0, error.find(' '));
  return std::find(kRefusals.begin(), kRefusals.end(), code) != kRefusals.end();
}

// With these errors a server says that it will never serve this client.
bool is_denial(std::string_view error) {
  return error.starts_with("DENIED") || error.starts_with("NOAUTH") || error.starts_with("NOPERM");
}

}  // namespace

RedisReply RedisClient::read(const std::vector<std::string>& command, Deadline deadline) {
  RedisReply reply = route(command, deadline);
  if (reply.outcome == checker::Outcome::unknown) reply.outcome = checker::Outcome::fail;
  return reply;
}

RedisReply RedisClient::write(const std::vector<std::string>& command, Deadline deadline) {
  RedisReply reply = route(command, deadline);
  if (reply.outcome != checker::Outcome::ok || requests_.replicas == 0) return reply;
  const std::string server = last_server_;
  RedisReply waited = send(server, {"WAIT", std::to_string(requests_.replicas), "1000"}, deadline);
  if (waited.trouble.empty()) {
    const std::uint64_t count =
        waited.values.empty() ? 0 : parse_number(waited.values[0]).value_or(0);
    if (count >= requests_.replicas) return reply;
    waited.trouble = fmt::format("{}: only {} of {} replicas confirmed the write", server, count,
                                 requests_.replicas);
  }
  forget_primary();
  return {.outcome = checker::Outcome::unknown, .trouble = waited.trouble};
}

Trouble RedisClient::read_replicas(const std::vector<std::string>& command,
                                   const CheckReplica& check, Deadline deadline) {
  const RedisReply replicas = find_replicas(deadline);
  if (!replicas.trouble.empty()) return replicas.trouble;
  for (const std::string& replica : replicas.values) {
    RedisReply reply = send(replica, command, deadline);
    // A replica of a cluster redirects reads until it is told otherwise.
    if (last_error_.starts_with("MOVED ") &&
        send(replica, {"READONLY"}, deadline).trouble.empty()) {
      reply = send(replica, command, deadline);
    }
    // A replica that its primary has just named is up, but it need not listen to clients.
    const bool is_closed = requests_.sentinel.empty() && reply.outcome == checker::Outcome::fail &&
                           last_error_.empty();
    if (is_closed || is_denial(last_error_)) continue;
    if (!reply.trouble.empty()) return reply.trouble;
    if (Trouble trouble = check(replica, reply.values); !trouble.empty()) return trouble;
  }
  return "";
}

RedisReply RedisClient::find_replicas(Deadline deadline) {
  RedisReply found{.outcome = checker::Outcome::ok};
  const auto add = [&](const std::string& host, const std::string& port) {
    const auto is_host = [&](const auto& name) {
      return name.first == host || name.second == host;
    };
    if (std::ranges::any_of(requests_.machine_names, is_host))
      found.values.push_back(address_of(host, port));
  };
  if (!requests_.sentinel.empty()) {
    // Unlike the primary, Sentinel also knows the replicas that are not connected. Each is a list
    // of fields and their values. "slaves" is the name that all versions know.
    RedisReply listed = send(server_, {"SENTINEL", "slaves", requests_.sentinel}, deadline);
    if (!listed.trouble.empty()) return listed;
    const std::vector<std::string>& fields = listed.values;
    for (std::size_t at = 0; at + 3 < fields.size(); at += 2) {
      if (fields[at] == "ip" && fields[at + 2] == "port") add(fields[at + 1], fields[at + 3]);
    }
    return found;
  }
  // "master", its offset, and each replica's host, port and offset. Not every server that speaks
  // the protocol has this command.
  const std::string primary = last_server_;
  const std::vector<std::string> role = send(primary, {"ROLE"}, deadline).values;
  if (role.size() < 2 || role[0] != "master") return found;
  for (std::size_t at = 2; at + 2 < role.size(); at += 3) add(role[at], role[at + 1]);
  if (const std::size_t count = (role.size() - 2) / 3; count < requests_.replicas) {
    return {.trouble =
                fmt::format("{} has only {} of {} replicas", primary, count, requests_.replicas)};
  }
  return found;
}

std::optional<std::string> RedisClient::ask_for_leader(Deadline deadline) {
  if (requests_.sentinel.empty()) {
    const RedisReply role = send(server_, {"ROLE"}, deadline);
    if (!role.trouble.empty() || role.values.empty()) return std::nullopt;
    return role.values[0] == "master" ? server_ : "";
  }
  const RedisReply named =
      send(server_, {"SENTINEL", "get-master-addr-by-name", requests_.sentinel}, deadline);
  if (!named.trouble.empty() || named.values.size() != 2) return std::nullopt;
  return address_of(named.values[0], named.values[1]);
}

const std::string& RedisClient::server_for(const std::string& key) const {
  const auto moved = moved_.find(key);
  return moved != moved_.end() ? moved->second : primary_.empty() ? server_ : primary_;
}

RedisReply RedisClient::route(const std::vector<std::string>& command, Deadline deadline) {
  if (Trouble trouble = find_primary(deadline); !trouble.empty()) return {.trouble = trouble};
  const std::string& key = command[1];
  RedisReply reply = send(server_for(key), command, deadline);
  constexpr int kRedirectionsMax = 5;
  for (int redirection = 0; redirection < kRedirectionsMax; ++redirection) {
    // "MOVED 3999 10.0.0.2:7000". Without a host, it means the server that sent it.
    const bool is_moved = last_error_.starts_with("MOVED ");
    const std::size_t colon = last_error_.rfind(':');
    if ((!is_moved && !last_error_.starts_with("ASK ")) || colon == std::string::npos) break;
    const std::size_t begin = last_error_.rfind(' ', colon) + 1;
    const std::string host = begin < colon ? last_error_.substr(begin, colon - begin)
                                           : last_server_.substr(0, last_server_.rfind(':'));
    const std::string server = address_of(host, last_error_.substr(colon + 1));
    if (is_moved) {
      moved_[key] = server;
    } else if (const RedisReply asking = send(server, {"ASKING"}, deadline);
               !asking.trouble.empty()) {
      return {.trouble = asking.trouble};
    }
    reply = send(server, command, deadline);
  }
  if (!reply.trouble.empty()) {
    // A failover may have given the key to another server.
    moved_.erase(key);
    forget_primary();
  }
  return reply;
}

// As Sentinel's guidelines for clients say, the server must confirm its role.
Trouble RedisClient::find_primary(Deadline deadline) {
  if (requests_.sentinel.empty() || !primary_.empty()) return "";
  const std::string sentinel = std::exchange(server_, next_server(requests_, server_));
  const RedisReply named =
      send(sentinel, {"SENTINEL", "get-master-addr-by-name", requests_.sentinel}, deadline);
  if (!named.trouble.empty()) return named.trouble;
  if (named.values.size() != 2) {
    return fmt::format("{} knows no primary named '{}'", sentinel, requests_.sentinel);
  }
  const std::string server = address_of(named.values[0], named.values[1]);
  const RedisReply role = send(server, {"ROLE"}, deadline);
  if (!role.trouble.empty()) return role.trouble;
  if (role.values.empty() || role.values[0] != "master") {
    return fmt::format("{} names {}, which is not a primary", sentinel, server);
  }
  primary_ = server;
  return "";
}

RedisReply RedisClient::send(const std::string& server, const std::vector<std::string>& command,
                             Deadline deadline) {
  Wire& wire = wires_.try_emplace(server, env_, server).first->second;
  last_server_ = server;
  last_error_.clear();
  RedisReply reply{.trouble = wire.connect(deadline)};
  if (!reply.trouble.empty()) return reply;
  RespState state = RespState::incomplete;
  const auto is_whole = [&](const std::string& text) {
    state = parse_resp(text, reply.values);
    return state != RespState::incomplete;
  };
  reply.outcome = checker::Outcome::unknown;
  reply.trouble = wire.exchange(resp_command(command), is_whole, deadline);
  if (!reply.trouble.empty()) return reply;
  if (state == RespState::malformed) {
    reply.trouble = unexpected_reply(wire.server(), wire.reply());
    wire.close();
  } else if (wire.reply().starts_with('-')) {
    last_error_ = reply.values[0];
    reply.trouble = unexpected_reply(wire.server(), "-" + last_error_);
    if (is_refusal(last_error_)) reply.outcome = checker::Outcome::fail;
  } else {
    reply.outcome = checker::Outcome::ok;
  }
  return reply;
}

std::string RedisClient::address_of(const std::string& host, const std::string& port) const {
  const auto machine = requests_.machine_names.find(host);
  return (machine == requests_.machine_names.end() ? host : machine->second) + ":" + port;
}

}  // namespace keelson::programs
