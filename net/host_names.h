// HostNames: asks the machine's resolver (/etc/hosts, DNS) for the addresses of a host.
//
// getaddrinfo() may take as long as a name server likes, so a thread of its own waits for it, and
// is left alone if nobody wants the answer any more. While no name server answers, a host keeps
// the addresses that it had last, so that an outage of DNS does not keep running nodes apart.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/runtime/scheduler.h"
#include "net/reactor.h"
#include "net/socket_address.h"

namespace keelson {

class HostNames {
 public:
  // Both outlive this object.
  HostNames(Reactor& reactor, Scheduler& scheduler);
  ~HostNames();
  HostNames(const HostNames&) = delete;
  HostNames& operator=(const HostNames&) = delete;

  // In the order in which they are to be tried, at least one. Calls for one host share a lookup.
  // Suspends. Errors: invalid_argument (no such host), timed_out.
  Result<std::vector<SocketAddress>> find(const std::string& host, std::uint16_t port,
                                          Deadline deadline);

 private:
  struct Found {
    std::vector<SocketAddress> addresses;  // Without a port.
    std::string failure;                   // Why there is none.
    bool is_answer = true;                 // False if the resolver could not find out.
  };
  struct Lookup;
  struct WayBack;

  // On a thread of its own.
  static Found ask_resolver(const std::string& host);
  void begin(const std::string& host);
  void finish(const std::string& host, const Found& found);

  const Clock& clock_;
  Scheduler& scheduler_;
  const std::shared_ptr<WayBack> way_back_;
  std::map<std::string, std::shared_ptr<Lookup>> under_way_;
  std::map<std::string, Found> last_answers_;  // Only those with addresses.
};

// Whether the text can be the name of a host: "db-1.example.org", not "1.2.3".
bool is_host_name(const std::string& text);

}  // namespace keelson
