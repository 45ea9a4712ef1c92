// The Raft algorithm as a pure state machine: the same inputs in the same order give the same
// outputs. It does no I/O and reads no clock; raft_node.cc is the loop around it that does. Names
// are those of Figure 2 in the extended Raft paper, which every "§" cites. The rules are kept in
// election.cc (§5.2), replication.cc (§5.3, §5.4.2), configuration.cc (§6), snapshot.cc (§7),
// read_index.cc (§8), transfer.cc (dissertation §3.10) and early_election.cc. The claim rests
// on quorum_rounds.h, and leases on leader_wait.h.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/base/event_log.h"
#include "core/raft/epoch.h"
#include "core/raft/leader_wait.h"
#include "core/raft/log.h"
#include "core/raft/messages.h"
#include "core/raft/progress.h"
#include "core/raft/quorum_rounds.h"
#include "core/raft/types.h"
#include "core/runtime/clock.h"
#include "core/runtime/random.h"

namespace keelson::raft {

// The longest lease that is safe. A follower refuses its vote for an election timeout by its own
// clock; the tenth that is left is for the clocks: of two nodes, none may gain a tenth of an
// election timeout on the other in that time.
constexpr Duration lease_max(Duration election_timeout) { return election_timeout * 9 / 10; }

struct Options {
  NodeId id;
  Incarnation incarnation;  // A member of this id with another one is not this node.
  Duration heartbeat_interval = std::chrono::milliseconds(200);
  Duration election_timeout = std::chrono::seconds(2);  // Randomised in [1, 2) of it (§5.2).
  // How long a confirmed round lets this leader read without a new one, from the moment it was
  // sent; zero turns leases off. REQUIRES: at most lease_max().
  Duration lease = Duration::zero();
  std::size_t append_bytes_max = 1 << 20;  // Of one AppendEntries; one entry always fits.
  std::size_t inflight_appends_max = 64;   // Unacknowledged appends to one follower,
  std::size_t inflight_bytes_max = 8 << 20;  // and what their entries hold.
  std::size_t committed_bytes_max = 4 << 20;  // Of one Ready; one entry always fits.
  // After a restart even the only voter waits for an election timeout, in which other machines can
  // tell it of a later epoch.
  bool has_other_machines = false;
};

// What a restart finds of a group.
struct Recovered {
  HardState hard_state;
  LogStart start;
  std::vector<Entry> log;  // From the entry after `start` on, without a gap.
  // What the state machine includes. Its configuration is the founders' as long as no entry has
  // changed it, and empty on a node that has yet to hear of the group.
  StateLabel state;
  std::set<LogIndex> damaged = {};  // The disk has damaged the data of these commands.
};

struct ReceivedChunk {
  NodeId from;
  InstallSnapshot message;
  bool is_from_leader = true;  // Otherwise this node has fetched it, and does not reply.
};

// What the inputs since the last take_ready() ask of the caller. The type is the durability
// contract: a promise that is not durable yet is in `after_sync`, never in `messages`.
struct Ready {
  // 1. Send now: nothing here rests on a write that persisted() has not confirmed. (A leader's own
  //    disk write overlaps replication: dissertation §10.2.1.)
  std::vector<Outgoing> messages;
  // 2. Write and sync hard_state, restart and entries, in the order of the write ids. The log
  //    begins anew after `log_restart`. An entry replaces all entries of its index and above. Then
  std::optional<HardState> hard_state;
  std::optional<LogStart> log_restart;
  std::vector<Entry> entries;
  // 3. send these and call persisted(write). Present even when there is nothing to write, for the
  //    sake of order: a promise may rest on an earlier write.
  std::vector<Outgoing> after_sync;
  //    Then stage these, in order after what 4 has handed out, and call snapshot_staged() or, when
  //    the last chunk was installed, snapshot_installed().
  std::vector<ReceivedChunk> snapshot_chunks;
  std::optional<WriteId> write;  // Set when 2 or 3 is not empty.
  // 4. Apply, in the order of their indexes. Durable here and on a majority.
  std::vector<Entry> committed;
  // 5. Answer reads.
  std::vector<ReadResult> reads;
  // 6. Send each of these followers a snapshot, unless that is under way: its log cannot be
  //    continued from this one, or its state is lost. Repeated as long as it is so.
  std::set<NodeId> snapshots_wanted;
  // Only take_ready_in_place() sets this: it stands for `entries`.
  EntryViews entries_in_log;
};

class Raft {
 public:
  // Starts as a follower (§5.2). When the state is behind the start of the log, it was lost: this
  // node keeps its promises, asks for a snapshot, and does not stand for election until it has one.
  // REQUIRES: `random`, `marks` outlive this object.
  Raft(const Options& options, Recovered recovered, Random& random, Marks& marks, Instant now);

