// What RaftNode keeps of a group, and of those who wait. For the .cc files of RaftNode only.
#pragma once

#include <algorithm>
#include <boost/intrusive/list.hpp>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "core/base/check.h"
#include "core/raft/catch_up.h"
#include "core/raft/raft_node.h"
#include "core/raft/replica_observer.h"
#include "core/runtime/sync.h"

namespace keelson::raft {

// What waits for the applier, of all groups; more stays with the cores.
constexpr std::size_t kToApplyBytesMax = 16 << 20;

// Until what was not written for want of space is tried again.
constexpr Duration kNoSpaceRetry = std::chrono::milliseconds(50);

// A caller that waits for its command. It is in its group's list until the outcome is known.
struct RaftNode::Proposal : boost::intrusive::list_base_hook<> {
  enum class Outcome { pending, applied, replaced, unknown };

  Proposal(Scheduler& scheduler, Group& owner, LogIndex at, Term in, std::size_t size);
  ~Proposal();
  Proposal(const Proposal&) = delete;
  Proposal& operator=(const Proposal&) = delete;

  void decide(Outcome to);

  Group& group;
  const LogIndex index;
  const Term term;
  const std::size_t bytes;
  Outcome outcome = Outcome::pending;
  Bytes result;
  WaitQueue decided;
};

// A caller that waits for a read round. It is in its group's list until the round has ended.
struct RaftNode::PendingRead : boost::intrusive::list_base_hook<> {
  PendingRead(Scheduler& scheduler, Group& owner, ReadToken with);
  ~PendingRead();
  PendingRead(const PendingRead&) = delete;
  PendingRead& operator=(const PendingRead&) = delete;

  void decide(std::optional<LogIndex> index);
  bool is_decided() const { return !is_linked(); }

  Group& group;
  const ReadToken token;
  std::uint64_t observed_as = 0;  // Its number for the group's observer.
  std::optional<LogIndex> read_index;
  WaitQueue decided;
};

struct RaftNode::Group {
  Group(Env& env, GroupId group_id, const Options& group_options, Recovered recovered,
        Configuration group_founders)
      : id(group_id), options(group_options), founders(std::move(group_founders)),
        random(env.random.stream("raft/" + to_string(group_id) + "/election")),
        last_applied(recovered.state.index),
        core(group_options, std::move(recovered), *random, env.marks, env.clock.now()),
        applied_changed(env.scheduler), stable_changed(env.scheduler),
        leader_changed(env.scheduler), configuration_changed(env.scheduler) {}

  const GroupId id;
  Options options;
  const Configuration founders;  // In force until an entry says otherwise.
  const std::unique_ptr<Random> random;
  LogIndex last_applied;
  Raft core;
  std::unique_ptr<ReplicaObserver> observer;  // Is null outside tests.
  bool is_awake = false;
  std::size_t chunks_queued = 0;  // Chunks of snapshots that the applier has not finished with.
  // A seal commits the entries after this one, although no majority may have them.
  std::optional<LogIndex> committed_before_seal;
  bool was_rewritten_for_room = false;      // It is cleared once the disk has room again.
  Instant deadline = Deadline::never().at;  // Its place in RaftNode::deadlines_.

  // Callers that wait, each on its own stack.
  boost::intrusive::list<Proposal> proposals;  // Their indexes grow.
  std::size_t proposals_bytes = 0;  // Of their commands.
  boost::intrusive::list<PendingRead> reads;
  ReadToken last_token;
  ReadRounds read_rounds;
  std::uint64_t elections = 0;
  std::uint64_t handovers = 0;
  std::uint64_t proposals_failed = 0;
  Histogram append_latency{Histogram::request_bounds()};
  WaitQueue applied_changed;
  WaitQueue stable_changed;

  // What was last told to those who watch the leader.
  Role seen_role = Role::follower;
  Term seen_term;
  std::optional<NodeId> seen_leader;
  bool seen_transferring = false;
  WaitQueue leader_changed;

  // A deposed leader answers for what is committed, but only if it applies that soon. Its disk may
  // hang, and its callers are then better served by the new leader.
  struct LostLead {
    Term term;
    Deadline waits_end;
  };
  std::optional<LostLead> lost_lead;
  // Returns how long a caller may wait who found this node leading in the term.
  Deadline end_of_wait(Term led_in, Deadline own) const {
    return lost_lead && lost_lead->term >= led_in ? std::min(own, lost_lead->waits_end) : own;
  }

  // What was last told of the configuration in force: its index, and whether it was committed.
  std::optional<LogIndex> seen_configuration;
  bool seen_committed = false;
  WaitQueue configuration_changed;

  // Members whose version cannot read what comes next in the log, as far as this leader was told.
  std::set<NodeId> cannot_read_on;
  std::set<NodeId> strangers;   // The last replies of these came from another data directory.
  std::set<NodeId> empty_logs;  // The last refusals of these members showed that they have nothing.

