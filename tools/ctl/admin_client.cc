// Tested by tests/real/operations/operator_test.py and tests/real/operations/ctl_test.py.
#include "tools/ctl/admin_client.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <netdb.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "core/base/check.h"
#include "core/http/http_parser.h"
#include "core/transport/tls_stream.h"

namespace keelson::ctl {

namespace {

// The server itself answers within ten seconds; a piece of a backup may take as long.
constexpr Duration kPatience = std::chrono::seconds(30);
constexpr std::size_t kReadBytes = 256 * 1024;

Error wrong_url(const std::string& url, std::string_view what) {
  return {ErrorCode::invalid_argument, fmt::format("--admin: '{}' {}", url, what)};
}

// The other listeners of a node, and other servers, answer too: in XML, or in JSON of another type.
Result<void> expect_admin_answer(const api::HttpResponse& response, const std::string& url) {
  // What is done and has nothing to say is of no type.
  if (response.status == 204 && response.headers.find("X-Admin-Role") != nullptr) return {};
  const std::string_view type = response.headers.get("Content-Type");
  if (type.starts_with("application/json") || type == "application/octet-stream") return {};
  // The HTTP server itself answers in plain text when it is too busy to ask the listener.
  if (response.status >= 500 && type.starts_with("text/plain")) {
    return Error{ErrorCode::unavailable, fmt::format("{}: {}", url, response.body)};
  }
  return Error{
      ErrorCode::invalid_argument,
      fmt::format("{} answers, but is not an admin listener (HTTP {}, {}): give --admin the "
                  "address that the node has as --admin-listen",
                  url, response.status, type.empty() ? "no type" : type)};
}

}  // namespace

Result<AdminAddress> parse_admin_url(const std::string& url) {
  const bool is_https = url.starts_with("https://");
  if (!is_https && !url.starts_with("http://")) {
    return wrong_url(url, "is not of the form http://HOST:PORT or https://HOST:PORT");
  }
  std::string host = url.substr(url.find("//") + 2);
  host = host.substr(0, host.find('/'));
  const std::size_t colon = host.rfind(':');
  if (colon == std::string::npos) return wrong_url(url, "has no port");
  const std::string name = host.substr(0, colon);
  addrinfo hints{};
  hints.ai_family = AF_INET;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int failed = getaddrinfo(name.c_str(), nullptr, &hints, &found);
  if (failed != 0) {
    return wrong_url(url, fmt::format("names an unknown host: {}", gai_strerror(failed)));
  }
  char text[INET_ADDRSTRLEN];
  const auto* const address = reinterpret_cast<const sockaddr_in*>(found->ai_addr);
  inet_ntop(AF_INET, &address->sin_addr, text, sizeof(text));
  freeaddrinfo(found);
  return AdminAddress{.address = text + host.substr(colon), .host = host, .is_https = is_https};
}

AdminClient::AdminClient(Reactor& reactor, Scheduler& scheduler, AdminAddress address,
                         std::string token, std::unique_ptr<ServerTls> tls)
    : reactor_(reactor), network_(reactor, scheduler), address_(std::move(address)),
      token_(std::move(token)), tls_(std::move(tls)) {
  CHECK(address_.is_https == (tls_ != nullptr));
}

Result<AdminAnswer> AdminClient::get(const std::string& endpoint) {
  auto answer = send("GET", endpoint, "");
  if (answer || answer.error().code != ErrorCode::timed_out) return answer;
  return Error{ErrorCode::unavailable,
               fmt::format("{} has not answered in time", address_.url())};
}

Result<AdminAnswer> AdminClient::post(const std::string& endpoint, const std::string& body) {
  return send("POST", endpoint, body);
}

bool AdminClient::is_listening() {
  const auto connection =
      network_.connect(address_.address, Deadline::in(reactor_.clock(), std::chrono::seconds(1)));
  return connection.has_value();
}

Deadline AdminClient::patience() const {
  return {std::min(give_up_at_, Deadline::in(reactor_.clock(), kPatience).at)};
}

// Before a request is sent: whatever fails here, nothing has happened.
Result<std::unique_ptr<Connection>> AdminClient::connect() {
  auto connection = network_.connect(address_.address, patience());
  if (!connection) {
    return Error{ErrorCode::unavailable,
                 fmt::format("cannot connect to {} ({}): is the node running, and is this its "
                             "admin listener?",
                             address_.url(), connection.error().message)};
  }
  if (tls_ == nullptr) return connection;
  auto secured = tls_->dial(*std::move(connection), address_.name(), patience());
  if (secured) return secured;
  const bool is_refused = secured.error().code == ErrorCode::invalid_argument;
  return Error{
      is_refused ? ErrorCode::invalid_argument : ErrorCode::unavailable,
      fmt::format(
          "{}: {}{}", address_.url(), secured.error().message,
          is_refused ? "; give --ca-file with the authority that signed its certificate" : "")};
}

Result<AdminAnswer> AdminClient::send(const std::string& method, const std::string& endpoint,
                                      const std::string& body,
                                      const std::function<Result<void>(BytesView)>& take) {
  TRY(const auto connection, connect());
  api::HttpRequest request;
  request.method = method;
  request.set_target("/admin/api/v1/" + endpoint);
  request.headers.add("Host", address_.host);
  request.headers.add("Connection", "close");
  if (!token_.empty()) request.headers.add("Authorization", "Bearer " + token_);
  if (method != "GET") request.headers.add("Content-Type", "application/json");
  request.body = body;
  std::string octets;
  api::serialize(request, octets);
  TRY(connection->write(octets, patience()));

  api::HttpResponseParser parser;
  std::string buffer(kReadBytes, '\0');
  Bytes unused;  // Of what was read: half a line.
  while (!parser.done()) {
    TRY(const std::size_t count, connection->read(std::span(buffer), patience()));
    unused.append(buffer, 0, count);
    for (std::size_t used = 1; used > 0 && !unused.empty() && !parser.done() && !parser.error();) {
      used = parser.put(unused);
      unused.erase(0, used);
    }
    if (count == 0 && !parser.error()) parser.put_end();
    if (parser.error()) {
      return Error{
          ErrorCode::connection_lost,
          fmt::format("{} closed the connection early: is it an admin listener, and does it {}?",
                      address_.url(), tls_ == nullptr ? "speak plain HTTP" : "speak HTTPS")};
    }
    if (take && parser.response().status == 200) {
      TRY(take(std::exchange(parser.response().body, {})));
    }
  }
  TRY(expect_admin_answer(parser.response(), address_.url()));
  return AdminAnswer{parser.response().status, std::move(parser.response().body)};
}

struct ServerTls::Context {
  SSL_CTX* const context = SSL_CTX_new(TLS_client_method());
  ~Context() { SSL_CTX_free(context); }
};

ServerTls::ServerTls(std::unique_ptr<Context> context) : context_(std::move(context)) {}

ServerTls::~ServerTls() = default;

Result<std::unique_ptr<ServerTls>> ServerTls::make(const std::string& ca_file) {
  auto made = std::make_unique<Context>();
  SSL_CTX* const context = made->context;
  CHECK(context != nullptr);
  CHECK(SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION) == 1);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // A certificate that stands in the file is trusted itself, whoever has signed it.
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  const int loaded = ca_file.empty() ? SSL_CTX_set_default_verify_paths(context)
                                     : SSL_CTX_load_verify_file(context, ca_file.c_str());
  if (loaded != 1) {
    return Error{ErrorCode::invalid_argument,
                 "--ca-file: " + ca_file + " has no certificates in PEM: " + raft::tls_reason()};
  }
  return std::unique_ptr<ServerTls>(new ServerTls(std::move(made)));
}

Result<std::unique_ptr<Connection>> ServerTls::dial(std::unique_ptr<Connection> stream,
                                                    const std::string& host, Deadline deadline) {
  auto secured = std::make_unique<raft::TlsStream>(context_->context, std::move(stream));
  SSL* const ssl = secured->ssl();
  SSL_set_connect_state(ssl);
  X509_VERIFY_PARAM* const demanded = SSL_get0_param(ssl);
  if (X509_VERIFY_PARAM_set1_ip_asc(demanded, host.c_str()) != 1) {  // No address, hence a name.
    X509_VERIFY_PARAM_set_hostflags(demanded, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    CHECK(X509_VERIFY_PARAM_set1_host(demanded, host.data(), host.size()) == 1);
    CHECK(SSL_set_tlsext_host_name(ssl, host.c_str()) == 1);
  }
  TRY(secured->shake_hands(deadline));
  return std::unique_ptr<Connection>(std::move(secured));
}

}  // namespace keelson::ctl