  // Takes one message from a peer. REQUIRES: `now` is not before that of any earlier call.
  void step(NodeId from, const Message& message, Instant now);

  // Messages reach this peer from now on. A cluster that starts with all its members need not wait
  // for an election timeout then: see election.cc. A caller that never tells of connections only
  // makes it wait.
  void peer_connected(NodeId peer, Instant now);
  // The peer's port has refused a connection. Returns true if this node stops waiting for that peer
  // as its leader. REQUIRES: `may_use_leases` is false only if the peer has said so itself.
  bool peer_refused(NodeId peer, bool may_use_leases, Instant now);

  // This node has forgotten promises, and is another member from now on. It keeps its log, but
  // neither leads nor stands until a configuration has the new incarnation as a voter.
  void renew_incarnation(Incarnation incarnation, Instant now);

  // Takes the passing of time; before next_deadline() that changes nothing.
  void tick(Instant now);
  Instant next_deadline() const;

  // Appends a command to the leader's log and returns its index, in current_term(). The caller
  // learns that it is committed when the entry with this index AND term is in Ready::committed; if
  // another term's entry has that index, the command is lost. Nothing when this node does not lead
  // or is handing over.
  std::optional<LogIndex> propose(Bytes command, Instant now);

  // Appends the configuration of these members, in force at once (§6), and returns its index. When
  // it differs from the present one by more than one voter it is joint, and once it is committed
  // its leader appends the one that these members form alone. A leader that is no voter in it hands
  // over when it is committed. Nothing unless may_change_configuration(). REQUIRES: there is a
  // voter; who votes before and after does so with the same data directory.
  std::optional<LogIndex> propose_configuration(std::map<NodeId, Member> members, Instant now);
  // This node leads, is not handing over, has committed an entry of its term, and has committed the
  // present configuration, which is not joint: another leader may be replacing it otherwise.
  bool may_change_configuration() const;

  // Hands the lead to a voter, or to the one whose log is most caught up; returns whom. From now on
  // proposals and reads are refused and there is no lease, until the target leads or an election
  // timeout has passed. Nothing when this node does not lead, is handing over already, or the
  // target is no other voter.
  std::optional<NodeId> transfer_leadership(std::optional<NodeId> target, Instant now);
  bool is_transferring() const { return transfer_.has_value(); }

  // Asks that a quorum confirm, by messages sent after this call, that this node still leads. The
  // answer comes in Ready::reads. Calls share a round: at most one is in flight, later calls gather
  // for the next. Nothing when this node is not the leader, or is handing over.
  std::optional<ReadToken> read_index(Instant now);

  // True when a lease covers `now`, and the index a read under it must wait for. Never for probes.
  std::optional<LogIndex> lease_read_index(Instant now) const;

  // The write, and all before it, is durable. REQUIRES: ids in order.
  void persisted(WriteId write, Instant now);

  // --- snapshots and compaction ---

  // Forgets the log up to `last`. REQUIRES: the state that includes it is durable.
  void compact(LogIndex last);

  // Gives up the state, which includes `applied`, to make room for this snapshot. The log keeps its
  // end, so this node still votes only for candidates that have all it acknowledged. Returns false,
  // and does nothing, if the log can do without the snapshot.
  bool forget_state_for(const InstallSnapshot& snapshot, LogIndex applied);

