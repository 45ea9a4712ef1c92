// Tested by every storm, and by the planted bugs that name the oracle "model".
#include "scenarios/node/model/replica_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace keelson::scenarios::model {

LeaderSteps::LeaderSteps(GroupModel& group, const raft::StartedReplica& replica, Replica self,
                         const Replicas& electors)
    : group_(group),
      replica_(replica),
      self_(self),
      term_(replica.core.current_term()),
      model_(group.model_of(term_)),
      configuration_(replica.core.configuration().index) {
  const Voters voters = group_.voters_of(replica.core.configuration());
  group_.tell_probes(model_);
  group_.take(model_,
              {.kind = Kind::win, .replica = self_, .quorum = &electors, .voters = &voters});
}

template <typename ValueOf>
std::uint64_t LeaderSteps::reached_by_quorum(const ValueOf& value_of) {
  const Voters& members = model_.term(term_.value).members;
  for (std::uint64_t least = value_of(self_); least > 0;) {
    std::uint64_t next = 0;
    quorum_.clear();
    for (Replica k = 1; k <= group_.last_replica(); ++k) {
      if (const std::uint64_t value = value_of(k); value >= least) {
        quorum_.push_back(k);
      } else {
        next = std::max(next, value);
      }
    }
    if (members.is_quorum(quorum_)) return least;
    least = next;
  }
  return 0;
}

// What the old members have confirmed stays confirmed.
void LeaderSteps::change_members() {
  const raft::LogIndex committed = replica_.core.commit_index();
  if (!may_be_own_entry(committed) || configuration_ > committed) {
    group_.fail(
        self_, "the order of changes",
        "it changes the members before the last change and an entry of its term are committed");
  }
  confirm_probes();
  renew_lease();
  configuration_ = replica_.core.configuration().index;
  const Voters voters = group_.voters_of(replica_.core.configuration());
  group_.take(
      {.kind = Kind::change_members, .replica = self_, .term = term_.value, .voters = &voters});
}

void LeaderSteps::note_round_sent(raft::Round round) {
  if (replica_.options.lease == Duration::zero() || round.value <= sent_at_.size()) return;
  sent_at_.resize(round.value, replica_.clock.now());
}

void LeaderSteps::confirm_probes() {
  group_.tell_probes(model_);
  const std::uint64_t probe = reached_by_quorum([this](Replica k) {
    return k == self_ ? model_.probes() : model_.covered_by(k, term_.value);
  });
  if (probe <= model_.term(term_.value).confirmed) return;
  group_.take(model_, {.kind = Kind::confirm,
                       .replica = self_,
                       .term = term_.value,
                       .probe = probe,
                       .quorum = &quorum_});
  group_.directory(self_).last_confirmed = term_;
}

void LeaderSteps::renew_lease() {
  if (replica_.options.lease == Duration::zero()) return;
  const std::uint64_t round = reached_by_quorum([this](Replica k) {
    return k == self_ ? UINT64_MAX : model_.term(term_.value).parts[k].counted;
  });
  if (round == 0) return;
  const Instant sent = round == UINT64_MAX ? replica_.clock.now() : sent_at_.at(round - 1);
  lease_from_ = std::max(lease_from_.value_or(sent), sent);
}

void LeaderSteps::check_lease() {
  const auto is_valid = [this, now = replica_.clock.now()] {
    return lease_from_ && now - *lease_from_ < replica_.options.election_timeout * 9 / 10;
  };
  if (is_valid()) return;
  renew_lease();
  if (is_valid()) return;
  group_.fail(self_, "the lease's length",
              "it reads under a lease, but no quorum has echoed a round that it sent in the last "
              "nine tenths of an election timeout");
}

bool LeaderSteps::may_be_own_entry(raft::LogIndex index) const {
  const raft::LogStart& start = replica_.core.log_start();
  if (index < start.index) return true;  // Its term is not known any more.
  return (index > start.index ? replica_.core.log_entry(index).term : start.term) == term_;
}

