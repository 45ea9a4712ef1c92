// The calls of ClusterClient that carry any HTTP. Tested by tests/tools/gtest/test_applications.py.
#include <fmt/format.h>

#include <algorithm>

#include "core/base/check.h"
#include "core/base/number.h"
#include "core/http/http_server.h"
#include "scenarios/base/client_trace.h"
#include "scenarios/node/clients/client_line.h"
#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/cluster/cluster.h"

namespace keelson::scenarios {

namespace {

// A server that answers 5xx may have carried out the write.
HttpReply reply_of_call(CallResult result, bool is_write) {
  HttpReply reply;
  const bool may_have_acted = is_write && result.end != CallResult::End::never_sent;
  reply.outcome = may_have_acted ? Outcome::unknown : Outcome::fail;
  reply.why = std::move(result.why);
  if (result.end != CallResult::End::answered) return reply;
  reply.status = result.response.status;
  if (reply.status < 500) reply.outcome = reply.status < 400 ? Outcome::ok : Outcome::fail;
  if (reply.status >= 400) reply.error = refusal_in(result.response).first;
  reply.headers = std::move(result.response.headers);
  reply.value = std::move(result.response.body);
  return reply;
}

std::string say_http_reply(const HttpReply& reply) {
  if (reply.status == 0) return reply.why;
  return std::to_string(reply.status) + (reply.value.empty() ? "" : " " + say_bytes(reply.value));
}

// Hands each request to the test's function, on a fiber that no client can cancel.
class OwnHandler : public api::HttpHandler {
 public:
  OwnHandler(ClusterClient& client, CallWatcher* watcher, const ClusterClient::Handler& handler)
      : client_(client), watcher_(watcher), handler_(handler) {}

  std::size_t body_limit(const api::HttpRequest& /*head*/) const override { return 64 << 20; }

  api::HttpResponse handle(const api::HttpRequest& asked, Deadline /*deadline*/) override {
    HttpRequest request{asked.method, asked.target, {}, asked.body};
    for (const auto& [name, value] : asked.headers) request.headers.push_back({name, value});
    const auto answers = std::make_shared<Queue<HttpResponse>>(client_.env().scheduler, 1);
    client_.spawn([this, request, answers] { answer(request, *answers); }).detach();
    const HttpResponse given = answers->pop(Deadline::never()).value();
    api::HttpResponse response{.status = given.status, .body = given.body};
    for (const HttpField& field : given.headers) {
      if (!field.has_name("Content-Length")) response.headers.add(field.name, field.value);
    }
    return response;
  }

 private:
  void answer(const HttpRequest& request, Queue<HttpResponse>& answers) {
    HttpResponse response = handler_(request);
    if (response.status < 200 || response.status > 599)
      misuse(fmt::format("a handler of serve() has returned the status {}", response.status));
    CHECK(answers.try_push(std::move(response)));
    // The answer leaves first, so a fault finds a service that has acknowledged too early.
    client_.env().scheduler.sleep_for(std::chrono::microseconds(1));
    if (watcher_ != nullptr) watcher_->after_serving(request.method + " " + request.target);
  }

  ClusterClient& client_;
  CallWatcher* const watcher_;
  const ClusterClient::Handler& handler_;
};

}  // namespace

std::string HttpReply::header(std::string_view name) const {
  const auto found = std::ranges::find_if(headers, [&](auto& each) { return each.has_name(name); });
  return found == headers.end() ? "" : found->value;
}

std::vector<std::string> ClusterClient::machines_of(const std::string& host) const {
  if (watcher_ != nullptr && watcher_->destinations().services.contains(host))
    return watcher_->destinations().services.at(host);
  if (machine_.world().find_machine(host) == nullptr) return {};
  return {host};
}

HttpReply ClusterClient::http(const std::string& address, const HttpRequest& request,
                              Duration patience) {
  const std::string host = address.substr(0, address.find(':'));
  const std::string port = host == address ? ":80" : address.substr(host.size());
  const std::vector<std::string> machines = machines_of(host);
  if (machines.empty() || !parse_number<std::uint16_t>(port.substr(1)))
    misuse(fmt::format("http() needs a service or a machine, as in 'api:80', not '{}'", address));
  // The clients spread over the machines, and each stays with one until that fails.
  std::size_t& turn = turns_.try_emplace(host, machine_.index()).first->second;
  const std::size_t used = turn;
  const std::string& server = machines[used % machines.size()];

  const std::string arguments = server + port + request.target + say_content(request);
  OpenCall call(*this, request.method, arguments, patience);
  std::unique_ptr<HttpClient>& connection = call.line.connections[server + port];
  if (!connection) {
    connection = std::make_unique<HttpClient>(env_.network, env_.scheduler, server + port,
                                              HttpClient::Replies::any_valid);
  }
  const std::uint64_t traced = trace_call(machine_, request.method + " " + request.target, server);
  HttpReply reply = reply_of_call(connection->call(request, Deadline::in(env_.clock, patience)),
                                  request.method != "GET" && request.method != "HEAD");
  trace_return(machine_, traced, reply.outcome, say_http_reply(reply));
  if (reply.status == 0 || reply.status >= 500) turn = used + 1;
  return finished(call, std::move(reply), arguments);
}

HttpReply ClusterClient::aws(const AwsRequest& request, Duration patience) {
  OpenCall call(*this, request.operation, request.arguments, patience);
  const Duration wait =
      request.port == kSqsPort ? call.wait_of(request.operation, request.json) : Duration::zero();
  std::size_t& node = call.line.s3.node;
  Exchange got =
      send_request(routed_env_, {machine_.world(), node, request.port, Endpoint::Access::anonymous},
                   request.http, Deadline::in(env_.clock, patience + wait),
                   {.connection = &call.line.connections[Cluster::address(node, request.port)],
                    .words = request.operation + " " + request.arguments});
  if (got.status == 0 || got.status >= 500) node = wrapped(node + 1);
  return finished(call, reply_of_call(std::move(got), request.is_write), request.arguments);
}

HttpReply ClusterClient::finished(OpenCall& call, HttpReply reply, const std::string& arguments) {
  if (reply.status >= 400 && (reply.status < 500 || reply.status == 501)) {
    std::tie(call.refusal, call.message) =
        refusal_in({.status = reply.status, .body = reply.value});
    reply.outcome = Outcome::fail;
  }
  last_answer_ = fmt::format("{:.100} got {}", arguments, say_http_reply(reply));
  if (!call.end(reply.outcome, say_http_reply(reply))) {
    reply = HttpReply();
    reply.why = "the answer was lost";
  }
  reply.span = {call.begun, now()};
  return reply;
}

void ClusterClient::serve(std::uint16_t port, const Handler& handler) {
  OwnHandler own(*this, watcher_, handler);
  api::Metrics metrics;
  api::HttpServer server(env_.clock, env_.scheduler, env_.network, own, metrics,
                         {.listener = "service"});
  if (const auto started = server.start(fmt::format("{}:{}", name(), port)); !started)
    misuse(fmt::format("{} cannot serve port {}: {}", name(), port, started.error().message));
  while (true) env_.scheduler.park();
}

}  // namespace keelson::scenarios
