// RaftNode: the blocking loops around the pure Raft cores of one node, all groups in one.
//
// THE LOOP (run): wait for an input or a deadline, then for each group that is awake (it had an
// input, or its deadline has come; a node of many groups never looks at those that sleep):
// send, hand what must be durable to the log writer and what is committed to the applier, answer
// reads. Inputs (messages, calls, time) are stepped into the core at once; the loop only carries
// out what the core then asks for.
//   write_loop      makes everything that gathered durable with one write and one sync, across
//                   groups, and only then sends the promises that rest on it.
//   apply_loop      applies what gathered with one transaction, across groups; takes in the chunks
//                   of snapshots in between.
//   compact_loop    makes the state durable when the logs have grown, and cuts them.
//   CatchUp::run    one for each follower that the log can no longer bring up to date.
//   space_loop      watches the disk: a node without space takes no writes and leads only if nobody
//                   else does.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <variant>
#include <vector>

#include "core/raft/message_sender.h"
#include "core/raft/raft.h"
#include "core/raft/reserved_room.h"
#include "core/raft/state_machine.h"
#include "core/runtime/env.h"
#include "core/runtime/histogram.h"
#include "core/runtime/task_group.h"
#include "core/runtime/timed_lock.h"

namespace keelson::raft {

class EntryRepair;

// The durable part of Figure 2's state, for all groups of a node: core/storage/wal.h. What is told
// in order is durable in order.
class Persistence {
 public:
  virtual ~Persistence() = default;

  // Buffers. An entry replaces all entries of its index and above.
  virtual void append(GroupId group, const std::optional<HardState>& hard_state,
                      const std::vector<Entry>& entries) = 0;
  // Does the same. An implementation overrides this to save the copy of the entries.
  virtual void append_views(GroupId group, const std::optional<HardState>& hard_state,
                            const EntryViews& entries) {
    append(group, hard_state, copies_of(entries));
  }
  // Buffers: the entries up to `start` are not needed any more.
  virtual void compact(GroupId group, const LogStart& start) = 0;
  // Buffers: no entry is needed any more, the next one follows `start`.
  virtual void restart(GroupId group, const LogStart& start) = 0;
  // Makes durable whatever was buffered. Errors: no_space (nothing is lost, and the next call tries
  // again); after any other the node must end.
  virtual Result<void> write_and_sync(Deadline deadline) = 0;

