#include "tools/server/real_nodes.h"

#include <fmt/format.h>
#include <sys/resource.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "admin/static_bundle.h"
#include "core/node/readiness.h"
#include "net/tls/tls_chance.h"
#include "tools/server/crash_trace.h"
#include "tools/server/launch.h"
#include "tools/server/start_failure.h"

namespace keelson::server {

namespace {

constexpr std::size_t kDescriptorsKept = 128;  // By each node, for its disk and its peers.
constexpr std::size_t kListenersOfNode = 5;

// As many as the system lets this process have: services and shells begin with the 1,024 of old.
std::size_t raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 1024;
  limit.rlim_cur = limit.rlim_max;
  (void)setrlimit(RLIMIT_NOFILE, &limit);
  (void)getrlimit(RLIMIT_NOFILE, &limit);
  return limit.rlim_cur;
}

std::optional<std::uint64_t> size_of_disk(const std::string& directory) {
  std::error_code failure;
  const auto space = std::filesystem::space(directory, failure);
  if (failure) return std::nullopt;
  return space.capacity;
}

// Nodes that drain still count as members that are there, so each has its own seconds to begin in.
bool is_turn_of(const NodeConfig& config, std::int64_t wall_ms) {
  constexpr std::int64_t kTurnMs = 4000;
  const auto nodes = static_cast<std::int64_t>(config.peers.size());
  const std::int64_t own =
      std::distance(config.peers.begin(), config.peers.find(config.node_id));
  return wall_ms / kTurnMs % nodes == own && wall_ms % kTurnMs < kTurnMs / 2;
}

// A sibling gets clients only while it is a member that has caught up, and while its loop turns.
void report_readiness(Env& env, Node& node, SharedPorts& ports) {
  constexpr Duration kInterval = std::chrono::milliseconds(100);
  const NodeId self = node.config().node_id;
  while (true) {
    const bool is_member = node.raft().core(GroupId(0)).configuration().find(self) != nullptr;
    const bool is_ready = is_member && node.readiness().is_node_ready();
    ports.mark_ready(core_of(self), is_ready ? 3 * kInterval : Duration::zero());
    env.scheduler.sleep_for(kInterval);
  }
}

}  // namespace

RealNodes::RealNodes(Cores* cores) : cores_(cores) {
  if (cores_ != nullptr) {
    core_ = cores_->add({&reactor_, [this] { stop_own_nodes(); }, [this] { begin_reload(); }});
  }
  auto files = admin::console_files();
  if (!files.empty()) console_.emplace(std::move(files));
}

Result<void> RealNodes::add(NodeConfig config, const std::string& data_directory,
                            DiskIo disk_io, LogFormat log_format) {
  TRY(check_is_not_restoring(data_directory));
  auto running = std::make_unique<RunningNode>();
  TRY(running->real, RealEnv::open(reactor_, {.node = to_string(config.node_id),
                                              .data_directory = data_directory,
                                              .disk_io = disk_io,
                                              .log_format = log_format,
                                              .owner_patience = config.drain_timeout,
                                              .loops = config.cores}));
  if (cores_ != nullptr) running->real->network().share_ports(cores_->ports(), core_);
  running->config = std::move(config);
  running->data_directory = data_directory;
  nodes_.push_back(std::move(running));
  return {};
}

void RealNodes::limit_clients() {
  const std::size_t descriptors =
      raise_descriptor_limit() / (cores_ != nullptr ? cores_->count() : nodes_.size());
  const std::size_t for_clients = std::max(descriptors, 2 * kDescriptorsKept) - kDescriptorsKept;
  const std::size_t share = for_clients / kListenersOfNode;
  const std::size_t room = share - std::min(share / 2, api::HttpServerOptions().spare_connections);
  for (const auto& running : nodes_) {
    std::size_t& most = running->config.connections_max;
    if (most <= room) continue;
    running->real->env().log.event(
        "node", fmt::format("--connections-max is lowered to {}: raise the limit of open files "
                            "(ulimit -n)",
                            room));
    most = room;
  }
}

Result<void> RealNodes::record(std::size_t position, recorder::Recorder::Options options) {
  RunningNode& running = *nodes_.at(position);
  options.on_told = [&running](BytesView launch) {
    if (running.started == nullptr) return;
    (void)renew(*running.started, running.recorder->env().log, config_of_launch(launch));
  };
  options.may_stop = [&running] {
    return running.started != nullptr &&
           is_turn_of(running.config, running.real->env().clock.wall_ms()) &&
           !running.started->raft().group_that_needs_this_node();
  };
  TRY(running.recorder,
      recorder::Recorder::open(running.real->env(), std::move(options)));
  reactor_.observe(running.real->scheduler(), *running.recorder);
  return {};
}

bool RealNodes::is_to_start_anew(std::size_t position) const {
  return !stop_requested_ && is_recorded(position) &&
         nodes_.at(position)->recorder->is_to_start_anew();
}