void LeaderSteps::check_read_index(raft::LogIndex read_index) {
  if (may_be_own_entry(read_index)) return;
  group_.fail(self_, "the read index",
              fmt::format("it answers at index {}, before the first entry of its term {}",
                          read_index.value, term_.value));
}

namespace {

void add_once(Replicas& replicas, Replica replica) {
  if (!contains(replicas, replica)) replicas.push_back(replica);
}

std::uint64_t vote_of(const raft::HardState& state) {
  return state.voted_for.value_or(NodeId()).value;
}

// Returns the vote that this message of `sender` casts.
std::optional<raft::HardState> vote_in(const raft::Outgoing& outgoing, NodeId sender) {
  if (const auto* reply = std::get_if<raft::RequestVoteReply>(&outgoing.message)) {
    if (reply->vote_granted && !reply->pre_vote) return raft::HardState{reply->term, outgoing.to};
  } else if (const auto* request = std::get_if<raft::RequestVote>(&outgoing.message)) {
    if (!request->pre_vote) return raft::HardState{request->term, sender};
  }
  return std::nullopt;
}

}  // namespace

ReplicaSteps::ReplicaSteps(GroupModel& group, const raft::StartedReplica& replica)
    : group_(group),
      replica_(replica),
      self_(group.replica_of(replica.options.id, replica.options.incarnation)),
      directory_(group.directory(self_)) {
  if (std::exchange(directory_.has_started, true)) {
    restart();
  } else {
    group_.wipe_predecessors(self_);
    store({.write = {}, .state = replica.recovered});  // A restored directory has a term.
  }
}

void ReplicaSteps::restart() {
  // A write may have reached the disk although its sync never returned.
  const std::vector<PendingState> pending = std::exchange(directory_.pending, {});
  const auto last = std::ranges::find(pending, replica_.recovered, &PendingState::state);
  if (last != pending.end()) {
    std::for_each(pending.begin(), last + 1, [this](const PendingState& each) { store(each); });
  }
  group_.take(group_.model_of(directory_.stored.current_term),
              {.kind = Kind::restart,
               .replica = self_,
               .node = vote_of(replica_.recovered),
               .term = replica_.recovered.current_term.value});
  // A node that has stored no term does not wait. That is right if it has answered no round.
  std::erase_if(directory_.heard_at, [this](const auto& heard) {
    const raft::Term term = heard.first;
    const bool is_void = replica_.recovered.current_term == raft::Term() &&
                         group_.model_of(term).term(term.value).parts[self_].echoed == 0;
    if (is_void) take(Kind::wait, term);
    return is_void;
  });
  // A process cannot know how long it was down, so its waits begin again.
  for (auto& [term, at] : directory_.heard_at) at = replica_.clock.now();
}

void ReplicaSteps::take(Kind kind, raft::Term term, raft::Round round) {
  group_.take({.kind = kind, .replica = self_, .term = term.value, .round = round.value});
}

void ReplicaSteps::follow_role() {
  if (replica_.core.role() != raft::Role::leader) return;
  const raft::Term term = replica_.core.current_term();
  if (leader_ && leader_->term() == term) return leader_->follow_members();
  // The only voter of a group takes itself for the leader before its vote is stored.
  if (directory_.stored.current_term != term) return;
  add_once(votes_[term], self_);
  leader_.emplace(group_, replica_, self_, votes_[term]);
  if (replica_.options.lease == Duration::zero()) take(Kind::release, term);
}

// --- Messages that arrive

