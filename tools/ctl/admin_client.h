// The admin API as keelsonctl asks it: one request a connection, over the production network, and
// over TLS where the address says https. Called on a fiber.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/runtime/network.h"
#include "net/reactor.h"
#include "net/socket_network.h"

namespace keelson::ctl {

// ServerTls: HTTPS to an admin listener. The server must show a certificate for the host that was
// asked for, signed by somebody who is trusted here; this side shows none.
class ServerTls {
 public:
  // `ca_file` has the authorities in PEM, or the server's own certificate; empty: those that the
  // machine trusts. Errors: invalid_argument.
  static Result<std::unique_ptr<ServerTls>> make(const std::string& ca_file);
  ~ServerTls();

  // `host` is a DNS name or an address, without a port. Errors: invalid_argument (the server is not
  // who it should be, or speaks no TLS), connection_lost, timed_out.
  Result<std::unique_ptr<Connection>> dial(std::unique_ptr<Connection> stream,
                                           const std::string& host, Deadline deadline);

 private:
  struct Context;
  explicit ServerTls(std::unique_ptr<Context> context);

  const std::unique_ptr<Context> context_;
};

struct AdminAddress {
  Address address;   // As the network takes it.
  std::string host;  // For the Host field, as the operator wrote it.
  bool is_https = false;

  std::string url() const { return (is_https ? "https://" : "http://") + host; }
  // Without the port: what the server's certificate must be for.
  std::string name() const { return host.substr(0, host.rfind(':')); }
};

// Of "http://HOST:PORT" or "https://HOST:PORT". Resolves the host, which may take a while. Errors:
// invalid_argument.
Result<AdminAddress> parse_admin_url(const std::string& url);

struct AdminAnswer {
  int status = 0;
  std::string body;
};

class AdminClient {
 public:
  // The references outlive the client; `token` may be empty. `tls` is there if the address is
  // https.
  AdminClient(Reactor& reactor, Scheduler& scheduler, AdminAddress address, std::string token,
              std::unique_ptr<ServerTls> tls);

  // No answer is waited for any longer than until then.
  void give_up_at(Instant at) { give_up_at_ = at; }

  // Errors: unavailable (nothing has happened), invalid_argument (the server is not who it should
  // be, and was told nothing).
  Result<AdminAnswer> get(const std::string& endpoint);
  // Errors: unavailable (the node surely has not been asked), timed_out and connection_lost (it may
  // have been).
  Result<AdminAnswer> post(const std::string& endpoint, const std::string& body);
  // The same, by any method. If `take` is given, it gets a 200's body piece by piece; that of
  // another status is in the answer. Further errors: what `take` returns, and connection_lost when
  // the body did not come to its end.
  Result<AdminAnswer> send(const std::string& method, const std::string& endpoint,
                           const std::string& body,
                           const std::function<Result<void>(BytesView)>& take = {});

  // Whether somebody accepts connections there.
  bool is_listening();

 private:
  Result<std::unique_ptr<Connection>> connect();
  Deadline patience() const;

  Reactor& reactor_;
  Instant give_up_at_ = Deadline::never().at;
  SocketNetwork network_;
  const AdminAddress address_;
  const std::string token_;
  const std::unique_ptr<ServerTls> tls_;
};

}  // namespace keelson::ctl
