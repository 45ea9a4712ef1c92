// One Raft core on a disk of its own, as a value: it can be copied, compared and crashed.
//
// In a search, time is no degree of freedom. Each node has a clock of its own, which stands still
// while it leads, unless its heartbeat is due; any other node is always just short of its election
// timeout, when its patience with a leader is over: the worst that clocks can do, and what no
// promise of Raft without leases may depend on.
//
// In a walk (scenarios/node/walk), all nodes share one clock, and the turns of a node's loop and of
// its applier are inputs, too.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "core/base/event_log.h"
#include "core/raft/raft.h"
#include "core/runtime/random.h"
#include "scenarios/node/explore/facts.h"

namespace keelson::scenarios {

// The state machine of an explored node, and the queue of work for it. It stands for RaftNode's
// applier (core/raft/apply.cc), and leaves every decision to the core as that does.

// A state is the list of the entries that it includes.
struct ExploredState {
  raft::StateLabel label;
  LogSummary entries;
};

class ExploredApplier {
 public:
  struct RemoveState {};
  struct CommitLog {};
  struct BeginEpoch {
    raft::Entry first;
  };
  using Work = std::variant<raft::Entry, raft::ReceivedChunk, RemoveState, CommitLog, BeginEpoch>;

  struct Outcome {
    bool has_cut_log = false;
    std::optional<raft::Entry> first_of_epoch = {};
    const char* damage = nullptr;  // Says what the core has got wrong, after the node's name.
  };

  explicit ExploredApplier(const VoterSets& founders);

  void add(Work work) { queue_.push_back(std::move(work)); }
  bool can_work(const raft::Raft& core) const;
  // Does the oldest work. A snapshot takes two calls, because the real installation suspends.
  // `has_room` says whether the disk can hold two states. REQUIRES: can_work().
  Outcome work(raft::Raft& core, Instant now, bool has_room);

  void save() { saved_ = state_; }
  void delete_state();
  // Forgets the queue, and goes back to the saved state.
  void restart();

  const ExploredState& state() const { return state_; }
  // The core knows that the state includes this index.
  raft::LogIndex applied() const { return applied_; }
  std::size_t chunks_queued() const;

 private:
  Outcome apply(const raft::Entry& entry);
  void include(const raft::Entry& entry);
  Outcome take_chunk(const raft::ReceivedChunk& received, raft::Raft& core, bool has_room);
  Outcome begin_epoch(const raft::Entry& first, raft::Raft& core, Instant now);

  ExploredState state_, saved_;
  raft::LogIndex applied_;
  std::vector<Work> queue_;
  bool is_installing_ = false;  // The first chunk in the queue has become the state.
};

// What an explored node is made of, and outlives it.
struct NodeMaterial {
  raft::Options options;           // Of all nodes; without the id.
  raft::Configuration founders;
  bool disks_are_slow = false;     // A write is durable only when it is completed.
  Random* random = nullptr;
  Marks* marks = nullptr;
  // A restarted node connects to its peers at once. Its clock stands still until it times out or
  // hears a leader, so it takes the shortcuts of Raft::peer_connected().
  bool restarts_are_quick = false;
  const Instant* walk_time = nullptr;  // Is null in a search.
  std::set<NodeId> without_leases = {};  // These nodes ignore the lease of `options`.
};

class ExploredNode {
 public:
  ExploredNode(const NodeMaterial& material, NodeId id, Incarnation incarnation = {});

  // What the input before has brought, once.
  struct Effects {
    std::vector<raft::Outgoing> sent;
    std::vector<raft::Entry> applied;
    std::vector<raft::ReadResult> reads;
    raft::LogIndex commit_before;
    bool is_restart = false;
    bool has_new_log = false;
    bool has_new_durable_log = false;
    bool has_left_group = false;
    const char* damage = nullptr;  // See ExploredApplier::Outcome.
  };

  // --- inputs. Each is followed by effects().

