// Tested by tests/real/server/test_service_manager.py.
#include "tools/server/serve.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdio>
#include <cstdlib>
#include <deque>
#include <filesystem>
#include <string_view>
#include <system_error>

#include "core/base/check.h"
#include "core/node/key_requirement.h"
#include "core/node/siblings.h"
#include "core/storage/sqlite_vfs.h"
#include "net/os_random.h"
#include "tools/common/build_id.h"
#include "tools/server/launch.h"
#include "tools/server/real_nodes.h"
#include "tools/server/start_failure.h"

namespace keelson::server {

namespace {

Result<void> record(RealNodes& nodes, const ServeOptions& options) {
  const NodeConfig& config = nodes.config(0);
  TRY(Bytes launch, describe_launch(options, config.connections_max));
  return nodes.record(0, {.shelf = {.directory = options.record_directory,
                                    .node = to_string(config.node_id),
                                    .bytes_max = options.record_bytes},
                          .build = std::string(build_id()),
                          .about = std::move(launch)});
}

bool uses_certificates(const Node& node, const Result<NodeConfig>& config) {
  return config && node.admin_keys().tls == (*config).admin_keys.tls &&
         node.certificate() == (*config).tls.certificate &&
         node.peer_certificate() == (*config).peer_tls.certificate;
}

void log_warnings(const ServeOptions& options, const NodeConfig& config, Env& env) {
  for (const std::string& warning : options.warnings) env.log.event("node", warning);
  warn_of_invalid_certificates(config, env.clock.wall_ms(), env.log);
  warn_of_open_listeners(config, env.log);
  if (!config.peer_secret.empty() && config.peer_secret == options.private_peer_secret) {
    env.log.event("node",
                  "admits no other machine, because access keys are required, and neither "
                  "--peer-secret-file nor --peer-cert is given");
  }
}

// A node that has lost its --credentials still has data to guard.
ServeOptions with_private_peer_secret(ServeOptions options) {
  std::error_code ignored;  // The node reports a directory that it cannot read.
  const bool has_required_keys =
      !options.config.allows_unsigned &&
      std::filesystem::exists(options.data_dir + "/" + key_requirement_file().path, ignored);
  if (!options.credentials_file.is_given() && !has_required_keys) return options;
  OsRandom random;
  options.private_peer_secret = random.identifier();
  options.private_peer_secret += random.identifier();
  return options;
}

void announce(const Node& node, EventLog& log, LogFormat log_format) {
  std::string addresses =
      fmt::format("serves s3 {} dynamodb {} sqs {} admin {} raft {}", node.address("s3"),
                  node.address("dynamodb"), node.address("sqs"), node.address("admin"),
                  node.address("raft"));
  if (!node.config().shared_listen.empty()) addresses += " shared " + node.address("shared");
  if (log_format == LogFormat::json) return log.event("node", addresses);
  const std::string line =
      fmt::format("keelson: {} {}\n", to_string(node.config().node_id), addresses);
  std::fputs(line.c_str(), stderr);
}

void report_start(EventLog& log) {
  if (const auto told = notify_of_start(); !told) log.event("node", told.error().message);
}

// Runs a node on each core until all have ended.
Result<void> serve_on_cores(const ServeOptions& options, const NodeConfig& config) {
  TRY(const DiskIo disk_io, parse_disk_io(options.disk_io));
  TRY(const LogFormat log_format, parse_log_format(options.log_format));
  SqliteVfs::allow_threads();
  Cores cores(config.cores);
  std::deque<RealNodes> loops;
  for (std::size_t core = 0; core < config.cores; ++core) {
    TRY(loops.emplace_back(&cores).add(config_of_core(config, core),
                                       directory_of_core(options.data_dir, core), disk_io,
                                       log_format));
  }
  std::atomic<std::size_t> accepted = 0;
  return run_on_threads(config.cores, [&](std::size_t core) {
    EventLog& log = loops[core].env(0).log;
    loops[core].when_accepted([&] {
      if (++accepted == config.cores) report_start(log);
    });
    if (core == 0) log_warnings(options, config, loops[core].env(0));
    const auto on_started = [&](const std::vector<Node*>& started) {
      Node& node = *started.front();
      if (core == 0) return announce(node, log, log_format);
      if (node.raft().core(GroupId(0)).configuration().find(node.config().node_id)) return;
      log.event("node", "gets no clients and no data until `keelsonctl growth on` admits it");
    };
    return loops[core].run(on_started, [&](const std::vector<Node*>& serving) {
      return renew(*serving.front(), log, to_config(options));
    });
  });
}

// Runs the node until it ends; whether it is to start again.
Result<bool> serve_once(const ServeOptions& options, const NodeConfig& config, bool is_first) {
  RealNodes nodes;
  TRY(const DiskIo disk_io, parse_disk_io(options.disk_io));
  TRY(const LogFormat log_format, parse_log_format(options.log_format));
  TRY(nodes.add(config, options.data_dir, disk_io, log_format));
  EventLog& log = nodes.env(0).log;
  if (is_first) log_warnings(options, config, nodes.env(0));
  if (is_first) nodes.when_accepted([&log] { report_start(log); });
  nodes.limit_clients();
  if (!options.record_directory.empty()) {
    const auto recorded = record(nodes, options);
    if (!recorded && is_first) return recorded.error();
    if (!recorded) log.event("recorder", "recording has stopped: " + recorded.error().message);
  }
  const auto on_started = [&](const std::vector<Node*>& started) {
    announce(*started.front(), log, log_format);
  };
  // What an operator may renew while the node runs; other flags wait for the next start.
  const auto on_hangup = [&](const std::vector<Node*>& serving) {
    if (!nodes.is_recorded(0)) return renew(*serving.front(), log, to_config(options));
    auto launch = describe_launch(options, nodes.config(0).connections_max);
    if (!launch) {
      nodes.tell(0, describe_failed_launch(launch.error()));
      return false;
    }
    // The node hears of it a moment later: whether it uses the files is seen by the next call.
    const bool is_used = uses_certificates(*serving.front(), to_config(options));
    nodes.tell(0, *std::move(launch));
    return is_used;
  };
  TRY(nodes.run(on_started, on_hangup));
  return nodes.is_to_start_anew(0);
}

// Returns 0 or an errno. A name that begins with '@' is in the abstract namespace.
int send_datagram(std::string_view name, std::string_view text) {
  sockaddr_un address = {};
  address.sun_family = AF_UNIX;
  if (name.size() > sizeof address.sun_path) return ENAMETOOLONG;
  name.copy(address.sun_path, name.size());
  if (name.starts_with('@')) address.sun_path[0] = '\0';
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
  const int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (sender < 0) return errno;
  const auto* const to = reinterpret_cast<const sockaddr*>(&address);
  const int error = sendto(sender, text.data(), text.size(), 0, to, size) < 0 ? errno : 0;
  close(sender);
  return error;
}

}  // namespace

Result<void> serve(const ServeOptions& given) {
  const ServeOptions options = with_private_peer_secret(given);
  TRY(NodeConfig config, to_config(options));
  TRY(check_is_mounted(options.data_dir));
  TRY(check_is_not_read_only("data-dir", options.data_dir));
  if (!options.record_directory.empty()) {
    TRY(check_is_not_read_only("record", options.record_directory));
  }
  TRY(check_no_core_is_missing(options.data_dir, to_string(config.node_id), config.cores));
  if (config.cores > 1) return serve_on_cores(options, config);
  for (bool is_first = true;; is_first = false) {
    TRY(const bool again, serve_once(options, config, is_first));
    if (!again) return {};
    // Whoever renews the files that flags name may not be through with them.
    if (auto renewed = to_config(options)) config = *std::move(renewed);
  }
}

void hold_back_reloads() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGHUP);
  CHECK(pthread_sigmask(SIG_BLOCK, &signals, nullptr) == 0);
}

Result<void> notify_of_start() {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  if (name == nullptr || *name == '\0') return {};
  const int error = send_datagram(name, "READY=1");
  if (error == 0) return {};
  return Error{ErrorCode::io_error, fmt::format("cannot report the start to NOTIFY_SOCKET {}: {}",
                                                name, std::generic_category().message(error))};
}

}  // namespace keelson::server
