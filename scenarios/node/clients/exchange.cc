// Tested by every storm, and by its parts keys and shared_port.
#include "scenarios/node/clients/exchange.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/http/date.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/clients/s3_client.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

// Our clients speak JSON to SQS, and send forms only to SNS.
const char* service_at(int port, const HttpRequest& request) {
  if (port != kSqsPort) return port == kS3Port ? "s3" : "dynamodb";
  const auto is_target = [](const HttpField& field) { return field.has_name("X-Amz-Target"); };
  return std::ranges::any_of(request.headers, is_target) ? "sqs" : "sns";
}

// SDKs adopt the clock of a server that complains about theirs. But a node does not go by its
// machine's clock if the others outvote it. Returns both times, the more likely one first.
std::array<std::int64_t, 2> times_to_sign(Env& env, const Endpoint& to) {
  const std::int64_t own = env.clock.wall_ms();
  const std::int64_t its = to.world.machine(fmt::format("n{}", to.node)).clock().wall_ms();
  if (std::abs(its - own) > kFarOffMs) return {own, its};
  return {its, own};
}

CallResult call_endpoint(Env& env, const Endpoint& to, const HttpRequest& request,
                         Deadline deadline, const Sending& how) {
  const ClientAccess access = Cluster::client_access(to.world);
  const bool is_shared = access.uses_shared_port && to.access != Endpoint::Access::direct;
  std::unique_ptr<HttpClient> once;
  std::unique_ptr<HttpClient>& http = how.connection != nullptr ? *how.connection : once;
  if (!http) {
    http = std::make_unique<HttpClient>(
        env.network, env.scheduler, Cluster::address(to.node, is_shared ? kSharedPort : to.port));
  }
  // A client that names the host has chosen its own caller.
  const auto is_host = [](const HttpField& field) { return field.has_name("Host"); };
  if (!access.keys || to.access != Endpoint::Access::usual ||
      std::ranges::any_of(request.headers, is_host)) {
    return http->call(request, deadline, how.manners);
  }
  for (const std::int64_t signed_ms : times_to_sign(env, to)) {
    HttpRequest with_signature = request;
    with_signature.headers.push_back({"Host", http->server()});
    add_signature(with_signature, *access.keys, service_at(to.port, request), signed_ms,
                  Cluster::signing_keys(to.world));
    CallResult result = http->call(with_signature, deadline, how.manners);
    if (!is_refused_for_its_time(result.response, signed_ms)) return result;
  }
  return {.end = CallResult::End::never_sent, .response = {}, .why = "the node has another date"};
}

// Each follower answers a leader probe with 503, and other 4xx are what a workload expects.
void note_if_refused(const Endpoint& to, const HttpRequest& request, const Exchange& got) {
  constexpr std::size_t kBytesShown = 200;
  const bool is_refusal = got.status == 0 || got.status == 409 || got.status >= 500;
  if (!is_refusal || request.target.ends_with("/leader")) return;
  const std::string answer =
      got.status == 0 ? "no answer: " + got.why
                      : fmt::format("{} {}", got.status, got.response.body.substr(0, kBytesShown));
  Cluster::note_refusal(to.world,
                        fmt::format("{} {} at n{} got {}", request.method,
                                    request.target.substr(0, kBytesShown), to.node, answer));
}

}  // namespace

bool is_refused_for_its_time(const HttpResponse& response, std::int64_t signed_ms) {
  if (response.status != 400 && response.status != 403) return false;
  if (!response.body.empty()) return response.body.find("between the request time") != Bytes::npos;
  // The answer to a HEAD has only the node's date.
  const std::string* const date = response.header("Date");
  return date != nullptr &&
         std::abs(api::parse_http_date(*date).value_or(signed_ms) - signed_ms) > kFarOffMs;
}

Exchange send_request(Env& env, const Endpoint& to, const HttpRequest& request, Deadline deadline,
                      const Sending& how) {
  sim::Machine& client = *to.world.running();
  const bool is_traced = !how.words.empty();
  const std::uint64_t call =
      is_traced ? trace_call(client, how.words, fmt::format("n{}", to.node)) : 0;
  Exchange got{call_endpoint(env, to, request, deadline, how)};
  got.outcome = classify_call(got, request.method != "GET");
  if (got.end == CallResult::End::answered) got.status = got.response.status;
  if (got.end == CallResult::End::malformed) got.violation = "not HTTP/1.1: " + got.why;
  const std::string answer = how.read ? how.read(got) : std::to_string(got.status);
  if (is_traced) trace_return(client, call, got.outcome, answer);
  if (how.is_demanded) note_if_refused(to, request, got);
  return got;
}

Exchange send_to_sns(Env& env, sim::World& world, std::size_t node, const std::string& form,
                     Deadline deadline) {
  Exchange got = send_request(env, {world, node, kSqsPort},
                              {.method = "POST",
                               .headers = {{"Content-Type", "application/x-www-form-urlencoded"}},
                               .body = "Version=2010-03-31&Action=" + form},
                              deadline);
  if (got.status > 500) got.outcome = Outcome::fail;  // Only a 500 of SNS leaves the outcome open.
  return got;
}

}  // namespace keelson::scenarios