  void step(NodeId from, const raft::Message& message);
  // Its timer, whichever that is, has run out. REQUIRES: has_timer().
  void timeout();
  bool has_timer() const;
  void propose(const Bytes& command);
  void propose_members(const std::map<NodeId, raft::Member>& members);
  void transfer(NodeId target);
  std::optional<raft::ReadToken> probe();
  // The oldest write becomes durable. REQUIRES: has_write().
  void complete_write();
  bool has_write() const { return !writes_.empty(); }
  // Memory, and what was not durable, is lost.
  void crash_and_restart();

  // --- more inputs, only for a walk.

  void call(const std::function<void(raft::Raft&)>& input);
  // A turn of the loop, as RaftNode::attend().
  void attend();
  // A turn of the applier. REQUIRES: applier().can_work().
  void apply(bool has_room);
  void ask_applier(ExploredApplier::Work work) { applier_.add(std::move(work)); }
  // Saves the state, and cuts the log so far that it keeps this many applied entries.
  void compact(std::uint64_t kept);
  // Sends a chunk to each follower that needs a snapshot.
  void send_chunks(bool are_last);
  bool sends_snapshots() const { return !snapshots_.empty(); }
  // Queues the snapshot of a node that does not lead. Returns false if either side refuses.
  bool fetch_snapshot(const ExploredNode& donor);
  void lose_state_and_restart();
  // This copy of a node starts as the image of its disk, and learns of that from its first peer.
  void restart_as_image(Incarnation renewed);
  // Damages the nth newest command on the disk, which every later start finds. Returns false if
  // there is none.
  bool damage_command(std::uint64_t nth);

  Effects effects();
  // Returns effects(), after the observer has checked them.
  Effects report_to(Facts& facts, const std::vector<const Observed*>& others);
  // The state machine has it. REQUIRES: in the order of Effects::applied.
  void note_applied(const raft::Entry& entry);

  const raft::Raft& core() const { return *core_; }
  bool leads() const { return core_->role() == raft::Role::leader; }
  // Has this node's part in a hash of the state. REQUIRES: effects() were taken.
  std::uint64_t hash() const;
  // The latest in its log.
  raft::Configuration configuration() const;
  const Observed& observed() const { return observed_; }
  const LogSummary& log() const { return log_; }
  const ExploredApplier& applier() const { return applier_; }
  // "n1: leader of term 2, log 1 1 2, committed 2".
  std::string describe() const;

 private:
  struct Write {
    std::optional<raft::WriteId> id = {};  // A cut of the log has none.
    std::optional<raft::HardState> hard_state = {};
    std::optional<raft::LogStart> start = {};
    std::optional<LogSummary> restarted = {};  // The log up to `start`, if it begins anew.
    std::vector<raft::Entry> entries = {};
    std::vector<raft::Outgoing> after_sync = {};
    std::vector<raft::ReceivedChunk> chunks = {};
  };
  struct OpenSnapshot {
    raft::Term term;
    ExploredState state;
    int tries = 0;
  };

  bool is_walked() const { return material_->walk_time != nullptr; }
  Instant now() const { return is_walked() ? *material_->walk_time : now_; }
  void start();
  void after_input();
  void carry_out(raft::Ready ready);
  void write_cut();
  void finish_write();
  void pass_time();
  void observe();
  void skip_to(raft::LogIndex included);

  const NodeMaterial* material_;
  NodeId id_;
  Instant now_{1};
  bool has_just_restarted_ = false;
  LogSummary log_;  // It follows the core's.
  raft::LogIndex handed_out_;

  // These are on the disk.
  raft::HardState hard_state_;
  raft::LogStart durable_start_;
  std::vector<raft::Entry> durable_log_;
  std::set<raft::LogIndex> damaged_;
  LogSummary durable_summary_;

  std::vector<Write> writes_;  // They are under way.
  ExploredApplier applier_;
  std::map<NodeId, OpenSnapshot> snapshots_;  // By follower.
  Observed observed_;
  Effects effects_;
  std::optional<raft::Raft> core_;  // Set.
};

}  // namespace keelson::scenarios
