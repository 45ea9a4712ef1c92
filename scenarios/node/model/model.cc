// Tested by tests/proof/test_traces.py.
#include "scenarios/node/model/model.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::scenarios::model {

namespace {

std::size_t how_many(const Replicas& voters, const Replicas& replicas) {
  return std::ranges::count_if(voters, [&](Replica each) { return contains(replicas, each); });
}

using Broken = Model::Broken;

constexpr Broken kDoesNotLead{"leads",
                              "it has not won this term with stored votes, or has left it"};
constexpr Broken kLacksQuorum{"has_quorum", "the replicas that agreed in time are no quorum"};
constexpr Broken kLacksVotes{"has_votes", "it counts a vote that the voter has not stored"};
constexpr Broken kHasNotReleased{"has_released", "a replica may still use a lease of this term"};

Broken demand(bool holds, const char* guard, const char* reason) {
  return holds ? Broken{} : Broken{guard, reason};
}

void lift(std::uint64_t& value, std::uint64_t to) {
  value = std::max(value, to);
}

}  // namespace

bool contains(const Replicas& replicas, Replica replica) {
  return std::ranges::find(replicas, replica) != replicas.end();
}

bool Voters::is_quorum(const Replicas& replicas) const {
  return 2 * how_many(incoming, replicas) > incoming.size() &&
         (outgoing.empty() || 2 * how_many(outgoing, replicas) > outgoing.size());
}

bool Voters::is_blocked_by(const Replicas& replicas) const {
  return 2 * how_many(incoming, replicas) >= incoming.size() ||
         (!outgoing.empty() && 2 * how_many(outgoing, replicas) >= outgoing.size());
}

std::string_view name_of(Kind kind) {
  const std::string_view path = kStepPaths[static_cast<std::size_t>(kind)];
  return path.substr(path.find(' ') + 1);
}

std::string describe(const Step& step) {
  std::string text(name_of(step.kind));
  const std::pair<char, std::uint64_t> numbers[] = {{'n', step.replica},
                                                    {'m', step.node},
                                                    {'t', step.term},
                                                    {'r', step.round},
                                                    {'p', step.probe}};
  for (const auto& [key, value] : numbers) {
    if (value != 0) text += fmt::format(" {}={}", key, value);
  }
  if (step.quorum != nullptr) text += fmt::format(" q={}", fmt::join(*step.quorum, ","));
  if (step.voters == nullptr) return text;
  text += fmt::format(" c={}", fmt::join(step.voters->incoming, ","));
  if (step.voters->outgoing.empty()) return text;
  return text + fmt::format("/{}", fmt::join(step.voters->outgoing, ","));
}

Model::TermState& Model::look_up(std::uint64_t t) {
  last_used_ = &*terms_.try_emplace(t).first;
  last_used_->second.parts.resize(replicas_.size());
  return last_used_->second;
}

std::uint64_t Model::covered_by(Replica n, std::uint64_t t) {
  const TermState& state = state_of(t);
  const std::uint64_t counted = state.parts[n].counted;
  return counted == 0 ? 0 : state.covers[counted - 1];
}

bool Model::has_released(Replica n, std::uint64_t t) const {
  return replicas_[n].wiped || t <= replicas_[n].released;
}

bool Model::have_voted(const Replicas& replicas, std::uint64_t t, Replica candidate) {
  return std::ranges::all_of(
      replicas, [&](Replica k) { return state_of(t).parts[k].voted == replicas_[candidate].node; });
}

// --- Guards

