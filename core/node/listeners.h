// Listeners: the HTTP listeners of a node. An entry is all that one needs: a name, an address, what
// answers, and which paths its probes have; limits and metrics are the same for all.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/access/trusted_proxies.h"
#include "core/http/http_server.h"
#include "core/http/metrics.h"
#include "core/kv/store.h"
#include "core/probe/probe.h"
#include "core/runtime/env.h"
#include "core/transport/peer_tls.h"

namespace keelson {

// The listener where S3, DynamoDB and SQS share one address.
inline constexpr std::string_view kSharedListener = "shared";

struct ListenerEntry {
  std::string name;  // "s3": a label of metrics, and of errors.
  Address address;
  api::HttpHandler& handler;  // Outlives the listeners.
  // The probes that stand before the handler; nothing: there are none.
  std::optional<api::ProbeStyle> probes = {};
  // How much longer than others a request may take, as its client wants to wait.
  Duration wait_time = Duration::zero();
  // The adapter behind `handler` whose clients may wait for so long. Null: those of all may.
  const api::HttpHandler* awaited = nullptr;
  // The certificate and key for HTTPS, which may be renewed in place. Null or empty: plain HTTP.
  // Outlives the listeners.
  const raft::TlsMaterial* tls = nullptr;
  access::TrustedProxies proxies = {};
  bool is_sandboxed = false;  // See api::sandbox().
};

struct ListenerLimits {
  std::size_t connections_max;  // Of each listener.
  Duration handle_time;  // From a request to its answer, or to the next step of one that streams.
  Duration probe_budget;
  api::RequestMemory* memory = nullptr;  // All listeners share it.
};

// Calls `listen` until it succeeds or fails for good. After a reboot the machine may not have its
// address yet, an earlier process may still have the port, and the name server may not answer: a
// node that gave up would be missing until somebody looks. Says in the log what is awaited. Errors:
// those of `listen`; unavailable after `span`, and when env.stop_requested is set meanwhile.
Result<void> wait_to_listen(Env& env, Duration span, const std::function<Result<void>()>& listen);

// /etc/hosts may say of a name what only this machine can use: `asked` was to be listened on, and
// `used` is.
void warn_of_loopback(EventLog& log, std::string_view listener, const Address& asked,
                      const Address& used);

// BoundPorts: a network that holds ports until their listeners open. A node binds all its ports
// before it takes part in Raft, so that it never votes, leads or is ready while it waits for one.
class BoundPorts : public Network {
 public:
  // `network` outlives this object.
  explicit BoundPorts(Network& network) : network_(network) {}

  void want(std::string listener, Address address, bool is_optional);
  // Binds all that are wanted, or none: nobody would answer at the others during a wait. An
  // optional one may be missing. Errors: as Listeners::open().
  Result<void> bind();
  void release() { bound_.clear(); }

  Result<std::unique_ptr<Listener>> listen(const Address& address) override;
  Result<std::unique_ptr<Connection>> connect(const Address& address, Deadline deadline) override {
    return network_.connect(address, deadline);
  }

 private:
  struct Wanted {
    std::string listener;
    Address address;
    bool is_optional = false;
  };

  Network& network_;
  std::vector<Wanted> wanted_;
  std::map<Address, std::unique_ptr<Listener>> bound_;
};

class Listeners {
 public:
  // The references outlive this object.
  Listeners(Env& env, const ListenerLimits& limits, kv::Leadership& leadership,
            api::Metrics& metrics)
      : Listeners(env, limits, leadership, metrics, env.network) {}
  Listeners(Env& env, const ListenerLimits& limits, kv::Leadership& leadership,
            api::Metrics& metrics, Network& network)
      : env_(env), network_(network), limits_(limits), leadership_(leadership), metrics_(metrics) {}

  // Begins to serve. Errors: those of Network::listen, the message naming the listener. REQUIRES:
  // no other has this name.
  Result<void> open(const ListenerEntry& entry);
  // The same, but an address that is in use is only logged.
  Result<void> open_or_skip(const ListenerEntry& entry);

  // Clients are sent away, each with its next answer, and everybody is still served.
  void begin_drain();

  // Breaks off the requests that are under way. Never suspends.
  void cut_requests();

  // Ends all at once, each gracefully, or by the deadline. Each listens on until the answers
  // to its present requests have arrived. REQUIRES: begin_drain() was called.
  void drain(Deadline deadline);

  // Returns "none" for a listener that is not open.
  Address address(const std::string& name) const;
  bool has_tls(const std::string& name) const;
  std::size_t connections() const;

 private:
  struct Open {
    std::unique_ptr<Network> tls;
    std::unique_ptr<api::Probes> probes;
    std::unique_ptr<api::ProbedHandler> probed;
    // Last, so that connections end before what answers them.
    std::unique_ptr<api::HttpServer> server;
  };

  Env& env_;
  Network& network_;
  const ListenerLimits limits_;
  kv::Leadership& leadership_;
  api::Metrics& metrics_;
  std::map<std::string, std::unique_ptr<Open>> open_;
};

}  // namespace keelson
