// Tested by every storm, and by the planted bugs that name the oracle "model".
#include "scenarios/node/model/leader_steps.h"

#include <fmt/format.h>

#include <algorithm>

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

}  // namespace keelson::scenarios::model
