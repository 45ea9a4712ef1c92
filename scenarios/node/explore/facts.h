// What an observer with full sight has seen of a group: the safety properties of Figure 3 and the
// leader probe's claim, as invariants of a state.
//
// The evidence is what nodes send, what their disks hold and what they apply, never what they say
// of themselves. Each fact is independent of the order in which facts are learned, or else the
// events that bring them must not count as independent; all facts belong to the state. Oracles:
//
//   election safety        at most one node sends entries as the leader of a term
//   vote                   a node gives at most one vote a term
//   durable promise        a vote or an acknowledgement is durable before it is sent
//   log matching           logs with an entry of the same index and term are equal up to there
//   leader completeness    the log of an elected leader holds what was committed in earlier terms
//   quorum                 a leader has the votes of a quorum of its log's voters, and what it
//                          commits is durable on one
//   safe commit            no node that lacks a committed entry could win an election, and a leader
//                          commits by counting copies only in its own term
//   lost state             no node deletes or skips data that it relies on
//   state machine safety   no two nodes apply different entries at an index, none skips one
//   monotonic commit       a node's commit index does not go back while it is up
//   probe claim            who answers 200 had not been succeeded when the probe arrived
//   probe round            only a probe that has arrived is answered
//   forced election        voters are told not to wait only if the last leader has let go
//
// Each epoch (core/raft/epoch.h) is checked as a group of its own.
//
// Why not raft_checks.h: that is fed by a world in the order of true time, keeps whatever it has
// seen of a whole run, and is no value that two states could be compared by.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/raft/epoch.h"
#include "core/raft/log.h"
#include "core/raft/messages.h"
#include "core/raft/raft.h"
#include "core/raft/types.h"
#include "sim/explore/system.h"

namespace keelson::scenarios {

// What the invariants need to know of a Raft log, including the part that compaction has cut.
// Quorums are counted here a second time, because the core's own arithmetic is under test.

// A set of disks, with one bit for each.
using DiskSet = std::uint64_t;

// Explored nodes count their incarnations from 0. REQUIRES: if any has a second disk, ids are < 8.
inline std::size_t disk_number(NodeId id, Incarnation incarnation) {
  return id.value + 8 * incarnation.value;
}

struct VoterSets {
  DiskSet incoming = 0;
  DiskSet outgoing = 0;  // Is empty unless the configuration is joint.

  static VoterSets of(const raft::Configuration& configuration);
  bool have_quorum_in(DiskSet disks) const;
  bool operator==(const VoterSets&) const = default;
};

// Returns how many entries of its epoch a log has up to this index.
inline std::size_t length_at(raft::LogIndex index) {
  const bool is_recovered = index.value >> raft::kBitsInEpoch != 0;
  return (index.value & UINT32_MAX) + (is_recovered ? 1 : 0);
}

std::uint64_t hash_of_prefix(std::uint64_t before, const raft::Entry& entry);

// Has the entries of one epoch, from the first.
class LogSummary {
 public:
  struct Item {
    raft::Term term;
    std::uint64_t prefix = 0;  // The hash of the log up to this entry.
    VoterSets voters;          // They are in force after this entry.
  };

  explicit LogSummary(const VoterSets& founders) : items_{{.term = {}, .voters = founders}} {}

  std::size_t length() const { return items_.size() - 1; }
  // Describes the prefix of this length, which may be 0.
  const Item& at(std::size_t prefix_length) const { return items_.at(prefix_length); }
  const Item& last() const { return items_.back(); }
  bool holds(const raft::LogStart& entry) const;

  // Replaces all entries of its index and above.
  void put(const raft::Entry& entry);
  void cut_after(raft::LogIndex index);
  // Becomes equal to the log. REQUIRES: it holds the log's start.
  void follow(const raft::Log& log);

  // A snapshot carries these bytes. They never leave the process.
  Bytes to_bytes() const;
  void assign(BytesView bytes);

