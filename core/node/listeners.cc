// Tested by every scenario, and by tests/core/node/node_metrics_test.cc.
#include "core/node/listeners.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "core/http/browsers.h"
#include "core/runtime/address.h"
#include "core/runtime/task_group.h"
#include "core/transport/tls_network.h"

namespace keelson {

namespace {

// A drain's last requests get at least this long, unless the grace period itself leaves them less.
constexpr Duration kTimeOfLastRequests = std::chrono::seconds(1);

// What the user has set a listener's address by.
std::string setting_of(std::string_view listener) {
  return listener == kSharedListener ? "listen" : fmt::format("{}-listen", listener);
}

}  // namespace

Result<void> wait_to_listen(Env& env, Duration span, const std::function<Result<void>()>& listen) {
  constexpr Duration kTryAgainAfter = std::chrono::milliseconds(200);
  constexpr Duration kLogAgainAfter = std::chrono::seconds(5);
  const Deadline patience = Deadline::in(env.clock, span);
  Instant tell_at = env.clock.now();
  while (true) {
    auto listening = listen();
    if (listening || listening.error().code != ErrorCode::unavailable) return listening;
    if (env.clock.now() >= patience.at) return listening;
    if (env.clock.now() >= tell_at) {
      env.log.event("node", "waits: " + listening.error().message);
      tell_at = env.clock.now() + kLogAgainAfter;
    }
    if (env.stop_requested.wait(Deadline::in(env.clock, kTryAgainAfter))) return listening;
  }
}

void warn_of_loopback(EventLog& log, std::string_view listener, const Address& asked,
                      const Address& used) {
  const auto asked_parts = split_address(asked);
  const auto used_parts = split_address(used);
  if (!asked_parts || !used_parts || is_loopback(*asked_parts) || !is_loopback(*used_parts)) return;
  log.event("node", fmt::format("{0}: {1} is {2} on this machine (see /etc/hosts), where no other "
                                "machine reaches it: give --{0} an address",
                                setting_of(listener), asked, used));
}

// Port 0 is never in use, and the system might choose one that a later listener needs.
void BoundPorts::want(std::string listener, Address address, bool is_optional) {
  const auto parts = split_address(address);
  if (!parts || parts->port == 0) return;
  wanted_.push_back({std::move(listener), std::move(address), is_optional});
}

Result<void> BoundPorts::bind() {
  CHECK(bound_.empty());
  for (const auto& [listener, address, is_optional] : wanted_) {
    auto port = network_.listen(address);
    if (port) {
      bound_[address] = *std::move(port);
    } else if (!is_optional || port.error().code != ErrorCode::unavailable) {
      release();
      return Error{port.error().code,
                   fmt::format("{}: {}", setting_of(listener), port.error().message)};
    }
  }
  return {};
}

Result<std::unique_ptr<Listener>> BoundPorts::listen(const Address& address) {
  auto held = bound_.extract(address);
  if (held.empty()) return network_.listen(address);
  return std::move(held.mapped());
}

Result<void> Listeners::open(const ListenerEntry& entry) {
  auto open = std::make_unique<Open>();
  api::HttpHandler* handler = &entry.handler;
  if (entry.probes) {
    open->probes = std::make_unique<api::Probes>(
        env_.clock, &leadership_, metrics_,
        api::ProbeOptions{
            .style = *entry.probes, .listener = entry.name, .budget = limits_.probe_budget});
    open->probed = std::make_unique<api::ProbedHandler>(*open->probes, entry.handler);
    handler = open->probed.get();
  }
  api::HttpServerOptions options;
  options.listener = entry.name;
  options.memory = limits_.memory;
  options.reads_ahead = true;
  options.connections_limit = limits_.connections_max;
  if (const api::Probes* const probes = open->probes.get()) {
    options.spare_connections = std::min(options.spare_connections, limits_.connections_max);
    // The shared listener has the console's probes, too.
    options.is_probe = [probes](const api::HttpRequest& head) {
      return probes->owns(head) || head.raw_path.starts_with("/admin/healthz");
    };
  }
  if (entry.is_sandboxed) options.finish_response = api::sandbox;
  options.handle_time = limits_.handle_time;
  options.long_wait_time = entry.wait_time;
  if (entry.wait_time > Duration::zero()) {
    options.long_waits = entry.awaited == nullptr ? &entry.handler : entry.awaited;
  }
  if (entry.tls != nullptr && !entry.tls->empty()) {
    open->tls = std::make_unique<raft::TlsNetwork>(network_, env_.clock, *entry.tls);
  }
  if (open->tls || !entry.proxies.empty()) {
    options.describe_client = [proxies = entry.proxies](const Connection& connection,
                                                        api::HttpRequest& request) {
      request.tls_version = raft::TlsNetwork::version_of(connection);
      request.is_secure = !request.tls_version.empty();
      proxies.apply(request);
    };
  }
  Network& network = open->tls ? *open->tls : network_;
  open->server = std::make_unique<api::HttpServer>(env_.clock, env_.scheduler, network, *handler,
                                                   metrics_, std::move(options));
  if (auto started = open->server->start(entry.address); !started) {
    return Error{started.error().code,
                 fmt::format("{}: {}", setting_of(entry.name), started.error().message)};
  }
  const bool is_new = open_.emplace(entry.name, std::move(open)).second;
  CHECK(is_new);
  return {};
}

Result<void> Listeners::open_or_skip(const ListenerEntry& entry) {
  auto opened = open(entry);
  if (opened || opened.error().code != ErrorCode::unavailable) return opened;
  env_.log.event("node", opened.error().message + "; skipping this default, as --listen is set");
  return {};
}

Address Listeners::address(const std::string& name) const {
  return open_.contains(name) ? open_.at(name)->server->address() : "none";
}

bool Listeners::has_tls(const std::string& name) const {
  return open_.contains(name) && open_.at(name)->tls != nullptr;
}

void Listeners::begin_drain() {
  for (const auto& [name, open] : open_) open->server->begin_drain();
}

void Listeners::cut_requests() {
  for (const auto& [name, open] : open_) open->server->cut_requests();
}

void Listeners::drain(Deadline deadline) {
  TaskGroup draining(env_.scheduler);
  for (const auto& [name, open] : open_) {
    draining.spawn("drain listener", [this, &name = name, &server = *open->server, deadline] {
      server.await_requests(Deadline{deadline.at - kTimeOfLastRequests});
      if (!server.drain(deadline)) {
        SOMETIMES(env_.marks, "node: requests cut off by the drain's deadline");
        env_.log.event(name, "requests were cut off by the drain's deadline");
      }
    });
  }
  (void)draining.join(Deadline::never());  // Each has the deadline itself.
}

std::size_t Listeners::connections() const {
  std::size_t count = 0;
  for (const auto& [name, open] : open_) count += open->server->connection_count();
  return count;
}

}  // namespace keelson
