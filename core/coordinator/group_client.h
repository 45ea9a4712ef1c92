// GroupClient: has the leader of a group answer, here or one hop away, and retries what is safe
// (ask_leader.h).
//
// What an error says is kept honest all the way: unavailable = surely did not happen; timed_out =
// may have happened. A batch with a token acts once however often it is sent (batch_sendings.h),
// and so do the commands of transactions, which name theirs; a batch without a token is not sent
// again after an unknown outcome.
//
// A group that this node does not belong to is served like any other: LeaderSearch finds its
// leader. So is a new group that the shard map names before this node has added it.
//
// A leader that does not answer is not asked again for a while: after a few failures in a row its
// circuit is open, for this leader in this term, and requests look for another one at once.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <vector>

#include "core/coordinator/ask_leader.h"
#include "core/coordinator/coordinator_options.h"
#include "core/coordinator/forward.h"
#include "core/coordinator/leader_patience.h"
#include "core/coordinator/timestamps.h"
#include "core/kv/begun_transfers.h"
#include "core/raft/raft_node.h"
#include "core/raft/types.h"
#include "core/runtime/env.h"

namespace keelson::kv {

struct LeaderHint {
  NodeId leader;
  raft::Term term;  // The term in which that node led.
};

// LeaderSearch: finds the leaders of the groups that this node does not belong to. No leader tells
// it, so it asks one node after another. Each reply may bring a hint: a leader and its term.
//
// A hint is followed if its term is the highest so far. A hint of the same term is followed only if
// it comes from the node whose turn it was. So every second failure at least moves on to the next
// node, and no set of stale hints can keep the search from the leader.
class LeaderSearch {
 public:
  // Returns the hinted leader, or else the one of `nodes` whose turn it is.
  std::optional<NodeId> node_to_ask(GroupId group, const std::vector<NodeId>& nodes) const;
  std::optional<LeaderHint> hint(GroupId group) const;

  // A node has answered as the leader.
  void on_leader(GroupId group, LeaderHint leader);
  // The node `asked` has not answered, or does not lead. Concurrent requests that fail at the same
  // node count as one failure.
  void on_failure(GroupId group, const std::vector<NodeId>& nodes, NodeId asked,
                  std::optional<LeaderHint> its_hint = std::nullopt);

  // Returns true if a hint of a higher term has come since the last call. Follow it at once.
  bool take_news(GroupId group);

 private:
  struct Search {
    std::optional<NodeId> leader;
    raft::Term term;        // The highest term of a hint, or the term of the last real leader.
    std::size_t asked = 0;  // How many nodes have had their turn.
    bool has_news = false;
  };

  std::map<GroupId, Search> searches_;
};

class BatchSendings;
class GroupLeader;

// Asks another node: core/transport/transport.h.
class PeerCaller {
 public:
  virtual ~PeerCaller() = default;
  // Errors: unavailable (nothing was sent), timed_out and connection_lost (it may have happened).
  virtual Result<Bytes> call(NodeId to, BytesView request, Deadline deadline) = 0;
};

// For metrics.
struct GroupClientCounts {
  std::uint64_t forwarded = 0;
  std::uint64_t forwards_failed = 0;  // Of these, without a reply.
  std::uint64_t served = 0;           // Requests of peers that were served here.
  std::uint64_t refused_by_open_circuit = 0;
};

class GroupClient : public CeilingSource, public LeaderView {
 public:
  // The references outlive this object; `here` does the work of groups that this node leads.
  GroupClient(Env& env, const CoordinatorOptions& options, raft::RaftNode& raft, PeerCaller& peers,
              GroupLeader& here, Timestamps& timestamps)
      : env_(env),
        options_(options),
        raft_(raft),
        peers_(peers),
        here_(here),
        timestamps_(timestamps) {}

