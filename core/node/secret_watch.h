// SecretWatch: finds a secret that was replaced on some nodes, and still works on others.
//
// A node asks each peer that connects for its report, and has the peers ask again when its own
// changes. The overview's questions cannot do that, because a node with another admin token refuses
// them. A report has a digest for each kind of secret, which only the peers ever see.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "core/coordinator/group_client.h"
#include "core/http/metrics.h"
#include "core/node/node_config.h"
#include "core/runtime/sync.h"
#include "core/runtime/task_group.h"
#include "core/transport/transport.h"

namespace keelson {

struct SecretReport {
  struct Digest {
    std::string flag;  // It names the file.
    Bytes value;
    bool operator==(const Digest&) const = default;
  };
  bool has_reload_failed = false;
  std::vector<Digest> digests = {};
};

class SecretWatch {
 public:
  // The references outlive this object.
  SecretWatch(Env& env, const NodeConfig& config, const raft::Transport& transport,
              kv::PeerCaller& peers)
      : env_(env),
        config_(config),
        transport_(transport),
        peers_(peers),
        has_work_(env.scheduler),
        fibers_(env.scheduler) {}

  void start();
  void stop() { fibers_.stop(); }

  // Notes all secrets that this node accepts for a flag. Without any, it is compared with nobody.
  void note_accepted(const std::string& flag, const std::set<Bytes>& secrets);
  void note_reload(bool has_failed);
  void on_connected(NodeId peer);
  Bytes serve(NodeId from, BytesView request);

  // Returns advice about this node and its connected peers.
  std::multimap<NodeId, std::string> problems() const;
  void refresh(api::Metrics& metrics) const;

 private:
  struct Peer {
    SecretReport report = {};
    bool must_be_asked = false;
    bool must_be_told = false;  // Its copy of this node's report is outdated.
  };

  void change_own(SecretReport report);
  bool ask(NodeId id, Peer& peer);
  std::map<NodeId, SecretReport> present_reports() const;

  Env& env_;
  const NodeConfig& config_;
  const raft::Transport& transport_;
  kv::PeerCaller& peers_;
  SecretReport own_;
  std::map<NodeId, Peer> known_;  // No entry is ever erased, so a call can keep its own.
  WaitQueue has_work_;
  TaskGroup fibers_;
};

}  // namespace keelson