Broken Model::check(const Step& step) {
  const Replica n = step.replica;
  const std::uint64_t t = step.term;
  switch (step.kind) {
    case Kind::store_term:
      return demand(t > replicas_[n].term, "term_grows", "its disk has this term or a later one");
    case Kind::restart:
      if (t != replicas_[n].term) return {"keeps_term", "it had stored another term"};
      return demand(step.node == replicas_[n].vote, "keeps_vote", "it had stored another vote");
    case Kind::vote:
      return check_vote(step);
    case Kind::tell_vote:
      return demand(step.node != 0 && part_of(step).voted == step.node, "vote_is_stored",
                    "it reports a vote that it has not stored");
    case Kind::win:
      return check_win(step);
    case Kind::change_members:
      return state_of(t).winner == 0 ? Broken{} : check_successor(t, *step.voters);
    case Kind::probe:
      return demand(step.probe > probes_, "is_new", "this probe has arrived before");
    case Kind::send_round:
      if (!leads(n, t)) return kDoesNotLead;
      return demand(step.round >= state_of(t).round(), "round_grows", "it has sent a later round");
    case Kind::hear:
      if (replicas_[n].term > t) return {"term_is_current", "it has stored a later term"};
      return demand(step.round <= state_of(t).round(), "round_was_sent",
                    "no leader sent this round");
    case Kind::echo:
      return demand(step.round <= part_of(step).heard, "round_was_heard",
                    "it has not accepted this round in this term");
    case Kind::count:
      return demand(step.round <= part_of(step).echoed, "round_was_echoed",
                    "it never sent this echo");
    case Kind::confirm:
      return check_confirm(step);
    case Kind::answer:
      return check_answer(step);
    case Kind::read_under_lease:
      return demand(leads(n, t) && replicas_[n].released < t, "keeps_lease",
                    "it has given up the lease of this term");
    case Kind::close_by_votes:
      return check_close_by_votes(step);
    case Kind::close_by_all:
      return check_close_by_all(step);
    case Kind::force_election:
      return demand(t <= closed_ + 1, "leases_are_closed",
                    "it tells voters not to wait, but has no evidence that all leases have ended");
    case Kind::suspect:
      return demand(state_of(t).winner != 0 && has_released(state_of(t).winner, t),
                    "leader_has_no_lease", "it stops waiting for a leader that may hold a lease");
    case Kind::add_replica:
    case Kind::wipe:
    case Kind::wait:
    case Kind::release:
      break;
  }
  return {};
}

Broken Model::check_vote(const Step& step) const {
  const ReplicaState& voter = replicas_[step.replica];
  if (voter.wiped) return {"has_disk", "its data directory was replaced"};
  if (voter.vote != 0 || step.node == 0) return {"votes_once", "it changes its vote of this term"};
  const auto is_owed = [&](const auto& entry) {
    return entry.first < voter.term && entry.second.parts[step.replica].owes;
  };
  return demand(std::none_of(terms_.upper_bound(closed_), terms_.end(), is_owed), "honours_leases",
                "less than an election timeout ago it heard a leader that may hold a lease");
}

Broken Model::check_win(const Step& step) {
  const ReplicaState& candidate = replicas_[step.replica];
  const std::uint64_t t = candidate.term;
  const Replicas& electors = *step.quorum;
  if (candidate.role != Role::candidate) return {"is_candidate", "it does not stand in this term"};
  if (!step.voters->is_quorum(electors)) return kLacksQuorum;
  if (!have_voted(electors, t, step.replica)) return kLacksVotes;
  if (const Replica rival = state_of(t).winner; rival != 0) {
    const bool meets = std::ranges::find_first_of(electors, state_of(t).electors) != electors.end();
    if (!meets || (rival != step.replica && replicas_[rival].node == candidate.node)) {
      return {"assumed_meets_rival", "another replica has won this term"};
    }
  }
  const TermState& last = state_of(newest_);
  if (t > newest_ && last.winner != 0 && !last.members.is_blocked_by(electors)) {
    return {"assumed_meets_predecessor", "the last leader has a quorum without these voters"};
  }
  return check_successor(t, *step.voters);
}

Broken Model::check_successor(std::uint64_t t, const Voters& voters) const {
  return demand(t >= newest_ || voters.is_blocked_by(enders_.upper_bound(t)->second),
                "assumed_meets_successor", "it has a quorum without its successor's voters");
}

Broken Model::check_confirm(const Step& step) {
  if (!leads(step.replica, step.term)) return kDoesNotLead;
  if (step.probe > probes_) return {"has_arrived", "this probe has not arrived yet"};
  const TermState& state = state_of(step.term);
  if (!state.members.is_quorum(*step.quorum)) return kLacksQuorum;
  const auto agrees = [&](Replica k) {
    return k == step.replica ||
           (state.parts[k].counted > 0 && step.probe <= covered_by(k, step.term));
  };
  return demand(std::ranges::all_of(*step.quorum, agrees), "rounds_follow_probe",
                "it counts a round that was sent before the probe arrived");
}