  // Errors: timed_out, unavailable; conflict: the group does not have all the keys any more, or as
  // read() of core/kv/versions.h says.
  Result<Answer> ask(GroupId group, const Work& work, Deadline deadline);
  Result<BatchOutcome> execute(GroupId group, Batch batch, Deadline deadline);
  Result<ReadReply> read(GroupId group, ReadRequest request, Deadline deadline);
  // REQUIRES: it may be repeated.
  Result<CommandResult> command(GroupId group, const Command& command, Timestamp at_least,
                                Deadline deadline);
  Result<CeilingReply> raise_ceiling(const CeilingRequest& request, Deadline deadline) override;

  // Errors: invalid_argument: the batch is larger than is allowed.
  Result<void> check_size(const Batch& batch) const;

  // Whether this node leads the group, by its own word.
  bool leads(GroupId group) const {
    return has_group(group) && raft_.core(group).role() == raft::Role::leader;
  }
  bool has_group(GroupId group) const { return raft_.has_group(group); }

  std::optional<NodeId> leader_of(GroupId group) const override;
  bool wait_for_leader(GroupId group, Deadline deadline) override;
  void correct(GroupId group, NodeId asked, ErrorCode why, Deadline deadline) override;

  // Whether no leader tells this node of the group: it was removed, or never belonged to it, or has
  // lost its data and was not admitted again.
  bool is_outside(GroupId group) const;
  // Whether requests for the group find its leader, as far as this node knows.
  bool knows_leader(GroupId group) const;
  // Returns that leader, if it is this node or has a session with it.
  std::optional<NodeId> reachable_leader(GroupId group) const;
  // Returns true if the group's leader has been out of reach for too long (leader_patience.h).
  // That is never so for the steps of transfers().
  bool has_given_up(GroupId group);
  BegunTransfers& transfers() { return transfers_; }
  // Finds the leaders of groups that this node does not belong to. Suspends.
  void look_for_leaders(Deadline deadline);

  // What a peer's client asks of this node; encoded ForwardRequest to encoded ForwardReply. Never
  // passes it on. A reply that would exceed `reply_bytes_max` becomes invalid_argument.
  // A large one becomes unavailable while `is_congested` returns true, and the peer asks again.
  Bytes serve_forwarded(BytesView request, std::size_t reply_bytes_max = SIZE_MAX,
                        const std::function<bool()>& is_congested = {});

  const GroupClientCounts& counts() const { return counts_; }

 private:
  struct Circuit {
    NodeId leader;
    raft::Term term;
    std::uint32_t failures = 0;
    Instant open_until = {};
  };

  Result<Answer> try_once(GroupId group, std::optional<NodeId> leader, const Work& work,
                          Deadline deadline, Timestamp first_sent = {});
  Result<Answer> send_batch(GroupId group, NodeId leader, const Work& work, BatchSendings& sendings,
                            Deadline deadline);
  Result<Answer> ask_for_outcome(GroupId group, NodeId leader, BytesView token, Deadline deadline);
  Result<Answer> forward(NodeId leader, GroupId group, const Work& work, Deadline deadline,
                         Timestamp first_sent = {});
  void ask_who_leads(NodeId node, GroupId group, Deadline deadline);
  void note_answer(GroupId group, NodeId from, const ForwardReply& reply);
  std::vector<NodeId> nodes_to_ask(GroupId group) const;
  // Notes that an attempt has failed, and returns when the group's requests give up.
  Deadline note_failure(GroupId group, Instant begun);

  Env& env_;
  const CoordinatorOptions& options_;
  raft::RaftNode& raft_;
  PeerCaller& peers_;
  GroupLeader& here_;
  Timestamps& timestamps_;
  std::map<GroupId, Circuit> circuits_;
  LeaderSearch search_;
  LeaderPatience patience_{options_.election_timeout};
  BegunTransfers transfers_;
  GroupClientCounts counts_;
  std::uint64_t next_request_id_ = 1;
};

}  // namespace keelson::kv
