// Tested by the scenario admin.
#include "scenarios/node/clients/admin_client.h"

#include <fmt/format.h>

#include <utility>

#include "scenarios/node/clients/exchange.h"
#include "scenarios/node/cluster/cluster.h"
#include "sim/world.h"

namespace keelson::scenarios {

namespace {

using std::chrono::milliseconds;

constexpr Duration kSendingTime = milliseconds(1200);
constexpr Duration kBetweenSendings = milliseconds(20);
constexpr std::uint32_t kForgetsPerMillion = 60'000;
// Whoever has been told so often that nobody knows will not be told otherwise.
constexpr std::size_t kSendingsMost = 6;

// "x" of "admin_session=x; Path=/admin; ...", or nothing.
std::string cookie_in(const HttpField& field, const std::string& name) {
  if (!field.has_name("Set-Cookie") || !field.value.starts_with(name + "=")) return {};
  const std::size_t begin = name.size() + 1;
  return field.value.substr(begin, field.value.find(';') - begin);
}

HttpRequest to_http(const AdminRequest& request, const AdminSession& session) {
  HttpRequest encoded{.method = request.method,
                      .target = "/admin/api/v1/" + request.endpoint,
                      .headers = {{"Content-Type", "application/json"}},
                      .body = request.body};
  if (!session.token.empty()) {
    const std::string& planted = session.csrf_cookie.empty() ? session.csrf : session.csrf_cookie;
    encoded.headers.push_back(
        {"Cookie", fmt::format("admin_session={}; admin_csrf={}", session.token, planted)});
    if (!session.csrf.empty()) encoded.headers.push_back({"X-Admin-CSRF", session.csrf});
  }
  if (!request.bearer.empty()) {
    encoded.headers.push_back({"Authorization", "Bearer " + request.bearer});
  }
  if (!request.token.empty()) encoded.headers.push_back({"Idempotency-Key", request.token});
  return encoded;
}

}  // namespace

AdminClient::AdminClient(Env& env, sim::Machine& machine, sim::ChoiceStream& chance,
                         std::size_t nodes)
    : env_(env), machine_(machine), chance_(chance), nodes_(nodes) {}

std::string AdminClient::new_token() {
  return to_hex(env_.random.identifier());
}

AdminSending AdminClient::begin(std::size_t node, std::string what) {
  AdminSending sending{.node = node,
                       .what = std::move(what),
                       .incarnations = {},
                       .start = machine_.world().now(),
                       .end = {}};
  for (std::size_t each = 1; each <= nodes_; ++each) {
    sending.incarnations.push_back(
        machine_.world().machine(fmt::format("n{}", each)).incarnation());
  }
  return sending;
}

AdminSending AdminClient::send(std::size_t node, const AdminRequest& request,
                               const AdminSession& session) {
  AdminSending sending = begin(node, request.method + ' ' + request.endpoint);
  Manners manners;
  if (chance_.chance(kForgetsPerMillion)) manners.kind = Manners::Kind::leave;
  const auto read = [&](Exchange& got) {
    sending.may_have_happened = got.outcome == Outcome::unknown && got.violation.empty();
    got.outcome = got.status != 0 ? Outcome::ok : Outcome::unknown;
    return got.status != 0 ? fmt::format("{} {}", got.status, got.response.body) : got.why;
  };
  const Exchange got =
      send_request(env_, {machine_.world(), node, kAdminPort, Endpoint::Access::direct},
                   to_http(request, session), Deadline::in(env_.clock, kSendingTime),
                   {manners, &connections_[node],
                    fmt::format("{} {} by {}", sending.what, request.body, session.who), read});
  sending.end = machine_.world().now();
  sending.status = got.status;
  sending.violation = got.violation;
  if (got.status == 0) return sending;
  sending.body = got.response.body;
  if (const std::string* const id = got.response.header("X-Request-Id")) sending.request_id = *id;
  sending.was_replayed = got.response.header("Idempotent-Replayed") != nullptr;
  const bool is_unknown = sending.body.find(R"("outcome":"unknown")") != Bytes::npos;
  sending.may_have_happened = request.method != "GET" && got.status >= 500 && is_unknown;
  if (got.status == 503 && got.response.header("Retry-After") == nullptr) {
    sending.violation = "503 without Retry-After";
  }
  return sending;
}

AdminAnswer AdminClient::ask(AdminRequest request, const AdminSession& session, Duration patience) {
  const Deadline deadline = Deadline::in(env_.clock, patience);
  if (request.method != "GET") request.token = new_token();
  AdminAnswer answer;
  bool may_have_happened = false;
  while (true) {
    answer.sendings.push_back(send(node_, request, session));
    const AdminSending& latest = answer.sendings.back();
    if (latest.was_admitted()) {
      answer.outcome = Outcome::ok;
      return answer;
    }
    may_have_happened = may_have_happened || latest.may_have_happened;
    node_ = 1 + node_ % nodes_;
    // What is refused is not a matter of the node, and a session that is over does not come back.
    if (latest.status == 401 || latest.status == 403) break;
    if (answer.sendings.size() == kSendingsMost) break;
    if (env_.clock.now() + kBetweenSendings >= deadline.at) break;
    env_.scheduler.sleep_for(kBetweenSendings);
  }
  answer.outcome = may_have_happened ? Outcome::unknown : Outcome::fail;
  return answer;
}

AdminSession AdminClient::log_in(const std::string& who, std::vector<AdminSending>& sendings) {
  const std::size_t node = any_node();
  const AdminRequest request{
      .method = "POST",
      .endpoint = "auth/login",
      .body = fmt::format(R"({{"access_key":"{0}","secret_key":"the secret of {0}"}})", who)};
  AdminSending sending = begin(node, "POST auth/login");
  const Exchange result = send_request(
      env_, {machine_.world(), node, kAdminPort, Endpoint::Access::direct}, to_http(request, {}),
      Deadline::in(env_.clock, kSendingTime), {.connection = &connections_[node]});
  sending.end = machine_.world().now();
  if (result.end != CallResult::End::answered) return {};
  AdminSession session{.who = who, .token = {}, .csrf = {}};
  sending.status = result.response.status;
  for (const HttpField& field : result.response.headers) {
    if (field.has_name("X-Request-Id")) sending.request_id = field.value;
    if (session.token.empty()) session.token = cookie_in(field, "admin_session");
    if (session.csrf.empty()) session.csrf = cookie_in(field, "admin_csrf");
  }
  sendings.push_back(std::move(sending));
  return session.token.empty() ? AdminSession{} : session;
}

}  // namespace keelson::scenarios
