// Tested by tests/scenarios/programs/stores_test.py.
#include "scenarios/programs/protocols/http/http_store.h"

#include <algorithm>
#include <optional>

#include "scenarios/programs/protocols/base/wire.h"
#include "scenarios/programs/protocols/http/http.h"

namespace keelson::programs {

using checker::Kind;
using scenarios::CallResult;

namespace {

struct Redirect {
  std::string server;
  std::string target;
};

// Only a machine of the system is followed. A 303 says that the request was carried out, and so may
// a 301 or 302 to the same server.
std::optional<Redirect> redirect_in(const scenarios::HttpResponse& response,
                                    const std::string& from, const StoreRequests& requests) {
  const std::string* const location = response.header("Location");
  const bool asks_to_repeat = response.status == 307 || response.status == 308;
  if (location == nullptr) return std::nullopt;
  if (!asks_to_repeat && response.status != 301 && response.status != 302) return std::nullopt;
  std::string rest = location->substr(location->starts_with("http:") ? 5 : 0);
  if (!rest.starts_with('/')) return std::nullopt;
  rest = rest.starts_with("//") ? rest.substr(2) : from + rest;
  const std::size_t path = std::min(rest.find('/'), rest.size());
  const std::size_t port = std::min(rest.find(':'), path);
  const std::string host = rest.substr(0, port);
  for (const auto& [alias, machine] : requests.machine_names) {
    if (host != alias && host != machine) continue;
    const std::string server = machine + (port < path ? rest.substr(port, path - port) : ":80");
    if (server != from || asks_to_repeat) return Redirect{server, rest.substr(path)};
  }
  return std::nullopt;
}

}  // namespace

Trouble HttpStore::attempt(checker::Operation& operation, Deadline deadline) {
  const CallResult result = call_with_redirects(request_of(operation), deadline);
  operation.outcome =
      result.end == CallResult::End::never_sent ? checker::Outcome::fail : unanswered(operation);
  const bool is_answered = result.end == CallResult::End::answered;
  if (is_answered && take(result.response, operation)) {
    operation.outcome = checker::Outcome::ok;
    return "";
  }
  // A session stays with its own server while that is silent, since it may wake as a stale leader.
  if (requests_.followers_refuse && (is_answered || next_ != own_)) {
    next_ = next_server(requests_, next_);
  }
  if (!is_answered) return last_ + ": " + result.why;
  return unexpected_status(last_, result.response.status, result.response.body);
}

// The server that the session has left may refuse, but it must answer.
Trouble HttpStore::attempt_at_replicas(const checker::Operation& read, Deadline deadline) {
  if (next_ == own_) return "";
  const CallResult result = client_of(own_).call(request_of(read), deadline);
  if (result.end != CallResult::End::answered) return own_ + ": " + result.why;
  checker::Operation again = read;
  again.value.reset();
  return take(result.response, again) ? difference_at(own_, read, again.value) : "";
}

scenarios::HttpClient& HttpStore::client_of(const std::string& server) {
  constexpr auto kReplies = scenarios::HttpClient::Replies::any_valid;
  return clients_.try_emplace(server, env_.network, env_.scheduler, server, kReplies).first->second;
}

CallResult HttpStore::call_with_redirects(scenarios::HttpRequest request, Deadline deadline) {
  constexpr int kMostRedirects = 5;
  last_ = next_;
  for (int redirects = 0;; ++redirects) {
    CallResult result = client_of(last_).call(request, deadline);
    if (result.end != CallResult::End::answered || redirects == kMostRedirects) return result;
    const std::optional<Redirect> redirect = redirect_in(result.response, last_, requests_);
    if (!redirect) return result;
    last_ = redirect->server;
    // Some servers name only the leader.
    if (redirect->target.size() > 1) request.target = redirect->target;
  }
}

scenarios::HttpRequest HttpStore::request_of(const checker::Operation& operation) const {
  const std::string target = requests_.path + operation.key;
  if (operation.kind == Kind::read) return {.target = target};
  if (operation.kind == Kind::remove) return {.method = "DELETE", .target = target};
  return {.method = "PUT", .target = target, .body = *operation.value};
}

bool HttpStore::take(const scenarios::HttpResponse& response, checker::Operation& operation) const {
  constexpr int kNotFound = 404;
  if (response.status == kNotFound) return operation.kind != Kind::write;
  const bool is_good = response.status >= 200 && response.status < 300;
  if (is_good && operation.kind == Kind::read) operation.value = response.body;
  return is_good;
}

std::unique_ptr<Store> make_http(Env& env, const StoreRequests& requests,
                                 const std::string& server) {
  return std::make_unique<HttpStore>(env, requests, server);
}

}  // namespace keelson::programs
