// Tested by every scenario, and by tests/real/.
#include "admin/run_node.h"

#include "admin/admin_listener.h"
#include "admin/audit/audit_file.h"
#include "admin/node_control.h"
#include "admin/operations/owner_names.h"
#include "core/node/key_requirement.h"
#include "core/node/siblings.h"
#include "core/repair/value_repair.h"
#include "core/runtime/address.h"

namespace keelson {

namespace {

bool is_on_loopback(const Address& address) {
  const auto parts = split_address(address);
  return parts && is_loopback(*parts);
}

bool shares_console(const NodeConfig& config) {
  return !config.shared_listen.empty() && config.shared_console_refusal.empty();
}

admin::AdminSettings admin_settings(const Node& node) {
  const NodeConfig& config = node.config();
  const bool is_loopback = is_on_loopback(config.admin_listen) &&
                           (!shares_console(config) || is_on_loopback(config.shared_listen));
  const auto lacks_keys = [&node] { return node.key_requirement().use() == raft::KeyUse::lacks; };
  return {.access = {.is_loopback = is_loopback,
                     .tokens = &node.admin_tokens(),
                     .pages = *api::TrustedPages::parse(config.allowed_origins),
                     .lacks_keys = lacks_keys},
          .insecure_cookies = config.admin_insecure_cookies,
          .s3 = node.s3(),
          .region = node.s3().region,
          .checks_signatures = node.key_requirement().use() != raft::KeyUse::open};
}

// What is below /admin where everything shares one address: the console with its probes, or the
// reason why it is not there.
class SharedConsole : public api::HttpHandler {
 public:
  SharedConsole(Env& env, Node& node, api::HttpHandler& console)
      : refusal_(node.config().shared_console_refusal),
        probes_(env.clock, &node.siblings(), node.metrics(),
                {.style = api::ProbeStyle::admin,
                 .listener = std::string(kSharedListener),
                 .budget = node.config().probe_timeout}),
        probed_(probes_, console) {}

  api::HttpHandler& handler_of(const api::HttpRequest& head) override {
    return refusal_.empty() || probes_.owns(head) ? probed_.handler_of(head) : *this;
  }
  api::HttpResponse handle(const api::HttpRequest&, Deadline) override {
    return api::json_error(403, "forbidden", refusal_);
  }

 private:
  const std::string refusal_;
  api::Probes probes_;
  api::ProbedHandler probed_;
};

}  // namespace

Result<void> run_node(Env& env, const NodeConfig& config, const RunNodeHooks& hooks) {
  TRY(check_routes(hooks.routes));
  // Declared before the node, whose connections use them until it is gone.
  admin::AuditFile audit_file(env, config.disk_reserve_bytes);
  std::unique_ptr<admin::NodeControl> control;
  std::unique_ptr<admin::AdminListener> listener;
  std::unique_ptr<RoutedHandler> routed;
  std::unique_ptr<SharedConsole> shared;
  Node node(env, config, hooks.observer);
  const auto end = [&node]() -> Result<void> {
    if (node.reason_to_stop()) return *node.reason_to_stop();
    return {};
  };
  if (hooks.has_admin_port) node.expect_listener("admin", config.admin_listen);
  TRY(const bool serves, node.start(hooks.on_waiting));
  if (!serves) return end();
  node.value_repair().name_keys_by(admin::row_names(env.clock, node.coordinator()));

  control = std::make_unique<admin::NodeControl>(env, node, hooks.disk_size);
  listener = std::make_unique<admin::AdminListener>(
      admin::AdminGround{.clock = node.clock(),
                         .scheduler = env.scheduler,
                         .random = env.random,
                         .log = env.log,
                         .view = *control,
                         .control = *control,
                         .store = node.coordinator(),
                         .keys = node.admin_keys(),
                         .console = hooks.console,
                         .queues = &node.queues(),
                         .heat = &node.heat(),
                         .placement = &node.placement(),
                         .recovery = &node.recovery(),
                         .machine_clock = &env.clock,
                         .majority_clock = &node.majority_clock(),
                         .audit_file = config.stores_audit ? &audit_file : nullptr},
      admin_settings(node));
  node.serve_admin_calls([&listener, &control](NodeId from, Bytes request) {
    if (auto reply = control->serve_backup_part(request)) return *std::move(reply);
    return listener->serve_peer(from, request);
  });
  TRY(const auto proxies, access::TrustedProxies::parse(config.trusted_proxies));
  routed = std::make_unique<RoutedHandler>(env.clock, node, hooks.routes, listener->handler());
  const ListenerEntry entry{.name = "admin",
                            .address = config.admin_listen,
                            .handler = *routed,
                            .probes = api::ProbeStyle::admin,
                            .tls = &node.admin_keys().tls,
                            .proxies = proxies};
  const auto serving = hooks.has_admin_port ? node.serve(entry) : Result<void>();
  if (!serving && env.stop_requested.is_set()) return end();
  if (!serving) return serving.error();
  if (!config.shared_listen.empty()) {
    shared = std::make_unique<SharedConsole>(env, node, listener->handler());
    node.share_address_with(*shared);
  }

  // This holds snapshots of the node's state, so it is declared after the node.
  admin::BackupParts parts(env, config.node_id, node.raft(), node.state(),
                           std::bind_front(&Node::call_admin, &node));
  control->gather_by(parts);

  if (hooks.on_started) hooks.on_started(node);
  (void)env.stop_requested.wait(Deadline::never());
  node.begin_drain();
  if (hooks.on_stopping) hooks.on_stopping();
  // An excluded node must acknowledge nothing more.
  const Duration patience = node.reason_to_stop() ? Duration::zero() : config.drain_timeout;
  node.drain(Deadline::in(env.clock, patience), hooks.on_drained);
  env.log.event("node", "stopped cleanly");
  return end();
}

}  // namespace keelson