 private:
  std::vector<Item> items_;
};

// What an observer knows of one node.
struct Observed {
  NodeId node;
  raft::HardState durable;
  // The hashes of its log's prefixes, by length less one: of what it has handed out, and of what of
  // that is durable. Two are equal if and only if the prefixes are.
  std::vector<std::uint64_t> log, durable_log;
  std::vector<raft::Term> terms;  // Of the entries of `log`.
  std::uint64_t applied = 0;      // How many,
  std::uint64_t applied_prefix = 0;  // and which, as above.
  raft::LogIndex commit_index;
  raft::Term term;
  bool leads = false;  // By its own belief, which is what a lease rests on.
  Incarnation incarnation = {};
  VoterSets voters = {};               // They are in force at the end of `log`.
  LogSummary::Item last_durable = {};  // The end of `durable_log`.

  DiskSet disk() const { return DiskSet{1} << disk_number(node, incarnation); }
  raft::Epoch epoch() const { return terms.empty() ? raft::Epoch() : raft::epoch_of(terms.back()); }
  // A recovery has ended the epoch of its log, so it may take anything in it for committed.
  bool is_sealed() const { return raft::epoch_of(durable.current_term) > epoch(); }
};

class Facts {
 public:
  // --- What an input to a node has brought. The first violation stays.

  void on_log(const Observed& node, const std::vector<const Observed*>& others);
  void on_durable(const Observed& node);
  void on_sent(const Observed& node, const raft::Message& message, NodeId to);
  // `node` has applied what is before it.
  void on_applied(const Observed& node, const raft::Entry& entry);
  // `configuration` is the latest in the node's log.
  void on_commit(const Observed& node, raft::LogIndex before,
                 const raft::Configuration& configuration);
  void on_commit(const Observed& node, raft::LogIndex before, const VoterSets& voters);
  // Call it after every input, before the messages. The only voter leads without sending any.
  void on_role(const Observed& node);
  void on_damage(const Observed& node, const char* what);
  // Call it when the node's commit index or durable log has changed.
  void check_who_could_win(const Observed& node, const std::vector<const Observed*>& others);
  void on_probe(const Observed& node, raft::ReadToken token);
  void on_probe_answer(const Observed& node, const raft::ReadResult& result);
  void on_restart(NodeId node);
  // Call it for every node after every input.
  void check_lease(const Observed& node);

  const std::optional<sim::Violation>& violation() const { return violation_; }
  bool has_led(NodeId node, raft::Term term) const;
  // Returns the highest term of the epoch that had a leader, or 0.
  raft::Term newest_leader_in(raft::Epoch epoch) const;
  void append_state(Bytes& out) const;

 private:
  struct Leader {
    raft::Term term;
    NodeId node;
    DiskSet disk = 0;
    std::vector<std::uint64_t> log;  // When it was elected.
  };
  struct Vote {
    raft::Term term;
    DiskSet voter = 0;
    NodeId candidate;
    auto operator<=>(const Vote&) const = default;
  };
  struct Applied {
    std::uint64_t prefix = 0;
    raft::Term committed_by;  // At the latest.
  };
  struct Holders {
    std::uint64_t prefix = 0;
    DiskSet disks = 0;  // Each has had it at some time.
  };
  struct Probe {
    NodeId node;
    raft::ReadToken token;
    raft::Term newest_leader;  // When it arrived.
  };

  void fail(const char* oracle, std::string message);
  void note_vote(raft::Term term, const Observed& voter, NodeId candidate);
  void note_leader(const Observed& node, raft::Term term);
  void check_completeness(const Leader& leader, std::size_t first, std::size_t end);

  // Sorted: the order in which facts are learned is none of them.
  std::vector<Leader> leaders_;
  std::vector<Vote> votes_;
  std::map<raft::Epoch, std::vector<Applied>> applied_;  // By length_at() less one.
  std::vector<Holders> holders_;
  std::vector<Probe> probes_;     // Unanswered.
  std::set<raft::Term> handed_over_;  // Their leaders have sent TimeoutNow.
  // A candidate has forced the end of each term, and knew these disks as voters.
  std::map<raft::Term, DiskSet> forced_to_end_;
  std::optional<sim::Violation> violation_;
};

}  // namespace keelson::scenarios