  // What carries a chunk to a follower; nothing when this node does not lead.
  std::optional<Message> install_snapshot(const StateLabel& label, std::uint64_t number,
                                          SnapshotChunk chunk) const;
  // Whether a snapshot may take the place of the state now. Not while its last entry is on its way
  // to the disk: it need not, then, for that entry will be applied.
  bool may_install(const SnapshotId& id) const;
  // A chunk from Ready::snapshot_chunks was dealt with: `next_chunk` is wanted now.
  void snapshot_staged(const ReceivedChunk& received, std::uint64_t next_chunk,
                       std::uint64_t room_bytes = 0);
  // The snapshot that ended with this chunk is the state now, durably. REQUIRES: may_install(), and
  // that the state did not include label.index before.
  void snapshot_installed(const ReceivedChunk& received, const StateLabel& label);

  // --- damaged entries (damaged_entries.cc) ---

  // Takes a peer's copy of one of log().damaged(). Does nothing if the term is another.
  void repair_entry(const Entry& copy);
  // Moves this node and its voters to a later term, by an election that it does not try to win.
  // REQUIRES: !may_stand(), !leader_is_alive().
  void end_term(Instant now);
  // Drops a damaged entry and all after it. REQUIRES: may_drop_from(), and the rules of
  // entry_repair.h.
  void drop_from(LogIndex first, Instant now);
  bool may_drop_from(LogIndex first) const;
  // This follower has acknowledged nothing in a later term.
  Term last_led_term() const { return last_led_term_; }
  // Returns the end of the log, or the index before the first damaged entry that the state lacks.
  LogIndex last_applicable() const {
    if (log_.damaged().empty()) return log_.last_index();
    const auto damaged = log_.damaged().upper_bound(handed_out_index_);
    return damaged == log_.damaged().end() ? log_.last_index() : damaged->previous();
  }

  // --- epochs (epoch.h) ---

  // Leaves the old group for good. Does nothing unless the epoch is later than the current term's.
  void enter_epoch(Epoch epoch, Instant now);
  // A frozen replica keeps what it has: it neither leads nor stands, and is not removed. The caller
  // gives it no messages.
  void set_frozen(bool frozen, Instant now);
  bool is_frozen() const { return is_frozen_; }
  // True if a recovery has ended the epoch of this node's log.
  bool is_replaced() const;
  // True if it is replaced, and a restart would find that.
  bool is_sealed() const;
  // Appends the next entries of another sealed log. Returns false unless this log is sealed, has
  // no leader, and ends right before them.
  bool extend_sealed_log(const AppendEntries& tail, Instant now);
  // Treats every entry as committed. REQUIRES: is_sealed().
  void commit_whole_log(Instant now);
  // True if it is sealed for this very epoch, and its state, if any, reaches last_applicable().
  bool may_begin_epoch(Epoch epoch, LogIndex applied) const;
  // Restarts the log after this durable state, the first of a later epoch.
  void begin_epoch(const StateLabel& label, Instant now);
  // True if a restart would find the current term and vote.
  bool promises_are_durable() const;
  // True if this node would stand for election.
  bool may_stand() const;
  // True while this node leads, or owes a leader its wait (leader_wait.h).
  bool leader_is_alive(Instant now) const;

  // A node that cannot write hands its lead to one that can, if there is any, and until told
  // otherwise stands for election only after the others had four times as long to do so.
  void set_reluctant(bool reluctant, Instant now);
  // True if too few voters can write for a leader to accept more commands.
  bool quorum_is_reluctant() const;
  // True if the peer has told this leader that it cannot write.
  bool is_reluctant(NodeId peer) const;

  // Hands out, once, what all inputs since the last call ask for. A caller that cannot sync it must
  // stop the node: nothing may be promised that a restart would forget. What is committed waits for
  // a later call while the caller has enough to apply.
  [[nodiscard]] Ready take_ready(bool may_apply = true);
  // Does the same, but leaves the entries that are to be sent or written in the log. The views of
  // them, in `entries_in_log`, are valid until the next input.
  [[nodiscard]] Ready take_ready_in_place(bool may_apply = true);
  bool has_ready(bool may_apply = true) const;
  // Takes back a Ready's list of messages when they are sent, so that its memory serves the next.
  void reuse(std::vector<Outgoing>&& sent);