void ReplicaSteps::on_received(NodeId from, Incarnation incarnation, const raft::Message& message) {
  if (const auto* append = std::get_if<raft::AppendEntries>(&message)) {
    hear(append->term, append->round);
  } else if (const auto* appended = std::get_if<raft::AppendEntriesReply>(&message)) {
    count(group_.replica_of(from, incarnation), appended->term, appended->round);
  } else if (const auto* install = std::get_if<raft::InstallSnapshot>(&message)) {
    hear(install->term, install->round);
  } else if (const auto* installed = std::get_if<raft::InstallSnapshotReply>(&message)) {
    count(group_.replica_of(from, incarnation), installed->term, installed->round);
  } else if (const auto* request = std::get_if<raft::RequestVote>(&message)) {
    receive_request(from, *request);
  } else if (const auto* vote = std::get_if<raft::RequestVoteReply>(&message)) {
    receive_vote(group_.replica_of(from, incarnation), *vote);
  } else {
    close_won_term(std::get<raft::TimeoutNow>(message).term, from);
  }
  follow_role();
}

void ReplicaSteps::hear(raft::Term term, raft::Round round) {
  if (replica_.core.current_term() != term) return;
  take(Kind::hear, term, round);
  directory_.heard_at[term] = replica_.clock.now();
}

void ReplicaSteps::count(Replica from, raft::Term term, raft::Round round) {
  if (!leader_ || leader_->term() != term) return;
  group_.take({.kind = Kind::count, .replica = from, .term = term.value, .round = round.value});
}

void ReplicaSteps::receive_request(NodeId from, const raft::RequestVote& request) {
  if (request.pre_vote) pre_votes_[request.term].insert(from);
  for (const auto& [term, at] : directory_.heard_at) {
    if (term < request.term) close_won_term(term, from);
  }
}

void ReplicaSteps::receive_vote(Replica from, const raft::RequestVoteReply& reply) {
  if (reply.vote_granted && !reply.pre_vote) add_once(votes_[reply.term], from);
  if (reply.voted_in != raft::Term()) add_once(votes_[reply.voted_in], from);
}

// The leader of this term has handed over, or asks for votes again.
void ReplicaSteps::close_won_term(raft::Term term, NodeId leader) {
  Model& model = group_.model_of(term);
  const Model::TermState& won = model.term(term.value);
  if (term.value <= model.closed() || model.replica(won.winner).node != leader.value) return;
  group_.offer({.kind = Kind::close_by_votes,
                .replica = won.winner,
                .term = term.value,
                .quorum = &won.electors,
                .voters = &won.elected_in});
}

// --- Messages that leave

void ReplicaSteps::on_sent(NodeId to, const raft::Message& message) {
  if (const auto* append = std::get_if<raft::AppendEntries>(&message)) {
    send_round(append->term, append->round);
  } else if (const auto* appended = std::get_if<raft::AppendEntriesReply>(&message)) {
    take(Kind::echo, appended->term, appended->round);
  } else if (const auto* install = std::get_if<raft::InstallSnapshot>(&message)) {
    send_round(install->term, install->round);
  } else if (const auto* installed = std::get_if<raft::InstallSnapshotReply>(&message)) {
    take(Kind::echo, installed->term, installed->round);
  } else if (const auto* request = std::get_if<raft::RequestVote>(&message)) {
    send_request(*request);
  } else if (const auto* vote = std::get_if<raft::RequestVoteReply>(&message)) {
    if (vote->vote_granted && !vote->pre_vote) tell_vote(vote->term, to);
    if (vote->voted_in != raft::Term()) tell_vote(vote->voted_in, to);
  } else {
    take(Kind::release, std::get<raft::TimeoutNow>(message).term);
  }
}

void ReplicaSteps::send_round(raft::Term term, raft::Round round) {
  group_.tell_probes(group_.model_of(term));
  take(Kind::send_round, term, round);
  if (leader_) leader_->note_round_sent(round);
}

void ReplicaSteps::send_request(const raft::RequestVote& request) {
  if (request.pre_vote) return take(Kind::release, request.term.previous());
  tell_vote(request.term, directory_.node);
  if (request.leadership_transfer) take(Kind::force_election, request.term);
}

void ReplicaSteps::tell_vote(raft::Term term, NodeId candidate) {
  group_.take(
      {.kind = Kind::tell_vote, .replica = self_, .node = candidate.value, .term = term.value});
}

// --- The disk

