// KeyRequirement: keeps a node that has lost its --credentials from opening the cluster to all.
//
// A node knows that the cluster requires keys if it has ever run with them, or if a peer says so in
// its hello. The hello precedes all data from that peer, so a new node knows in time. The file
// KEYS_REQUIRED keeps the fact, and only --allow-unsigned removes it.
//
// Keys are switched on one node at a time. So a process that has seen a majority of the voters
// serve without keys goes on serving, and the overview names it.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "core/http/browsers.h"
#include "core/node/node_config.h"
#include "core/placement/checked_file.h"
#include "core/runtime/task_group.h"
#include "core/s3/s3_adapter.h"
#include "core/transport/refusal_log.h"
#include "core/transport/transport.h"

namespace keelson {

class KeyRequirement {
 public:
  // The references outlive this object.
  KeyRequirement(Env& env, const NodeConfig& config, raft::Transport& transport)
      : env_(env), config_(config), transport_(transport), fibers_(env.scheduler) {}

  // Compares the flags with the data directory. REQUIRES: the transport has not started. Errors:
  // io_error.
  Result<void> open(Deadline deadline);
  // Calls `on_refusing` as soon as the node lacks its keys, which may be at once. That function
  // must not suspend. `raft` must live until stop().
  void start(raft::RaftNode& raft, std::function<void()> on_refusing);
  void stop() { fibers_.stop(); }

  void on_connected(NodeId peer);

  raft::KeyUse use() const { return use_; }
  // Returns true if this node or a connected peer requires keys.
  bool is_required() const { return use_ != raft::KeyUse::open || !peers_with_keys().empty(); }
  // Says why this node refuses clients, or that it is more open than a peer. It is empty otherwise.
  std::string problem() const;

 private:
  void set_use(raft::KeyUse use);
  void store();
  bool has_seen_open_majority() const;
  std::vector<NodeId> peers_with_keys() const;
  void begin_refusing();
  void hand_leadership_over();

  Env& env_;
  const NodeConfig& config_;
  raft::Transport& transport_;
  raft::RaftNode* raft_ = nullptr;  // Null before start().
  std::function<void()> on_refusing_;
  raft::KeyUse use_ = raft::KeyUse::untold;
  std::set<NodeId> seen_open_;
  bool was_cluster_open_ = false;
  TaskGroup fibers_;
};

// The file by which a data directory says that its cluster requires access keys. A node writes it
// (key_requirement.h), and so does a restore.
// Only the file's presence counts, so that damage to it cannot open the node.
inline placement::CheckedFile key_requirement_file() {
  return {"KEYS_REQUIRED", "keelson keys required 1\n"};
}

// KeylessGuard: stands before a service of a node that has no access keys, where every caller is
// root. It refuses pages of other sites (core/http/browsers.h), and it refuses everybody if the
// cluster requires keys (key_requirement.h).
class KeylessGuard : public api::HttpHandler {
 public:
  // The references outlive this object. `buckets` is the service if that is S3, and otherwise null.
  // REQUIRES: the configuration is valid.
  KeylessGuard(Env& env, const NodeConfig& config, const KeyRequirement& keys,
               api::HttpHandler& service, api::S3Adapter* buckets = nullptr);

  // Returns the handler for a listener: this guard, or the service itself if the node has keys.
  api::HttpHandler& front() { return keys_.use() == raft::KeyUse::checks ? service_ : *this; }

  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override;
  bool streams_body(const api::HttpRequest& head) const override {
    return service_.streams_body(head);
  }
  std::size_t body_limit(const api::HttpRequest& head) const override {
    return service_.body_limit(head);
  }
  api::HttpResponse refusal(const api::HttpRequest& head, int status,
                            std::string_view message) const override {
    return service_.refusal(head, status, message);
  }

 private:
  bool admits(const api::HttpRequest& request, const api::RequestSource& source, Deadline deadline);
  api::HttpResponse refuse_page(const api::HttpRequest& request, api::RequestSource source,
                                Deadline deadline);

  const api::TrustedPages pages_;
  const KeyRequirement& keys_;
  api::HttpHandler& service_;
  api::S3Adapter* const buckets_;
  raft::RefusalLog refusals_;
};

}  // namespace keelson