  // Gives back the space of what was cut durably, as far as it can be. Errors: as above.
  virtual Result<void> remove_unneeded(Deadline deadline) = 0;
  // The next write begins a new segment, unless the present one is small, so that earlier records
  // can be given back.
  virtual void begin_new_part() = 0;
  virtual std::uint64_t bytes() const = 0;
  // Whose entries keep the oldest part from being given back.
  virtual std::vector<GroupId> groups_in_oldest() const = 0;
};

// Watches a node from a test or an oracle; sees, and changes nothing.
class RaftObserver {
 public:
  virtual ~RaftObserver() = default;
  virtual void on_applied(GroupId group, const Entry& entry) = 0;
  // It follows on_applied(), with the state machine's answer.
  virtual void on_result(GroupId /*group*/, const Entry& /*entry*/, BytesView /*result*/) {}
  // A snapshot has taken the place of the state.
  virtual void on_installed(GroupId group, const StateLabel& label) = 0;
  // The node starts a group that it founded with these members.
  virtual void on_founded(GroupId /*group*/, const Configuration& /*founders*/) {}
  // The node is about to begin an epoch with these members. No log will show them.
  virtual void on_appointed(GroupId /*group*/, const Configuration& /*members*/) {}
  // The node does not belong to the group any more, and its state was removed.
  virtual void on_removed(GroupId group) { (void)group; }
  // The state has changed by entries or a snapshot.
  virtual void on_state_changed(GroupId group) = 0;
};

struct RaftNodeOptions {
  // Groups' deadlines are looked at on multiples of this, so that those of many groups come
  // together and their heartbeats share frames. Zero: each at its own time.
  Duration timer_grain = Duration::zero();
  // A group's log in memory is cut to half when it has grown beyond this.
  std::uint64_t log_bytes_max = 64 << 20;
  // The groups that keep the oldest part of the log on disk are cut when it has grown beyond this.
  std::uint64_t wal_bytes_max = 256 << 20;
  // No more often than this.
  Duration compaction_interval = std::chrono::milliseconds(500);
  // Space of removed data is given back after this time, however little is written. While the log
  // is longer than the state, it is cut to half again after the same time.
  Duration give_back_after = std::chrono::seconds(5);
  // A disk with less free space than this is full: it takes only what frees space. A quarter as
  // much is reserved by a file (core/raft/reserved_room.h), for when others have taken the rest.
  std::uint64_t disk_reserve_bytes = 64 << 20;
  Duration space_check_interval = std::chrono::milliseconds(200);
  // A chunk of a snapshot that is not answered is sent again after this, so many times.
  Duration snapshot_patience = std::chrono::seconds(2);
  std::uint32_t snapshot_tries_max = 15;
  // How often this node looks whether it leads more groups than others and hands one over. Zero:
  // never.
  Duration balance_interval = Duration::zero();
};

// What an operator may ask of a group's membership. A learner gets the log and has no say until it
// is promoted.
struct AddLearner {
  NodeId id;
  std::string address;      // Of its raft listener. Empty: as configured at the start.
  Incarnation incarnation;  // 0: its data directory is the one that it first speaks for.
};
struct Promote {
  NodeId id;
  bool forced = false;  // Even if it has not caught up: nothing is committed, perhaps, until then.
};
struct Demote {
  NodeId id;
};
struct Remove {
  NodeId id;
};
// One voter leaves and a learner that has caught up votes, at once (joint consensus).
struct Replace {
  NodeId voter;
  NodeId learner;
};
using ConfigurationChange = std::variant<AddLearner, Promote, Demote, Remove, Replace>;

class RaftNode {
 public:
  // The references outlive this object; `observer` may be null.
  RaftNode(Env& env, const RaftNodeOptions& options, Persistence& persistence,
           StateMachine& state_machine, MessageSender& sender, RaftObserver* observer);
  ~RaftNode();

  // Adds a group, before or after start(). `founders` is its configuration as long as neither the
  // log nor the state says another one. Never suspends.
  void add_group(GroupId group, const Options& options, Recovered recovered,
                 const Configuration& founders);
  void start();
  // Ends all loops at once. Callers that wait get timed_out: what they asked for may yet happen.
  void stop();

  // Takes a message from a peer; of an unknown group it is ignored, and so is a reply from a data
  // directory other than the member's: that node has forgotten what it promised. It is admitted
  // anew as a learner, and as a voter when it has caught up. Never suspends.
  void receive(NodeId from, Incarnation incarnation, GroupId group, const Message& message);
  // A session with this peer has begun, or there was one when start() was called.
  void peer_connected(NodeId peer);
  // See Raft::peer_refused(). The peer's last session was with this data directory.
  void peer_refused(NodeId peer, Incarnation incarnation, bool may_use_leases);
  // See Raft::renew_incarnation(). It applies to all groups.
  void renew_incarnation(Incarnation incarnation);

  // Appends a command to the group's log and waits until it is applied here; returns what
  // StateMachine::apply gave. Errors: not_leader (nothing happened, and nothing will), unavailable
  // (overloaded, or the disk is full, or the lead is being handed over: nothing happened),
  // timed_out (it may have happened, or may yet happen).
  // `room` says what the command may take of a disk that is full: nothing, or what is reserved for
  // commands that free space.
  enum class Room { free, reserve };
  Result<Bytes> propose(GroupId group, Bytes command, Deadline deadline, Room room = Room::free);

  // A quorum round begun after this call (§8): returns the index that a linearizable read must see
  // applied. Errors: not_leader (also: leadership was lost meanwhile), timed_out.
  Result<LogIndex> confirm_leadership(GroupId group, Deadline deadline);