  // The last handover that each voter did not take.
  struct FailedHandover {
    LogIndex last_index;  // The end of the log at that time.
    Instant retry_at;
  };
  std::map<NodeId, FailedHandover> failed_handovers;
  std::optional<NodeId> handover_target;  // Is set while a requested handover runs.

  // Records how a handover ended. The group does that itself, because the caller that asked for the
  // handover may have stopped waiting.
  void note_end_of_handover(bool has_failed, Instant now) {
    constexpr int kElectionTimeoutsOfRest = 30;
    const auto target = std::exchange(handover_target, std::nullopt);
    if (target && !has_failed) last_handover = {*target, now};
    if (!target || !has_failed) return;
    failed_handovers[*target] = {
        .last_index = core.last_log_index(),
        .retry_at = now + kElectionTimeoutsOfRest * options.election_timeout};
  }

  std::optional<std::pair<NodeId, Instant>> last_handover;  // This voter took it, at this time.
  std::map<NodeId, Instant> gives_back_until;               // By voter.

  // A damaged node takes a lead, and hands it back at once.
  void note_new_lead(Instant now) {
    constexpr int kElectionTimeoutsOfReturn = 4;
    constexpr int kElectionTimeoutsOfRest = 600;
    const auto last = std::exchange(last_handover, std::nullopt);
    if (!last || now > last->second + kElectionTimeoutsOfReturn * options.election_timeout) return;
    gives_back_until[last->first] = now + kElectionTimeoutsOfRest * options.election_timeout;
  }

  std::map<NodeId, CatchUp> catch_ups;  // By follower.

  // A leader's backlog can arrive faster than this node applies and cuts it, and the log is in
  // memory. So the acknowledgement of committed entries waits while the log is far too long.
  std::optional<Outgoing> held_acknowledgement;
  bool is_log_far_too_long(const RaftNodeOptions& node) const {
    return core.log_bytes() > 2 * node.log_bytes_max &&
           core.log_bytes() > 16 * options.inflight_bytes_max;
  }
  void hold_acknowledgements(std::vector<Outgoing>& messages) {
    std::erase_if(messages, [this](const Outgoing& outgoing) {
      const auto* const reply = std::get_if<AppendEntriesReply>(&outgoing.message);
      if (!reply || !reply->success || reply->match_index > core.commit_index()) return false;
      if (observer) observer->on_sent(outgoing.to, outgoing.message);
      held_acknowledgement = outgoing;
      return true;
    });
  }

  // Under load a learner always lacks the entries that are on their way. So the leader measures how
  // long it takes to reach the end of the log (dissertation §4.2.1).
  struct LearnerPace {
    struct LogEnd {
      LogIndex index;
      Instant at;
    };
    LogEnd awaited;
    std::optional<LogEnd> reached = {};
  };
  std::map<NodeId, LearnerPace> learner_paces;
};

inline RaftNode::Proposal::Proposal(Scheduler& scheduler, Group& owner, LogIndex at, Term in,
                                    std::size_t size)
    : group(owner), index(at), term(in), bytes(size), decided(scheduler) {
  KEELSON_CHECK(group.proposals.empty() || group.proposals.back().index < index);
  group.proposals.push_back(*this);
  group.proposals_bytes += bytes;
}

inline RaftNode::Proposal::~Proposal() {
  group.proposals_bytes -= bytes;
  if (is_linked()) group.proposals.erase(group.proposals.iterator_to(*this));
}

inline void RaftNode::Proposal::decide(Outcome to) {
  outcome = to;
  group.proposals.erase(group.proposals.iterator_to(*this));
  decided.notify_all();
}

inline RaftNode::PendingRead::PendingRead(Scheduler& scheduler, Group& owner, ReadToken with)
    : group(owner), token(with), decided(scheduler) {
  group.reads.push_back(*this);
  if (group.observer) observed_as = group.observer->on_read_asked();
}

inline RaftNode::PendingRead::~PendingRead() {
  if (is_linked()) group.reads.erase(group.reads.iterator_to(*this));
}

inline void RaftNode::PendingRead::decide(std::optional<LogIndex> index) {
  if (group.observer && index) group.observer->on_read_confirmed(observed_as, *index);
  read_index = index;
  group.reads.erase(group.reads.iterator_to(*this));
  decided.notify_all();
}

// Measures one call of propose(), however it ends.
class RaftNode::Measured {
 public:
  Measured(const Clock& clock, Group& group)
      : clock_(clock), group_(group), begun_(clock.now()) {}
  ~Measured() {
    if (!is_applied_) ++group_.proposals_failed;
  }
  Measured(const Measured&) = delete;
  Measured& operator=(const Measured&) = delete;

  void applied() {
    is_applied_ = true;
    group_.append_latency.observe(clock_.now() - begun_);
  }

 private:
  const Clock& clock_;
  Group& group_;
  const Instant begun_;
  bool is_applied_ = false;
};

}  // namespace keelson::raft