  Incarnation incarnation() const { return options_.incarnation; }
  Role role() const { return role_; }
  const HardState& hard_state() const { return persistent_; }
  Term current_term() const { return persistent_.current_term; }
  std::optional<NodeId> leader() const { return leader_; }  // Of the current term, if known here.
  LogIndex commit_index() const { return commit_index_; }
  LogIndex last_log_index() const { return log_.last_index(); }
  Term last_log_term() const { return log_.last_term(); }
  const LogStart& log_start() const { return log_.start(); }
  const Log& log() const { return log_; }
  std::uint64_t log_bytes() const { return log_.bytes(); }
  // REQUIRES: log_start().index < index <= last_log_index().
  const Entry& log_entry(LogIndex index) const { return log_.at(index); }
  // The latest in the log, committed or not (§6).
  const Configuration& configuration() const;
  // The latest that this node knows to be committed.
  const Configuration& committed_configuration() const;
  // This node does not belong to the group any more: a peer has told it so, or its log says so, and
  // no leader is sending it the log. It does not stand for election.
  bool is_removed() const;
  // Takes the news that the committed configuration of this index lacks this node. A removed
  // learner never asks for votes, so no voter would tell it.
  void note_removal(LogIndex committed, Instant now);
  bool needs_snapshot() const { return needs_snapshot_; }
  // Forgets the log of a group that this node was removed from, as soon as all of it that is known
  // to be committed was handed out, and says so once. The state is to be removed then: if the group
  // takes this node in again, only a snapshot can bring it back. It waits while the caller has
  // queued chunks of a snapshot, because the removal would run after them and delete that snapshot.
  bool forget_if_removed(std::size_t chunks_queued = 0);
  // How far each member is a copy of the group, as the leader knows it; empty on others. A member
  // without its state has 0, whatever its log holds.
  std::map<NodeId, LogIndex> match_indexes() const;
  // Returns null unless this node leads and the peer is another member.
  const Progress* progress_of(NodeId peer) const;
  Round sent_round() const { return rounds_.newest_sent(); }
  // Appends all that what this core will do depends on, but for its options: cores that append the
  // same behave alike from now on. For a search over schedules. REQUIRES: !has_ready().
  void append_state(Bytes& out, Instant now) const;

 private:
  struct Transfer {
    NodeId target;
    Instant deadline;
  };
  struct EarlyPreVote {
    Instant at;
    Duration pause;  // The next one follows after this time.
  };

  // raft.cc: dispatch, terms, roles.
  bool is_voter(const Configuration& configuration) const;
  void add_progress(NodeId peer);
  // The greatest value that a majority of the voters has reached.
  LogIndex match_of_majority();
  Round round_of_majority();
  void become_follower(Term term, Instant now);
  void become_leader(Instant now);
  void reset_election_timer(Instant now);
  void draw_election_timeout();
  void send(NodeId to, Message message);
  void reply(NodeId to, Message message);
  void after_input(Instant now);
  void note_appends_due();

  // election.cc
  void on_request_vote(NodeId from, const RequestVote& request, Instant now);
  void on_leader_gave_up(Instant now);
  void on_request_vote_reply(NodeId from, const RequestVoteReply& reply, Instant now);
  void become_pre_candidate(Instant now);
  void ask_for_pre_votes(Instant now);
  void become_candidate(Instant now);
  void stand(Instant now, bool leadership_transfer);
  std::vector<NodeId> other_voters() const;
  void request_votes(bool leadership_transfer);
  bool may_lead_first() const;
  RequestVote pre_vote() const;
  void send_pre_vote(NodeId to);
  bool is_restarting(Instant now) const;
  void stand_if_nobody_leads(Instant now);
  bool log_is_up_to_date(const RequestVote& request) const;
  Instant quorum_deadline() const;
  void step_down_without_quorum(Instant now);

  // early_election.cc
  Instant pre_vote_deadline() const;
  void send_early_pre_votes(Instant now);
  void give_way_to(NodeId rival, Instant now);

  // replication.cc
  void on_append_entries(NodeId from, const AppendEntries& request, Instant now);
  void on_append_entries_reply(NodeId from, const AppendEntriesReply& reply, Instant now);
  bool hear_leader(NodeId from, Term term, Round round, Instant now);
  void append_after_conflicts(const std::vector<Entry>& entries);
  void refuse_append(NodeId to, const AppendEntries& request);
  void accept_append(NodeId to, LogIndex match, const AppendEntries& request);
  void advance_commit_index(Instant now);
  void append_own(EntryKind kind, Bytes data);
  void send_appends();
  bool has_committed_in_term() const;
  void note_match(NodeId follower, LogIndex match, Instant now);