  // confirm_leadership, or a valid lease instead of the round; then waits until the state machine
  // has applied the read index, which it returns. A caller that waits again must demand that index
  // of the state. Errors: as confirm_leadership, and not_leader if the state has gone.
  Result<LogIndex> linearizable_read(GroupId group, Deadline deadline);

  // Waits until the state machine has applied the index. Errors: timed_out, and not_leader if the
  // state that had applied it has gone.
  Result<void> wait_until_applied(GroupId group, LogIndex index, Deadline deadline);

  // --- what an operator asks for ---

  // A group of which no majority would be left without this node: of its other voters, too few are
  // connected.
  std::optional<GroupId> group_that_needs_this_node() const;

  // Changes who belongs to the group (§6), if the configuration of index
  // `expected_configuration_index` (core().configuration().index, as the operator has seen it) is
  // still the one in force; returns the index of the new one, which is committed. One change at a
  // time. A leader that is no voter any more hands over afterwards. Errors: not_leader, conflict
  // (another configuration is in force), invalid_argument (the change makes no sense: the message
  // says why), unsupported (a member's version has no joint consensus), unavailable (nothing
  // happened, and it may work later: a change or a transfer is under way, the leader is new, the
  // learner has not caught up), timed_out (it may have happened, or may yet happen).
  Result<LogIndex> change_configuration(GroupId group, const ConfigurationChange& change,
                                        LogIndex expected_configuration_index, Deadline deadline);

  // False if the peer's disk is full, or if a handover to it has failed and would fail again. Each
  // attempt pauses the group, so whatever moves leads by itself asks this first.
  bool is_fit_to_lead(GroupId group, NodeId peer) const;
  // Also false if the peer has lately handed this lead straight back. Whatever moves leads only to
  // spread them asks this, because each new leader begins its snapshots anew.
  bool would_keep_lead(GroupId group, NodeId peer) const;

  // Hands the lead to that voter, or to the one whose log is most caught up, and returns who leads
  // then. Meanwhile proposals, reads and confirm_leadership are refused. Errors: not_leader,
  // invalid_argument (the target is no other voter), unsupported (by its version), unavailable (a
  // transfer is under way, or there is nobody to lead; or it was given up, and this node goes on
  // leading), timed_out (it may yet happen).
  Result<NodeId> transfer_leadership(GroupId group, std::optional<NodeId> target,
                                     Deadline deadline);
  // From the beginning of a transfer to its end: probes are red.
  bool is_transferring(GroupId group) const { return core(group).is_transferring(); }

  // Stops this node's own balancing of leads until then, because a planner does it.
  void pause_balance_until(Instant until) { balance_paused_until_ = until; }
  // See Raft::note_removal().
  void note_removal(GroupId group, LogIndex committed);

  // --- epochs (epoch.h) ---

  // See Raft::enter_epoch(). Never suspends.
  void enter_epoch(GroupId group, Epoch epoch);
  // See Raft::set_frozen(). Never suspends.
  void set_frozen(GroupId group, bool frozen);
  // Waits until the epoch that was entered is durable, and applies the whole log, committed or not.
  // Errors: timed_out.
  Result<void> seal(GroupId group, Deadline deadline);
  // See Raft::extend_sealed_log(). Call seal() afterwards.
  bool extend_sealed_log(GroupId group, const AppendEntries& tail);
  // Begins the epoch from this node's state, which may be empty, with these members. The commands
  // are applied in the same atomic step. REQUIRES: seal() has succeeded in this epoch, and all that
  // begin it have equal states and arguments. Errors: timed_out (it may yet happen).
  Result<void> refound(GroupId group, Epoch epoch, std::map<NodeId, Member> members,
                       std::vector<Bytes> commands, Deadline deadline);
  // True if the member must not delete its old replica to make room for a snapshot yet, because
  // this leader would then have the only copy.
  bool must_keep_replica(GroupId group, NodeId member) const;

