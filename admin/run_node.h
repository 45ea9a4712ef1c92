// A whole node with its admin listener, from start to orderly stop: what `keelson serve`,
// `keelson dev` and every scenario run.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "admin/routes.h"
#include "admin/static_bundle.h"
#include "core/node/node.h"

namespace keelson {

struct RunNodeHooks {
  // Called once every listener serves. The node is valid until run_node returns.
  std::function<void(Node&)> on_started = {};
  // Called when the node was told to stop and its probes are red, before it drains: what uses it
  // from outside ends here.
  std::function<void()> on_stopping = {};
  // Called when the node has answered its last client. It still serves its peers.
  std::function<void()> on_drained = {};
  // Outlives the node; may be null.
  raft::RaftObserver* observer = nullptr;
  // The console's files, served by the admin listener. Outlives the node; null: there is none.
  const admin::StaticBundle* console = nullptr;
  // Gives the size of the disk that holds the node's data, in bytes. A simulated disk has none.
  std::function<std::optional<std::uint64_t>()> disk_size = {};
  // False leaves the admin port to a sibling. The node still answers its peers' admin calls.
  bool has_admin_port = true;
  // Called when a node with a new directory begins to wait for a cluster, which may take for ever.
  std::function<void()> on_waiting = {};
  std::vector<Route> routes = {};  // The admin listener answers these, too.
};

// Runs a node until env.stop_requested is set and then drains it within config.drain_timeout; a
// node that is asked to stop before there was a cluster for it ends at once, and that is no error.
// Returns an error if it cannot start: those of Node::start, or if it had a reason of its own to
// stop (Node::reason_to_stop). May suspend for as long as the node
// lives.
Result<void> run_node(Env& env, const NodeConfig& config, const RunNodeHooks& hooks = {});

}  // namespace keelson