Broken Model::check_answer(const Step& step) {
  const TermState& state = state_of(step.term);
  if (state.winner == 0 || state.winner != step.replica) {
    return {"has_won", "it answers as the leader, but no quorum has ever confirmed it"};
  }
  return demand(step.probe > 0 && step.probe <= state.confirmed, "is_confirmed",
                "it answers as the leader, but no quorum has echoed a round that was sent after "
                "the probe arrived");
}

Broken Model::check_close_by_votes(const Step& step) {
  if (!step.voters->is_quorum(*step.quorum)) return kLacksQuorum;
  if (!have_voted(*step.quorum, step.term, step.replica)) return kLacksVotes;
  if (!has_released(step.replica, step.term)) return kHasNotReleased;
  const Replica winner = state_of(step.term).winner;
  return demand(winner == 0 || winner == step.replica, "assumed_has_no_rival",
                "another replica has won this term");
}

Broken Model::check_close_by_all(const Step& step) const {
  const auto is_done = [&](Replica k) { return has_released(k, step.term); };
  const bool are_done = std::ranges::all_of(step.voters->incoming, is_done) &&
                        std::ranges::all_of(step.voters->outgoing, is_done);
  return are_done ? Broken{} : kHasNotReleased;
}

// --- Effects

void Model::apply(const Step& step) {
  if (step.kind == Kind::add_replica) return add_replica(step);
  ReplicaState& self = replicas_[step.replica];
  const std::uint64_t t = step.term;
  switch (step.kind) {
    case Kind::store_term:
      self.term = t;
      self.vote = 0;
      self.role = Role::follower;
      return lift(self.released, t - 1);
    case Kind::restart:
      self.role = Role::follower;
      return lift(self.released, t);
    case Kind::wipe:
      self.wiped = true;
      self.role = Role::follower;
      return;
    case Kind::vote:
      self.vote = state_of(self.term).parts[step.replica].voted = step.node;
      self.role = step.node == self.node ? Role::candidate : Role::follower;
      return;
    case Kind::win:
      return win(step);
    case Kind::change_members:
      state_of(t).members = *step.voters;
      return;
    case Kind::probe:
      probes_ = step.probe;
      return;
    case Kind::send_round:
      return state_of(t).covers.resize(step.round, probes_);
    case Kind::hear:
      part_of(step).owes = true;
      return lift(part_of(step).heard, step.round);
    case Kind::echo:
      return lift(part_of(step).echoed, step.round);
    case Kind::count:
      return lift(part_of(step).counted, step.round);
    case Kind::confirm:
      return lift(state_of(t).confirmed, step.probe);
    case Kind::wait:
      part_of(step).owes = false;
      return;
    case Kind::release:
      return lift(self.released, t);
    case Kind::close_by_votes:
    case Kind::close_by_all:
    case Kind::suspect:
      return lift(closed_, t);
    // If their guards hold, these change nothing that a guard reads.
    case Kind::add_replica:
    case Kind::tell_vote:
    case Kind::answer:
    case Kind::read_under_lease:
    case Kind::force_election:
      return;
  }
}

void Model::add_replica(const Step& step) {
  CHECK(step.replica == replicas_.size() && step.node != 0);
  replicas_.push_back({.node = step.node});
  for (auto& [t, state] : terms_) state.parts.resize(replicas_.size());
}

void Model::win(const Step& step) {
  const std::uint64_t t = replicas_[step.replica].term;
  TermState& state = state_of(t);
  CHECK(state.winner == 0);  // The proof shows that a term is won once.
  replicas_[step.replica].role = Role::leader;
  state.winner = step.replica;
  state.electors = *step.quorum;
  state.members = state.elected_in = *step.voters;
  if (t <= newest_) return;
  enders_[t] = state.electors;
  newest_ = t;
}

}  // namespace keelson::scenarios::model
