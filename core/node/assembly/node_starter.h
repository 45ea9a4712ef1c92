// Node::Starter: builds and starts the parts of a node, in the order in which they need each other.
// It lives only during Node::start(), so nothing that it builds may refer to it.
#pragma once

#include "core/node/assembly/node_calls.h"
#include "core/node/assembly/node_directory.h"
#include "core/node/node.h"

namespace keelson {

class Node::Starter {
 public:
  explicit Starter(Node& node) : node_(node) {}

  Result<bool> run(const std::function<void()>& on_waiting);

 private:
  Result<void> open();
  Result<void> count_groups(const Shape& stored);
  void build_transport(const Shape& stored);
  void build_membership(Shape stored);
  Result<void> listen_to_peers();
  Result<bool> found();
  void adopt_shape();
  void build_groups();
  void route_calls_of_groups();
  void start_groups();
  void enforce_key_requirement();
  void start_placement();
  Result<void> open_listeners();
  void start_jobs();
  kv::PeerCaller& caller(CallKind kind) { return node_.calls_->caller(kind); }

  Node& node_;
  Env& env_ = node_.env_;
  NodeConfig& config_ = node_.config_;
  NodeDirectory& directory_ = *node_.directory_;
};

}  // namespace keelson
