// Tested by tests/scenarios/programs/test_generated_workloads.py and
// tests/scenarios/programs/test_protocol_replies.py.
#include "scenarios/programs/protocols/etcd/etcd_client.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "core/base/number.h"
#include "core/digest/checksums.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/programs/protocols/base/wire.h"

namespace keelson::programs {

namespace {

std::string etcd_key_body(const std::string& key) {
  return fmt::format(R"({{"key":"{}"}})", api::base64_encode(key));
}

namespace json = boost::json;

// Returns null for a field that is missing or null.
const json::value* etcd_field(const json::value& message, std::string_view pointer) {
  boost::system::error_code missing;
  const json::value* const field = message.find_pointer(pointer, missing);
  return field == nullptr || field->is_null() ? nullptr : field;
}

// Returns a string without its quotes, and another value as it is written.
std::string etcd_text(const json::value& message, std::string_view pointer) {
  const json::value* const field = etcd_field(message, pointer);
  if (field == nullptr) return "";
  return field->is_string() ? std::string(field->get_string()) : json::serialize(*field);
}

std::int64_t etcd_number(const json::value& message, std::string_view pointer,
                         std::string_view other_spelling = {}) {
  const bool is_other = !other_spelling.empty() && etcd_field(message, pointer) == nullptr;
  return parse_number<std::int64_t>(etcd_text(message, is_other ? other_spelling : pointer))
      .value_or(0);
}

// Returns false if the pair is malformed.
bool add_etcd_change(const json::value* pair, bool is_deletion, EtcdReply& reply) {
  if (pair == nullptr) return false;
  const auto key = api::base64_decode(etcd_text(*pair, "/key"));
  const auto value = api::base64_decode(etcd_text(*pair, "/value"));
  if (!key || !value) return false;
  reply.changes.push_back({.revision = etcd_number(*pair, "/mod_revision", "/modRevision"),
                           .key = *key,
                           .value = is_deletion ? std::nullopt : value});
  return true;
}

bool add_etcd_changes(const json::value& message, EtcdReply& reply) {
  if (const json::value* const pair = etcd_field(message, "/kvs/0")) {
    return add_etcd_change(pair, false, reply);
  }
  const json::value* const events = etcd_field(message, "/events");
  if (events == nullptr || !events->is_array()) return true;
  for (const json::value& event : events->get_array()) {
    const std::string type = etcd_text(event, "/type");
    if (!add_etcd_change(etcd_field(event, "/kv"), type == "DELETE" || type == "1", reply))
      return false;
  }
  return true;
}

}  // namespace

EtcdReply EtcdClient::get(const std::string& key) {
  return call("read " + key, "/v3/kv/range", etcd_key_body(key));
}

EtcdReply EtcdClient::put(const std::string& key, const std::string& value, std::int64_t lease) {
  return call(fmt::format("write {} to {}", value, key), "/v3/kv/put",
              fmt::format(R"({{"key":"{}","value":"{}","lease":"{}"}})", api::base64_encode(key),
                          api::base64_encode(value), lease));
}

EtcdReply EtcdClient::remove(const std::string& key) {
  return call("delete " + key, "/v3/kv/deleterange", etcd_key_body(key));
}

EtcdReply EtcdClient::compact(std::int64_t revision) {
  return call(fmt::format("compact up to revision {}", revision), "/v3/kv/compaction",
              fmt::format(R"({{"revision":"{}"}})", revision));
}

EtcdReply EtcdClient::grant(std::int64_t ttl_seconds) {
  return call(fmt::format("grant a lease of {} s", ttl_seconds), "/v3/lease/grant",
              fmt::format(R"({{"TTL":"{}"}})", ttl_seconds));
}

EtcdReply EtcdClient::keep_alive(std::int64_t lease) {
  return call(fmt::format("renew lease {:x}", lease), "/v3/lease/keepalive",
              fmt::format(R"({{"ID":"{}"}})", lease));
}

EtcdReply EtcdClient::revoke(std::int64_t lease) {
  return call(fmt::format("revoke lease {:x}", lease), "/v3/lease/revoke",
              fmt::format(R"({{"ID":"{}"}})", lease));
}

EtcdReply EtcdClient::call(const std::string& what, const std::string& target,
                           const std::string& body) {
  const std::uint64_t traced = setting_.trace_request(what, http_.server());
  setting_.context.report.count("operations checked");
  const scenarios::CallResult result = http_.call(
      {.method = "POST", .target = target, .body = body}, Deadline::in(env_.clock, kPatience));
  EtcdReply reply = result.end == scenarios::CallResult::End::answered
                        ? parse_etcd_reply(http_.server(), result.response.body)
                        : EtcdReply{.trouble = http_.server() + ": " + result.why};
  if (!reply.trouble.empty()) {
    const bool was_sent = result.end != scenarios::CallResult::End::never_sent;
    scenarios::trace_return(setting_.machine, traced,
                            was_sent ? scenarios::Outcome::unknown : scenarios::Outcome::fail,
                            reply.trouble);
    return reply;
  }
  const std::string found = reply.changes.empty() ? "" : ", " + describe(reply.changes.front());
  scenarios::trace_return(setting_.machine, traced, scenarios::Outcome::ok,
                          fmt::format("revision {}{}", reply.revision, found));
  return reply;
}

EtcdReply EtcdWatch::open(const std::string& prefix, std::int64_t from_revision,
                          Deadline deadline) {
  wire_.close();
  if (std::string trouble = wire_.connect(deadline); !trouble.empty()) return {.trouble = trouble};
  response_ = std::make_unique<scenarios::HttpResponseParser>("POST");
  taken_ = 0;
  std::string end = prefix;
  ++end.back();
  const std::string body =
      fmt::format(R"({{"create_request":{{"key":"{}","range_end":"{}","start_revision":"{}"}}}})",
                  api::base64_encode(prefix), api::base64_encode(end), from_revision);
  return exchange(fmt::format("POST /v3/watch HTTP/1.1\r\nHost: {}\r\nContent-Length: {}\r\n\r\n{}",
                              server(), body.size(), body),
                  deadline);
}

EtcdReply EtcdWatch::exchange(const std::string& request, Deadline deadline) {
  using State = scenarios::HttpResponseParser::State;
  const std::string& body = response_->response().body;
  std::size_t fed = 0;
  std::size_t size = 0;
  const auto has_message = [&](const std::string& received) {
    const State state = response_->feed(std::string_view(received).substr(fed));
    fed = received.size();
    size = etcd_message_size(std::string_view(body).substr(taken_));
    return size > 0 || state == State::complete || state == State::malformed;
  };
  if (std::string trouble = wire_.exchange(request, has_message, deadline); !trouble.empty()) {
    return {.trouble = trouble};
  }
  if (size == 0) {
    wire_.close();
    return {.trouble = unexpected_reply(server(), wire_.reply())};
  }
  EtcdReply reply = parse_etcd_reply(server(), std::string_view(body).substr(taken_, size));
  taken_ += size;
  if (!reply.trouble.empty() || reply.compact_revision != 0) wire_.close();
  return reply;
}

std::size_t etcd_message_size(std::string_view stream) {
  json::stream_parser parser;
  boost::system::error_code malformed;
  const std::size_t size = parser.write_some(stream.data(), stream.size(), malformed);
  return malformed ? stream.size() : parser.done() ? size : 0;
}

EtcdReply parse_etcd_reply(const std::string& server, std::string_view text) {
  boost::system::error_code malformed;
  const json::value whole = json::parse(text.substr(0, etcd_message_size(text)), malformed);
  // A stream wraps each of its messages.
  const json::value* const wrapped = etcd_field(whole, "/result");
  const json::value& message = wrapped != nullptr ? *wrapped : whole;
  EtcdReply reply{
      .revision = etcd_number(message, "/header/revision"),
      .has_deleted = etcd_number(message, "/deleted") > 0,
      .lease = etcd_number(message, "/ID"),
      .ttl_seconds = etcd_number(message, "/TTL"),
      .compact_revision = etcd_number(message, "/compact_revision", "/compactRevision")};
  const std::string leader = etcd_text(message, "/leader");
  reply.is_leader = !leader.empty() && (leader == etcd_text(message, "/header/member_id") ||
                                        leader == etcd_text(message, "/header/memberId"));
  const bool has_failed =
      etcd_field(message, "/header") == nullptr ||
      (etcd_text(message, "/canceled") == "true" && reply.compact_revision == 0);
  if (has_failed || !add_etcd_changes(message, reply))
    return {.trouble = unexpected_reply(server, text)};
  return reply;
}

}  // namespace keelson::programs