Result<void> RealNodes::run(const std::function<void(const std::vector<Node*>&)>& on_started,
                            const std::function<bool(const std::vector<Node*>&)>& on_hangup) {
  limit_clients();
  on_hangup_ = on_hangup;
  const CrashStack crash_stack;
  if (core_ == 0) take_signals();
  for (const auto& running : nodes_) {
    running->real->scheduler().spawn("node", [this, &node = *running, &on_started] {
      run_one(node, on_started);
    });
  }
  reactor_.run();
  return std::move(result_);
}

void RealNodes::take_signals() {
  std::signal(SIGPIPE, SIG_IGN);  // The reader of the log may go away.
  reactor_.on_signal(SIGHUP, [this] { cores_ != nullptr ? cores_->reload_all() : begin_reload(); });
  for (const int signal : {SIGTERM, SIGINT}) {
    reactor_.on_signal(signal, [this] {
      if (stop_requested_) std::_Exit(1);  // Asked twice: the operator does not want to wait.
      request_stop();
    });
  }
}

void RealNodes::begin_reload() {
  nodes_.front()->real->scheduler().spawn("reload", [this] { reload(); });
}

void RealNodes::reload() {
  constexpr int kTries = 60;
  const std::uint64_t number = ++hangups_;
  // A node that is still starting has read the old files, and must not keep their secrets.
  while (serving().empty() && !stop_requested_ && number == hangups_) {
    nodes_.front()->real->scheduler().sleep_for(std::chrono::milliseconds(100));
  }
  for (int i = 0; i < kTries && number == hangups_; ++i) {
    const std::vector<Node*> nodes = serving();
    if (nodes.empty() || on_hangup_(nodes)) return;
    nodes_.front()->real->scheduler().sleep_for(std::chrono::seconds(1));
  }
}

// Siblings are all red before the first hands a lead over, and all have answered their clients
// before the first stops its groups.
RunNodeHooks RealNodes::with_siblings(RunNodeHooks hooks, RunningNode& running, TaskGroup& fibers) {
  if (cores_ == nullptr) return hooks;
  Env& env = running.real->env();
  const NodeConfig& config = running.config;
  hooks.has_admin_port = core_ == 0;
  hooks.on_started = [this, &env, &fibers, on_started = hooks.on_started](Node& node) {
    cores_->enter(core_, Cores::Stage::serving);
    SharedPorts& ports = cores_->ports();
    fibers.spawn("readiness", [&env, &node, &ports] { report_readiness(env, node, ports); });
    on_started(node);
  };
  hooks.on_stopping = [this, &env, &config, &fibers] {
    fibers.stop();
    request_stop();  // An operator may have drained this node alone.
    cores_->meet(core_, Cores::Stage::red, env, Deadline::in(env.clock, config.probe_timeout));
    drained_by_ = Deadline::in(env.clock, config.drain_timeout);
  };
  hooks.on_drained = [this, &env] { cores_->meet(core_, Cores::Stage::idle, env, drained_by_); };
  return hooks;
}

void RealNodes::run_one(RunningNode& running,
                        const std::function<void(const std::vector<Node*>&)>& on_started) {
  Env& env = running.recorder ? running.recorder->env() : running.real->env();
  std::optional<TlsChance> chance;
  if (running.recorder) chance.emplace(env.random);
  TaskGroup fibers(env.scheduler);
  bool is_accepted = false;
  const auto accept = [&] {
    if (!std::exchange(is_accepted, true) && on_accepted_) on_accepted_();
  };
  const RunNodeHooks hooks{
      .on_started = [&](Node& node) {
        running.started = &node;
        if (running.recorder) running.recorder->on_started();
        if (const std::vector<Node*> started = serving(); !started.empty()) on_started(started);
        accept();
      },
      .console = console_ ? &*console_ : nullptr,
      .disk_size = [&running] { return size_of_disk(running.data_directory); },
      .on_waiting = accept};
  const auto ended = run_node(env, running.config, with_siblings(hooks, running, fibers));
  running.started = nullptr;
  running.has_ended = true;
  if (!ended) {
    if (result_) {
      result_ = Error{ended.error().code,
                      to_string(running.config.node_id) + ": " + ended.error().message};
    }
    request_stop();
  }
  for (const auto& each : nodes_) {
    if (!each->has_ended) return;
  }
  reactor_.stop();
}

std::vector<Node*> RealNodes::serving() const {
  std::vector<Node*> nodes;
  for (const auto& each : nodes_) {
    if (each->started == nullptr) return {};
    nodes.push_back(each->started);
  }
  return nodes;
}

void RealNodes::request_stop() {
  if (cores_ != nullptr) cores_->stop_all();
  stop_own_nodes();
}

void RealNodes::stop_own_nodes() {
  stop_requested_ = true;
  for (const auto& running : nodes_) running->real->stop_requested().set();
}

}  // namespace keelson::server
