// The invariants of a walk that depend on time, or on the order of events at different nodes. The
// exhaustive search has neither, so these are not in scenarios/node/explore/facts.h.
//
//   stale read        a read, with or without a lease, covers all that was committed before it
//   lease             no voter helps to replace a leader while it owes that leader a wait
//   loyalty           nor while it hears a leader without leases, unless that one has refused it
//   probe claim       a quorum has heard the leader since the probe arrived
//   quorum            a leader that was replaced has no quorum left
//   progress          a leader counts only what a follower has said, and no copy without a state
//   configuration     a node uses the configurations of its log
//   durable promise   a term is stored before it is sent
//   lost state        a member keeps its state, and a node without one takes no entries
#pragma once

#include <array>
#include <map>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "scenarios/node/explore/explored_node.h"
#include "scenarios/stage/scenario.h"

namespace keelson::scenarios {

using WalkedNodes = std::vector<std::unique_ptr<ExploredNode>>;  // By id less one.

struct WalkedPacket {
  raft::Message message;
  NodeId from, to;
  Incarnation sender;
  sim::TrueTime sent_at;
  std::uint64_t number = 0;  // It is unique in the run.
};

class OrderChecks {
 public:
  static constexpr std::uint64_t kDisksOfANode = 3;

  // The arguments outlive this object.
  OrderChecks(RunContext& context, const NodeMaterial& material, const WalkedNodes& nodes,
              const Facts& facts)
      : context_(context), material_(material), nodes_(nodes), facts_(facts) {}

  // The node has just taken this input.
  void on_received(const ExploredNode& node, const WalkedPacket& packet);
  void on_probe(const ExploredNode& node, raft::ReadToken token);
  void on_refused(const ExploredNode& node, NodeId peer);
  // Call it after every input, when `facts` has seen the effects.
  void on_step(const ExploredNode& node, const ExploredNode::Effects& effects);

  // Returns the highest commit index that any node has had in the epoch.
  raft::LogIndex committed_in(raft::Epoch epoch) { return committed_[epoch]; }

 private:
  // What has passed between the leader of a term and one disk.
  struct Contact {
    raft::LogIndex acknowledged;
    raft::Round echoed;
    sim::TrueTime newest_sent;  // When the leader sent the newest message that was accepted.
    sim::TrueTime waits_until;
    sim::TrueTime loyal_until;  // This is the same, but a refusal by the leader ends it.
  };
  struct TermRecord {
    std::array<Contact, 8 * kDisksOfANode> contacts = {};
    bool is_handed_over = false;
  };
  struct Probe {
    raft::Term term;
    sim::TrueTime arrived;
    raft::LogIndex committed;
    std::vector<VoterSets> voters;  // The leader has used these since.
  };

  Contact& contact_of(const ExploredNode& node, raft::Term term);
  void on_sent(const ExploredNode& node, const raft::Message& message);
  void check_vote(const ExploredNode& voter, raft::Term term);
  void check_loyalty(const ExploredNode& voter, raft::Term term);
  void check_answer(const ExploredNode& node, const raft::ReadResult& read);
  void check_configurations(const ExploredNode& node);
  void check_progress(const ExploredNode& leader);
  void check_leader(const ExploredNode& leader);
  void check_departure(const ExploredNode& node);
  void demand(bool holds, const char* oracle, const ExploredNode& node, std::string_view what);

  RunContext& context_;
  const NodeMaterial& material_;
  const WalkedNodes& nodes_;
  const Facts& facts_;
  std::map<raft::Term, TermRecord> terms_;
  std::map<raft::Epoch, raft::LogIndex> committed_;
  std::map<std::pair<NodeId, raft::ReadToken>, Probe> probes_;  // They are not answered yet.
};

}  // namespace keelson::scenarios
