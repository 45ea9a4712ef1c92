// Siblings: what one node asks of the other nodes of its machine.
//
// A machine with several cores runs a node on each, behind one set of ports. Siblings share nothing
// but messages. A probe may reach any of them, so each answers for the machine: it asks the sibling
// that leads the default group, which begins a quorum round then. Only that yes counts, and it is
// not remembered. Wrong knowledge of the leader costs a 503, never a false 200.
#pragma once

#include <functional>
#include <optional>
#include <utility>

#include "core/coordinator/group_client.h"
#include "core/http/metrics.h"
#include "core/kv/store.h"
#include "core/node/node_config.h"

namespace keelson {

class Readiness;

// Returns the configuration of the machine's node on this core. Only the first has a metrics port.
NodeConfig config_of_core(NodeConfig machine, std::size_t core);

class Siblings final : public kv::Leadership, public api::HttpHandler {
 public:
  // The references outlive this object. A call of `peers` reaches serve() on the other node.
  Siblings(const Clock& clock, const NodeConfig& config, kv::Leadership& own,
           const Readiness& readiness, const raft::RaftNode& raft, const api::Metrics& metrics,
           kv::PeerCaller& peers)
      : clock_(clock),
        config_(config),
        own_(own),
        readiness_(readiness),
        raft_(raft),
        metrics_(metrics),
        peers_(peers) {}

  // Returns a group that would have no majority without this machine. Suspends.
  std::optional<GroupId> group_that_needs_this_machine();

  // Turns the probes red for good, so that balancers send their clients elsewhere.
  void withdraw() { is_withdrawn_ = true; }
  void withdraw_while(std::function<bool()> condition) { is_withdrawn_now_ = std::move(condition); }

  // Answers a sibling's call. Suspends.
  Bytes serve(NodeId from, BytesView request);

  // --- the machine's leadership ---
  bool is_leader() const override { return own_.is_leader() || leading_sibling(); }
  Result<void> verify_leader(Deadline deadline) override;
  std::optional<NodeId> leader_hint() const override { return own_.leader_hint(); }
  raft::Term term() const override { return own_.term(); }
  bool is_draining() const override {
    return is_withdrawn_ || is_withdrawn_now_() || own_.is_draining();
  }
  bool is_ready() const override;

  // --- the metrics listener: /metrics has those of all cores, /metrics?core=2 those of one ---
  api::HttpResponse handle(const api::HttpRequest& request, Deadline deadline) override;
  std::size_t body_limit(const api::HttpRequest& head) const override {
    return api::MetricsHandler(metrics_).body_limit(head);
  }

 private:
  std::optional<NodeId> leading_sibling() const;
  std::string render_machine(Deadline deadline);

  const Clock& clock_;
  const NodeConfig& config_;
  kv::Leadership& own_;
  const Readiness& readiness_;
  const raft::RaftNode& raft_;
  const api::Metrics& metrics_;
  kv::PeerCaller& peers_;
  bool is_withdrawn_ = false;
  std::function<bool()> is_withdrawn_now_ = [] { return false; };
};

}  // namespace keelson