  // Suspends until this node's view of who leads the group may have changed (true) or the deadline.
  bool wait_for_leader_change(GroupId group, Deadline deadline);

  // Cuts every group's log as far as the state allows, whatever its size. Suspends. Errors:
  // no_space, timed_out.
  Result<void> compact_now();
  // The same, but entries that cannot be cut move to the log's end, so that all older parts go.
  Result<void> leave_old_parts();

  // See Raft::repair_entry().
  void repair_entry(GroupId group, const Entry& copy);
  // See EntryRepair::conclude().
  std::vector<NodeId> conclude(GroupId group, const EntryRepair& repair);
  // Stages a chunk of a follower's snapshot, and installs that after its last chunk. Returns false
  // if the snapshot is not wanted. Suspends.
  bool take_fetched_chunk(GroupId group, NodeId from, InstallSnapshot message);

  // Ends the node because its state cannot be read. What is damaged is put aside first, so that the
  // next start is given the state again, by the log or by its peers. Does not return.
  [[noreturn]] void end_with_damaged_state(const Error& error);

  // Whether this node is connected to all other members of the group.
  bool reaches_all_members(GroupId group) const;

  bool has_group(GroupId group) const { return groups_.contains(group); }
  // REQUIRES: the group was added.
  const Raft& core(GroupId group) const;
  LogIndex last_applied(GroupId group) const;
  const Configuration& founders(GroupId group) const;
  std::vector<GroupId> groups() const;
  bool disk_is_full() const { return disk_is_full_; }

  // For metrics: quorum rounds begun because somebody asked, and calls that shared one.
  struct ReadRounds {
    std::uint64_t begun = 0;
    std::uint64_t shared = 0;
  };
  ReadRounds read_rounds(GroupId group) const;
  struct SnapshotCounts {
    std::uint64_t sent = 0;
    std::uint64_t installed = 0;
  };
  SnapshotCounts snapshot_counts() const { return snapshot_counts_; }
  // `call` runs after each snapshot that this node has installed. It must not suspend.
  void call_after_installs(std::function<void()> call) { after_install_ = std::move(call); }

  // Of one group, since this object was made.
  struct GroupCounts {
    std::uint64_t elections = 0;         // Begun by this node.
    std::uint64_t proposals_failed = 0;  // Refused, lost, or of unknown outcome.
    std::size_t pending_proposals = 0;
    std::size_t pending_reads = 0;
    std::uint64_t handovers = 0;  // The elections that it began because its leader asked for them.
  };
  GroupCounts counts(GroupId group) const;
  // How long proposals took from the call until they were applied here.
  const Histogram& append_latency(GroupId group) const;
  // How long the log's writes took to become durable.
  const Histogram& sync_latency() const { return sync_latency_; }

  // How many callers wait in propose and confirm_leadership, for leak checks.
  std::size_t waiting_callers() const;

 private:
  struct Group;
  struct Proposal;
  class Measured;
  struct PendingRead;
  class CatchUp;
  class SnapshotReceiver;
  struct PendingWrite {
    Group* group;
    WriteId write;
    std::vector<Outgoing> after_sync;
    std::vector<ReceivedChunk> chunks;
  };
  // The applier does these in order.
  struct RemoveState {};
  struct CommitLog {};
  struct BeginEpoch {
    std::vector<Committed> entries;
    std::optional<LogIndex> after;  // The state must still be this one, unless the core has none.
  };
  struct ToApply {
    Group* group;
    std::variant<Entry, ReceivedChunk, RemoveState, CommitLog, BeginEpoch> what;
  };

  // raft_node.cc
  void observe(Group& group);
  void start_group(Group& group);
  void run();
  void write_loop();
  void wake(Group& group);
  void wake_due();
  Instant next_turn() const;
  void attend(Group& group);
  void carry_out(Group& group, Ready ready);
  void write_down(Group& group, Ready& ready);
  void send_all(Group& group, const std::vector<Outgoing>& messages);
  void answer_reads(Group& group, const std::vector<ReadResult>& results);
  void notice_leader_change(Group& group);
  void give_up_proposals(Group& group);
  static void give_up_proposals_before(Group& group, LogIndex index);
  void notice_configuration_change(Group& group);
  void name_peers();
  void finish_writes(std::vector<PendingWrite> writes);
  bool disk_is_stalled(const Group& group) const;
  Group& find(GroupId group) const;

