// The nodes of a walk, the links between them, and their observers. It draws no choices. The world
// only keeps the time and the trace, and lends the nodes the names of its machines.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "core/raft/entry_repair.h"
#include "scenarios/base/scenario.h"
#include "scenarios/node/explore/explored_node.h"

namespace keelson::scenarios {

// The invariants of a walk that depend on time, or on the order of events at different nodes. The
// exhaustive search has neither, so these are not in scenarios/node/explore/facts.h.
//
//   stale read        a read, with or without a lease, covers all that was committed before it
//   lease             no voter helps to replace a leader while it owes that leader a wait
//   loyalty           nor while it hears a leader without leases, unless that one has refused it
//   probe round       a quorum has heard the leader since the probe arrived
//   quorum            a leader that was replaced has no quorum left
//   progress          a leader counts only what a follower has said, and no copy without a state
//   configuration     a node uses the configurations of its log
//   durable promise   a term is stored before it is sent
//   lost state        a member keeps its state, and a node without one takes no entries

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

class WalkedCluster : private Narrator, private Random {
 public:
  static constexpr std::uint64_t kNodesMax = 5;
  static constexpr std::string_view kFetchedSnapshot = "walk: a snapshot without a leader";

  // A job is work that a healthy cluster does by itself. Its number is a bit in a set of jobs.
  using Jobs = std::uint64_t;
  enum JobKind : std::uint64_t { attend_job, sync_job, apply_job, deliver_job };
  static Jobs job(std::uint64_t kind, NodeId at) {
    return Jobs{1} << (kind * kNodesMax + at.value - 1);
  }
  static Jobs link(NodeId from, NodeId to) { return job(deliver_job + from.value - 1, to); }

  // What goes wrong with one job.
  enum class Mishap { none, lost, overtaken, repeated, no_room };

  WalkedCluster(RunContext& context, std::uint64_t nodes, const raft::Options& options,
                const raft::Configuration& founders, std::set<NodeId> without_leases = {});
  ~WalkedCluster() override;

  const WalkedNodes& nodes() const { return nodes_; }
  ExploredNode& node(NodeId id) { return *nodes_.at(id.value - 1); }
  Instant now() const { return now_; }
  raft::LogIndex committed_in(raft::Epoch epoch) { return checks_.committed_in(epoch); }

  // Returns the jobs that wait, and are not stalled.
  Jobs jobs() const { return waiting_ & ~stalled_; }
  // Does the job with the lowest number, and returns its node.
  NodeId work(Jobs among, Mishap mishap);
  // Stalls these jobs, and no others. A stalled link keeps at most `backlog` messages.
  void stall(Jobs jobs, std::size_t backlog);

  // Gives the node an input, and checks what follows. `what` is for the trace.
  template <typename Input>
  void give(NodeId id, std::string_view what, const Input& input) {
    record(id, sim::Kind::log, [what] { return what; });
    input(node(id));
    look_at(id);
  }
  // Moves the time to the node's deadline, if it has one.
  void time_out(NodeId id);
  void probe(NodeId id);
  // Tells the node that the peer has refused a connection, although that peer runs.
  void refuse(NodeId id, NodeId peer);
  enum class Loss { memory, state, disk };
  void restart(NodeId id, Loss loss);
  // Puts an earlier copy of a node in its place.
  void restore(const ExploredNode& image);
  // See ExploredNode::damage_command().
  void damage_command(NodeId id, std::uint64_t nth);
  // These are the steps of LogRepair. Any time may pass between them, so answers may be old.
  void ask_for_entry(NodeId id, NodeId peer);
  void conclude_repair(NodeId id);
  void pass(Duration time) { pass_until(now_ + time); }

 private:
  void deliver(NodeId from, NodeId to, Mishap mishap);
  void send(WalkedPacket packet);
  void look_at(NodeId id);
  void count_fault(std::string_view kind);
  void pass_until(Instant time);
  sim::Machine& machine(NodeId id) { return *context_.world.machines()[id.value - 1]; }

  template <typename Text>
  void record(NodeId id, sim::Kind kind, const Text& text) {
    const ExploredNode& at = node(id);
    const std::uint64_t state =
        at.log().last().prefix + 31 * at.observed().term.value + at.observed().commit_index.value;
    context_.world.trace().record(static_cast<std::uint32_t>(id.value), kind, state, text);
  }

  std::uint64_t below(std::uint64_t bound) override;
  void hear(const sim::Machine& from, const sim::Machine& to, std::uint64_t connection,
            BytesView written, std::uint64_t end,
            const std::function<void(const HeardMessage&)>& tell) override;
  void look_at(const sim::Machine& at, const std::function<void(const NodeState&)>& tell) override;

  struct Link {
    std::vector<WalkedPacket> packets;
    std::optional<WalkedPacket> copy;  // It arrives when the link next repeats a message.
  };

  RunContext& context_;
  Instant now_;
  std::uint64_t draws_ = 0;
  Marks marks_;
  NodeMaterial material_;
  WalkedNodes nodes_;
  Facts facts_;
  OrderChecks checks_{context_, material_, nodes_, facts_};
  std::array<Link, 64> links_;  // By the number of the job.
  std::map<NodeId, raft::EntryRepair> repairs_;
  Jobs waiting_ = 0;
  Jobs stalled_ = 0;
  std::size_t backlog_ = 0;
  std::uint64_t packets_ = 0;
  std::uint64_t steps_ = 0;
  std::vector<const Observed*> others_;  // It is kept for its capacity.
  const Narration narration_{context_, *this};
};

}  // namespace keelson::scenarios
