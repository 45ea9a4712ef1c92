// Tested by tests/admin/data_forwarding_test.cc, tests/admin/nodes/whole_nodes_test.cc and the
// scenario "admin".
#include "admin/data/data_forwarding.h"

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "admin/data/buckets_api.h"
#include "admin/requests/data_request.h"
#include "admin/requests/json_body.h"
#include "core/runtime/task_group.h"

namespace keelson::admin {

namespace json = boost::json;

namespace {

constexpr const char* kDataCall = "data";
constexpr std::string_view kApiPrefix = "/admin/api/v1/";
constexpr std::string_view kBucketsEndpoint = "s3/buckets";
constexpr std::string_view kTokenHeader = "Idempotency-Key";
constexpr std::size_t kTokenBytesMax = 255;
constexpr Duration kConfirmTime = std::chrono::seconds(1);
constexpr Duration kUploadTimeMax = std::chrono::hours(24);
// What a request says about its body and about conditions; who sends it goes another way.
constexpr std::array<const char*, 5> kForwardedHeaders = {"Content-Type", "Range", "If-Match",
                                                          "If-None-Match", "If-Range"};

bool is_for_leader(const api::HttpRequest& request, std::string_view endpoint) {
  const std::vector<std::string> path = segments_of(endpoint);  // "s3", "buckets", "b", "objects"
  const bool is_data =
      path[0] == "dynamo" || path[0] == "s3" || path[0] == "sqs" || path[0] == "users";
  if (endpoint == "date") return !is_read(request);  // The log follows the date of that leader.
  if (!is_data) return false;
  if (!is_read(request)) return true;
  return path.size() > 3 && (path[3] == "items" || path[3] == "objects" || path[3] == "versions" ||
                             path[3] == "messages");
}

// Tells a write from others, wherever it arrives; an object that is uploaded is not read for that.
Bytes content_of(const api::HttpRequest& request, std::string_view endpoint) {
  const bool is_upload =
      endpoint.starts_with(kBucketsEndpoint) &&
      BucketsApi::is_upload(request.method, endpoint.substr(kBucketsEndpoint.size()));
  return request.method + ' ' + request.target + '\n' + (is_upload ? Bytes() : request.body);
}

std::string encode_headers(const api::HttpHeaders& headers) {
  std::string encoded;
  for (const api::HttpHeaders::Field& field : headers) {
    if (!encoded.empty()) encoded += '&';
    encoded += api::percent_encode(field.name) + '=' + api::percent_encode(field.value);
  }
  return encoded;
}

api::HttpHeaders decode_headers(std::string_view encoded) {
  api::HttpHeaders headers;
  const auto fields = api::parse_query(encoded, /*plus_is_space=*/false);
  if (!fields) return headers;
  for (const api::QueryParameter& field : *fields) headers.add(field.name, field.value);
  return headers;
}

// An answer as another node is told it.
PeerQuestions::Message to_message(api::HttpResponse response, bool is_head, Deadline deadline) {
  json::object answer{{"status", response.status}, {"headers", encode_headers(response.headers)}};
  if (!response.source) return {json::serialize(answer), std::move(response.body)};
  const std::uint64_t size = response.source->size().value_or(0);
  auto body =
      is_head ? Result<Bytes>(Bytes())
              : read_some(*response.source, size == 0 ? SIZE_MAX : kForwardedBytesMax, deadline);
  if (!body) return to_message(leader_unavailable(body.error().message, false), false, deadline);
  if (body->size() < size) answer["size"] = size;
  return {json::serialize(answer), *std::move(body)};
}

}  // namespace

DataForwarding::DataForwarding(const DataForwardingParts& parts, Answer answer)
    : parts_(parts),
      answer_(std::move(answer)),
      tokens_(parts.clock, parts.scheduler, parts.random, parts.store),
      bodies_(parts.clock, parts.scheduler, parts.peers) {
  parts_.peers.on_forwarded(kDataCall, [this](NodeId from, const std::string& authorization,
                                              PeerQuestions::Message question, Deadline deadline) {
    return serve(from, authorization, std::move(question), deadline);
  });
}

// As the leader probe judges, but for the quorum: who is about to end leaves it to the next leader,
// if there can be one.
bool DataForwarding::leads() const {
  const ClusterStatus status = parts_.view.status();
  const GroupStatus& group = status.groups.front();
  const bool is_ending = group.members.size() > 1 && parts_.view.node_status().is_draining;
  return group.is_leader && !group.is_transferring && !is_ending;
}

api::HttpResponse DataForwarding::handle(const api::HttpRequest& request, const Caller& caller,
                                         std::string_view endpoint, Deadline deadline) {
  if (!is_for_leader(request, endpoint) || !expect_allowed(request, caller)) {
    return answer_(request, caller, endpoint, deadline);
  }
  Asked asked{.request = request,
              .caller = caller,
              .endpoint = std::string(endpoint),
              .token = std::string(request.headers.get(kTokenHeader))};
  if (asked.token.size() > kTokenBytesMax) {
    return invalid_request("Idempotency-Key: has more than 255 bytes");
  }
  std::optional<BegunBody> rest;
  if (request.body_source != nullptr && !leads()) {
    auto body = read_some(*request.body_source, kForwardedBytesMax, Deadline::never());
    if (!body) return invalid_body(body.error().message);
    deadline = Deadline::in(parts_.clock, request.step_time);
    if (body->size() >= kForwardedBytesMax) {
      asked.request.body_source = &rest.emplace(*std::move(body), *request.body_source);
    } else {
      asked.request.body_source = nullptr;
      asked.request.body = *std::move(body);
      asked.request.headers.set("Content-Length", std::to_string(asked.request.body.size()));
    }
  }
  const kv::Effect effect = is_read(request) ? kv::Effect::none : kv::Effect::once;
  const LeaderRequests::Ways ways{
      .here = [&] { return try_here(asked, deadline); },
      .there = [&](NodeId leader) { return forward(leader, asked, deadline); }};
  return parts_.leaders.ask(default_group(), effect, ways, deadline);
}

std::optional<api::HttpResponse> DataForwarding::try_here(const Asked& asked, Deadline deadline) {
  if (!leads()) return std::nullopt;
  const auto answer = [&] {
    return answer_(asked.request, asked.caller, asked.endpoint, deadline);
  };
  if (is_read(asked.request)) return answer();
  // Who has lost the lead without hearing of it leaves the write to who has it.
  const Deadline confirming = std::min(deadline, Deadline::in(parts_.clock, kConfirmTime));
  if (!parts_.control.confirm_leadership(default_group(), confirming) || !leads()) {
    return std::nullopt;
  }
  if (asked.token.empty()) return answer();
  return tokens_.once({.who = asked.caller.name,
                       .token = asked.token,
                       .asked = content_of(asked.request, asked.endpoint),
                       .step_time = asked.request.step_time},
                      answer, deadline);
}

// A body that is streamed takes as long as its client does.
Result<PeerQuestions::Message> DataForwarding::send(NodeId leader, const Asked& asked,
                                                    Deadline deadline,
                                                    ForwardedBodies::Progress& progress) {
  const api::HttpRequest& request = asked.request;
  api::HttpHeaders headers;
  for (const char* const name : kForwardedHeaders) {
    if (const std::string* const value = request.headers.find(name)) headers.add(name, *value);
  }
  json::object question{{"method", request.method},
                        {"target", api::percent_encode(request.target)},
                        {"from", request.peer},
                        {"id", asked.caller.request_id},
                        {"token", api::percent_encode(asked.token)},
                        {"headers", encode_headers(headers)}};
  // The version is empty if TLS ended at a trusted proxy.
  if (request.is_secure) question["tls"] = request.tls_version;
  TaskGroup sending(parts_.scheduler);
  if (request.body_source != nullptr) {
    question["step_us"] =
        std::chrono::duration_cast<std::chrono::microseconds>(request.step_time).count();
    deadline = Deadline::in(parts_.clock, kUploadTimeMax);
    sending.spawn("forward a body", [&] {
      bodies_.send(leader, asked.caller.request_id, *request.body_source, asked.caller, progress);
    });
  }
  return parts_.peers.forward(leader, kDataCall, {json::serialize(question), request.body},
                              asked.caller, deadline);
}

Result<api::HttpResponse> DataForwarding::forward(NodeId leader, Asked& asked, Deadline deadline) {
  if (!is_read(asked.request) && asked.token.empty()) asked.token = asked.caller.request_id;
  ForwardedBodies::Progress progress;
  auto reply = send(leader, asked, deadline, progress);
  if (!reply && reply.error().code == ErrorCode::unsupported) {
    return answer_(asked.request, asked.caller, asked.endpoint, deadline);
  }
  // Without its end, an object is not stored; what was read of it cannot be sent again.
  if (!reply && progress.has_begun) {
    return leader_unavailable("the leader was lost in an upload", progress.has_ended);
  }
  if (!reply) return std::move(reply).error();
  const json::object answer = parse_object(reply->text).value_or(json::object());
  api::HttpResponse response{.status = static_cast<int>(number_in(answer, "status")),
                             .headers = decode_headers(text_in(answer, "headers"))};
  if (response.status == 0) return Error{ErrorCode::not_leader, to_string(leader)};
  const std::uint64_t size = number_in(answer, "size");
  if (size == 0) {
    response.body = std::move(reply->octets);
    return response;
  }
  const auto ask_for_part = [this, caller = asked.caller, endpoint = asked.endpoint](
                                const api::HttpRequest& request, Deadline until) {
    return handle(request, caller, endpoint, until);
  };
  response.source = std::make_unique<RestOfObject>(ask_for_part, asked.request, response.headers,
                                                   std::move(reply->octets), size);
  return response;
}

PeerQuestions::Message DataForwarding::serve(NodeId from, const std::string& authorization,
                                             PeerQuestions::Message question, Deadline deadline) {
  const json::object asked = parse_object(question.text).value_or(json::object());
  LeaderRequests::Forwarded forwarded{
      .from = from, .authorization = authorization, .id = text_in(asked, "id")};
  api::HttpRequest& request = forwarded.request;
  request.method = text_in(asked, "method");
  request.set_target(api::percent_decode(text_in(asked, "target")).value_or(""));
  request.headers = decode_headers(text_in(asked, "headers"));
  request.peer = text_in(asked, "from");
  request.is_secure = asked.contains("tls");
  request.tls_version = text_in(asked, "tls");
  request.arrived = parts_.clock.now();
  request.body = std::move(question.octets);
  std::optional<ForwardedBodies::Body> body;
  if (const Duration step = span_in(asked, "step_us"); step > Duration::zero()) {
    request.step_time = step;
    request.body_source = &body.emplace(bodies_, forwarded.id);
    request.headers.add("Transfer-Encoding", "chunked");
    deadline = Deadline::in(parts_.clock, request.step_time);
  } else if (!is_read(request)) {
    request.headers.set("Content-Length", std::to_string(request.body.size()));
  }
  const std::string path = request.path().value_or("");
  const std::string endpoint = path.starts_with(kApiPrefix) ? path.substr(kApiPrefix.size()) : "";
  if (!is_for_leader(request, endpoint)) {
    return to_message(invalid_request("not for another node"), false, deadline);
  }
  const std::string token = api::percent_decode(text_in(asked, "token")).value_or("");
  auto answer = parts_.leaders.serve(
      forwarded,
      [&](const Caller& caller) {
        return try_here({request, caller, endpoint, token}, deadline);
      },
      deadline);
  if (!answer) return {"{}"};
  return to_message(*std::move(answer), request.method == "HEAD", deadline);
}

}  // namespace keelson::admin