  // apply.cc
  void apply_loop();
  std::vector<Committed> take_entries();
  void apply_entries();
  void finish_applying(const Committed& committed, Bytes result);
  void remove_state(Group& group);
  Result<void> require_state(const Group& group, LogIndex index) const;

  // epoch.cc
  void commit_log(Group& group);
  void begin_epoch(Group& group, const BeginEpoch& work);

  // balance.cc
  struct Handover {
    GroupId group;
    NodeId target;
  };
  void balance_loop();
  std::optional<Handover> handover_that_balances() const;
  std::map<NodeId, std::size_t> groups_led(const Configuration& like) const;

  // compaction.cc
  void compact_loop();
  bool compaction_is_due() const;
  Result<void> compact(bool everything, bool moves_stuck_logs = false);
  Result<void> give_back_log();
  Result<void> rewrite_stuck_logs(bool is_wanted = false);
  bool log_outweighs_state();
  void begin_new_part();
  void space_loop();
  void look_for_space(bool ran_out);
  bool has_room_for(const Group& group, std::uint64_t bytes);
  AppendEntries what_has_room(const AppendEntries& request);

  // operations.cc
  Result<std::map<NodeId, Member>> members_after(const Group& group,
                                                 const ConfigurationChange& change) const;
  bool has_caught_up(const Group& group, NodeId id) const;

  // admission.cc
  static bool speaks_for_another(const Group& group, NodeId id, Incarnation incarnation);
  void note_stranger(Group& group, NodeId id, Incarnation incarnation);
  void promote_if_caught_up(Group& group, NodeId id);

  Env& env_;
  const RaftNodeOptions options_;
  Persistence& persistence_;
  StateMachine& state_machine_;
  MessageSender& sender_;
  RaftObserver* const observer_;
  std::map<GroupId, std::unique_ptr<Group>> groups_;
  std::map<NodeId, Address> named_peers_;  // By the configurations, with an address.

  WaitQueue work_;  // A group is awake.
  std::vector<Group*> awake_;
  // When each group is to be looked at: no later than its core asks for, perhaps earlier, as a
  // deadline that moves away is left where it was until it has come.
  std::set<std::pair<Instant, GroupId>> deadlines_;

  // Handed to the log writer and not yet durable.
  std::vector<PendingWrite> writes_;
  WaitQueue writes_changed_;
  std::optional<Instant> writing_since_;  // Set while a write and sync is under way.
  Histogram sync_latency_{Histogram::request_bounds()};

  std::deque<ToApply> to_apply_;
  std::size_t to_apply_bytes_ = 0;  // Of its entries.
  std::set<GroupId> waiting_for_applier_;  // Groups with committed entries it had no room for.
  WaitQueue to_apply_changed_;

  WaitQueue compaction_wanted_;
  bool waits_to_give_back_ = false;
  bool gives_back_ = false;  // The compaction of now is there for what was removed.
  bool has_given_back_ = false;  // The last one was, and there may be more.
  bool is_setting_aside_ = false;
  TimedLock compacting_;

  bool disk_is_full_ = false;
  // The log may grow by this much before free space is checked again. On a full disk this limits
  // only commands that free no space.
  std::uint64_t room_ = 0;
  ReservedRoom reserved_;
  Instant full_since_;  // Or since it last tried to find another leader.

  std::optional<Instant> balance_paused_until_;
  SnapshotCounts snapshot_counts_;
  std::function<void()> after_install_;
  std::size_t snapshots_under_way_ = 0;
  TaskGroup catching_up_;
  TaskGroup fibers_;
};

}  // namespace keelson::raft