  // configuration.cc
  void append_configuration(Configuration next);
  void finish_change(Instant now);
  void note_configuration(const Entry& entry);
  void forget_configurations_from(LogIndex first);
  void follow_configuration();

  // transfer.cc
  void on_timeout_now(NodeId from, const TimeoutNow& request, Instant now);
  void begin_transfer(NodeId target, Instant now);
  bool may_take_over(NodeId id) const;
  std::optional<NodeId> most_caught_up() const;
  void tell_target_if_caught_up();
  void abandon_transfer(Instant now);

  // snapshot.cc
  void on_install_snapshot(NodeId from, const InstallSnapshot& request, Instant now);
  void on_install_snapshot_reply(NodeId from, const InstallSnapshotReply& answer, Instant now);
  void answer_chunk(const ReceivedChunk& received, std::uint64_t next_chunk, bool installed,
                    std::uint64_t room_bytes = 0);
  void want_snapshot(NodeId follower, Progress& progress);

  // read_index.cc
  void begin_round(Instant now);
  void begin_read_round_if_due(Instant now);
  void confirm_rounds(Instant now);
  void fail_reads();

  // damaged_entries.cc
  void ask_for_damaged_entry(NodeId leader);
  void write_drop(Ready& ready);

  // epoch.cc
  bool must_ignore(const Message& message) const;

  // state_value.cc
  void append_follower_state(Bytes& out, Instant now) const;
  void append_leader_state(Bytes& out, Instant now) const;

  // invariants.cc
  void check_invariants();

  Options options_;
  Random& random_;
  Marks& marks_;

  // Persistent state on all servers. take_ready() hands out whatever differs from `handed_out_`.
  HardState persistent_, handed_out_;
  Log log_;
  WriteId last_write_;        // The newest handed out.
  WriteId persisted_write_;   // The newest confirmed.
  WriteId hard_state_write_;  // The newest that carried handed_out_.
  std::optional<LogStart> restart_to_write_;
  bool has_dropped_ = false;  // The disk still has entries that drop_from() has removed.
  WriteId restart_write_;     // The newest that carried one.

  // §6: "a server always uses the latest configuration in its log, regardless of whether the entry
  // is committed". Those of entries that are in the log and not in the state, and the one before.
  Configuration base_configuration_;
  std::vector<Configuration> configurations_;

  // Volatile state on all servers.
  Role role_ = Role::follower;
  std::optional<NodeId> leader_;
  LogIndex commit_index_;
  LogIndex handed_out_index_;  // Of the committed entries. <= commit_index_, <= stable index.
  bool needs_snapshot_ = false;  // The state is lost: nothing can be applied.
  bool is_reluctant_ = false;
  bool is_removed_ = false;
  bool is_frozen_ = false;
  Instant election_deadline_;
  Duration election_timeout_drawn_ = Duration::zero();
  LeaderWait wait_;
  Term last_led_term_ = persistent_.current_term;
  Round heard_round_;  // The newest of the current term's leader.
  // This is set from a refusal by the leader until it is heard, the term ends or the timeout comes.
  std::optional<EarlyPreVote> early_pre_vote_;

  // Volatile state on candidates of either kind.
  std::set<NodeId> votes_;

  // Volatile state on leaders. Empty on others.
  std::map<NodeId, Progress> progress_;  // Of every other member.
  Instant heartbeat_deadline_;
  QuorumRounds rounds_;
  std::optional<Transfer> transfer_;
  bool sent_timeout_now_ = false;        // In this term, whatever has become of the transfer.

  // For the next take_ready().
  std::vector<Outgoing> messages_, promises_;
  std::vector<ReadResult> reads_;
  std::vector<ReceivedChunk> chunks_;
  std::set<NodeId> snapshots_wanted_;
  bool appends_due_ = false;

  // What check_invariants() saw last, for what must never go back.
  struct Seen {
    HardState persistent;
    LogIndex commit_index;
    Role role = Role::follower;
    LogIndex last_log_index;
  };
  Seen seen_;
  std::vector<LogIndex> match_scratch_;  // Kept for their capacity.
  std::vector<Round> round_scratch_;
};

}  // namespace keelson::raft