void ReplicaSteps::on_write(const raft::Ready& ready) {
  follow_role();
  if (!ready.hard_state || !ready.write) return;
  end_waits();
  // A vote is never written if a later term replaces it at once. That term then stands for it.
  for (const raft::Outgoing& outgoing : ready.after_sync) {
    const auto vote = vote_in(outgoing, directory_.node);
    if (vote && vote->current_term < ready.hard_state->current_term)
      add_pending(*ready.write, *vote);
  }
  add_pending(*ready.write, *ready.hard_state);
}

void ReplicaSteps::end_waits() {
  std::erase_if(directory_.heard_at, [this](const auto& heard) {
    const bool is_over = replica_.clock.now() - heard.second >= replica_.options.election_timeout;
    if (is_over) take(Kind::wait, heard.first);
    return is_over;
  });
}

void ReplicaSteps::add_pending(raft::WriteId write, const raft::HardState& state) {
  PendingState& pending = directory_.pending.emplace_back(PendingState{write, state});
  if (state.voted_for != directory_.node) return;
  const raft::Configuration& configuration = replica_.core.configuration();
  pending.voters = group_.voters_of(configuration);
  pending.voted_before = votes_[state.current_term.previous()];
  add_once(pending.voted_before, self_);
  pending.has_all_pre_votes = std::ranges::all_of(configuration.nodes(), [&](NodeId id) {
    return id == directory_.node || !configuration.is_voter(id) ||
           pre_votes_[state.current_term].contains(id);
  });
}

void ReplicaSteps::on_synced(raft::WriteId write) {
  std::vector<PendingState>& pending = directory_.pending;
  while (!pending.empty() && pending.front().write <= write) {
    store(pending.front());
    pending.erase(pending.begin());
    follow_role();
  }
}

void ReplicaSteps::store(const PendingState& pending) {
  const raft::Term term = pending.state.current_term;
  const raft::Term before = std::exchange(directory_.stored, pending.state).current_term;
  if (raft::epoch_of(term) != raft::epoch_of(before)) {
    group_.take(group_.model_of(before),
                {.kind = Kind::store_term, .replica = self_, .term = term.value});
  }
  if (term != before) take(Kind::store_term, term);
  Model& model = group_.model_of(term);
  if (vote_of(pending.state) == model.replica(self_).vote) return;
  if (pending.state.voted_for == directory_.node) close_term_before(pending);
  group_.take(model, {.kind = Kind::vote, .replica = self_, .node = vote_of(pending.state)});
}

// These are the two shortcuts after a restart, as far as this replica has seen evidence for them.
void ReplicaSteps::close_term_before(const PendingState& candidacy) {
  const std::uint64_t term = candidacy.state.current_term.value - 1;
  group_.offer({.kind = Kind::close_by_votes,
                .replica = self_,
                .term = term,
                .quorum = &candidacy.voted_before,
                .voters = &candidacy.voters});
  if (!candidacy.has_all_pre_votes) return;
  group_.offer(
      {.kind = Kind::close_by_all, .replica = self_, .term = term, .voters = &candidacy.voters});
}

// --- Reads

std::uint64_t ReplicaSteps::on_read_asked() {
  follow_role();
  return ++group_.shared().probes;
}

void ReplicaSteps::on_read_confirmed(std::uint64_t read, raft::LogIndex read_index) {
  const raft::Term term = leader_ ? leader_->term() : raft::Term();
  if (leader_ && read > group_.model_of(term).term(term.value).confirmed) leader_->confirm_probes();
  group_.take({.kind = Kind::answer, .replica = self_, .term = term.value, .probe = read});
  if (leader_) leader_->check_read_index(read_index);
}

void ReplicaSteps::on_read_under_lease(raft::LogIndex read_index) {
  follow_role();
  take(Kind::read_under_lease, replica_.core.current_term());
  if (!leader_) return;
  leader_->check_lease();
  leader_->check_read_index(read_index);
}

}  // namespace keelson::scenarios::model
