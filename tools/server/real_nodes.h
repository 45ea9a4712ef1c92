// Nodes of one process in the real world: what `serve` and `dev` share.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "admin/run_node.h"
#include "admin/static_bundle.h"
#include "core/node/node.h"
#include "net/real_env.h"
#include "net/recorder/recorder.h"
#include "tools/server/cores.h"

namespace keelson::server {

// Runs nodes on one reactor until all have ended.
class RealNodes {
 public:
  // With `cores`, which outlives this object, it runs one node, on the next core of the machine.
  explicit RealNodes(Cores* cores = nullptr);

  // Errors: those of RealEnv::open.
  Result<void> add(NodeConfig config, const std::string& data_directory,
                   DiskIo disk_io = DiskIo::automatic, LogFormat log_format = LogFormat::text);

  // The environment of the node added at `position`.
  Env& env(std::size_t position) { return nodes_.at(position)->real->env(); }
  // REQUIRES: not running.
  NodeConfig& config(std::size_t position) { return nodes_.at(position)->config; }

  // Clients may not take the descriptors that the nodes' logs need. Before record() and run().
  void limit_clients();

  // Records the node at `position` from its start on (net/recorder/recorder.h). What the options
  // say of the node, on_told and may_stop, is set here. Errors: those of Recorder::open.
  Result<void> record(std::size_t position, recorder::Recorder::Options options);
  bool is_recorded(std::size_t position) const { return nodes_.at(position)->recorder != nullptr; }
  // Renews what the launch says (tools/server/launch.h), here and in replays. REQUIRES: it is
  // recorded.
  void tell(std::size_t position, Bytes launch) {
    nodes_.at(position)->recorder->tell(std::move(launch));
  }
  // The node has ended only because its recording begins anew with its next start.
  bool is_to_start_anew(std::size_t position) const;

  // `on_accepted` is called once for each node: when it serves, or waits for a cluster. Its
  // configuration and its directory are accepted by then.
  void when_accepted(std::function<void()> on_accepted) { on_accepted_ = std::move(on_accepted); }

  // Starts every node, calls `on_started` when all serve, and returns when all have ended: by an
  // orderly stop after SIGTERM or SIGINT, or because one could not start, which ends the others
  // too.
  // SIGHUP, which service managers send for a reload, calls `on_hangup` once all serve. While that
  // returns false it is called again each second, for a minute: whoever renews a certificate and
  // its key writes one after the other, and may signal in between.
  Result<void> run(const std::function<void(const std::vector<Node*>&)>& on_started,
                   const std::function<bool(const std::vector<Node*>&)>& on_hangup);

 private:
  struct RunningNode {
    NodeConfig config;
    std::string data_directory;
    std::unique_ptr<recorder::Recorder> recorder;  // Null: the node is not recorded.
    std::unique_ptr<RealEnv> real;
    Node* started = nullptr;
    bool has_ended = false;
  };

  void run_one(RunningNode& running,
               const std::function<void(const std::vector<Node*>&)>& on_started);
  RunNodeHooks with_siblings(RunNodeHooks hooks, RunningNode& running, TaskGroup& fibers);
  void take_signals();
  void begin_reload();
  void reload();
  void request_stop();
  void stop_own_nodes();
  // All of them, or none while one does not serve yet, or any more.
  std::vector<Node*> serving() const;

  // Of the console; nothing if it was not built in.
  std::optional<admin::StaticBundle> console_;
  Reactor reactor_;
  std::vector<std::unique_ptr<RunningNode>> nodes_;
  Cores* const cores_;  // Is null if this object has the process to itself.
  std::size_t core_ = 0;
  Deadline drained_by_ = Deadline::never();
  std::function<bool(const std::vector<Node*>&)> on_hangup_;
  std::function<void()> on_accepted_;
  bool stop_requested_ = false;
  std::uint64_t hangups_ = 0;  // A newer one takes over from those that still try.
  Result<void> result_;
};

}  // namespace keelson::server
