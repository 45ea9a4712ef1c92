// The state as a value: what a search over schedules tells states apart by.
//
// Times are spans from now, and write ids distances from the newest, so that a core that has lived
// longer is not another one for it. Nothing of it is ever stored or sent.
// Tested by explored_cluster_test.cc: equal states have equal successors.
#include <algorithm>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/raft/raft.h"

namespace keelson::raft {

namespace {

std::int64_t span(Duration time) {
  return time.count();
}

// 0 when there is none: ids of nodes begin with 1, and terms, tokens and writes that are named too.
template <typename Id>
std::uint64_t id_or_0(const std::optional<Id>& id) {
  return id ? id->value : 0;
}

}  // namespace

auto members_of(const LogStart& start) {
  return members(start.index, start.term);
}
auto members_of(const Entry& entry) {
  return members(entry.term, entry.index, static_cast<std::uint32_t>(entry.kind), entry.data);
}
auto members_of(const Member& member) {
  return members(member.incarnation, member.address,
                 static_cast<char>((member.is_voter ? 1 : 0) | (member.regains_vote ? 2 : 0)));
}
auto members_of(const Configuration& configuration) {
  return members(configuration.index, configuration.members, configuration.outgoing);
}

void Log::append_state(Bytes& out, WriteId newest) const {
  append_packed(out, start_, entries_, stable_index_, written_index_, outstanding_.size());
  for (const OutstandingWrite& write : outstanding_) {
    append_packed(out, newest.value - write.id.value, write.last);
  }
}

void Progress::append_state(Bytes& out) const {
  out += static_cast<char>(static_cast<int>(state_) | (probe_inflight_ ? 4 : 0) |
                           (heartbeat_due_ ? 8 : 0) | (is_reluctant_ ? 16 : 0) |
                           (has_state_ ? 0 : 32));
  append_packed(out, next_index_, match_index_, echoed_round_,
                static_cast<std::uint32_t>(intervals_unanswered_), inflight_.size());
  for (const Inflight& inflight : inflight_) append_packed(out, inflight.last, inflight.bytes);
}

void QuorumRounds::append_state(Bytes& out, bool has_leases, Instant now) const {
  append_packed(out, newest_, is_newest_unsent_, confirmed_, id_or_0(gathering_), last_token_,
                span(has_leases && confirmed_at_ ? now - *confirmed_at_ : Duration(-1)),
                reads_.size());
  for (const Begun& each : unconfirmed_) append_packed(out, span(now - each.at));
  for (const Reads& each : reads_) append_packed(out, each.round, each.token, each.read_index);
}

void LeaderWait::append_state(Bytes& out, bool is_restarting, Instant now) const {
  append_packed(out, span(heard_at_ && is_waiting(now) ? now - *heard_at_ : Duration(-1)),
                leads_first_, is_restarting);
  if (leads_first_) append_packed(out, last_votes_);
  if (!is_restarting) return;
  append_packed(out, pre_votes_.size());
  for (const auto& [peer, heard] : pre_votes_) {
    append_packed(out, peer, heard.term, heard.last_log_index, heard.last_log_term);
  }
}

void Raft::append_state(Bytes& out, Instant now) const {
  CHECK(!has_ready());
  append_packed(out, persistent_.current_term, id_or_0(persistent_.voted_for));
  log_.append_state(out, last_write_);
  // Of what is confirmed, it does not matter by which write.
  const auto distance = [&](WriteId write) {
    return write <= persisted_write_ ? 0 : last_write_.value - write.value + 1;
  };
  const int flags = (needs_snapshot_ ? 1 : 0) | (is_reluctant_ ? 2 : 0) | (is_removed_ ? 4 : 0) |
                    (sent_timeout_now_ ? 8 : 0) | (is_frozen_ ? 16 : 0);
  append_packed(out, last_write_.value - persisted_write_.value, distance(hard_state_write_),
                distance(restart_write_), base_configuration_,
                configurations_.size(),  // Themselves they are in the log.
                static_cast<char>(flags), static_cast<char>(role_), id_or_0(leader_), commit_index_,
                handed_out_index_, span(election_timeout_drawn_), heard_round_, votes_);
  wait_.append_state(out, is_restarting(now), now);
  rounds_.append_state(out, options_.lease > Duration::zero(), now);
  role_ == Role::leader ? append_leader_state(out, now) : append_follower_state(out, now);
}

// A leader's own timer does not run.
void Raft::append_follower_state(Bytes& out, Instant now) const {
  append_packed(out, span(std::max(election_deadline_ - now, Duration::zero())));
  if (!early_pre_vote_) return;
  append_packed(out, span(early_pre_vote_->at - now), span(early_pre_vote_->pause));
}

void Raft::append_leader_state(Bytes& out, Instant now) const {
  append_packed(out, span(heartbeat_deadline_ - now), transfer_ ? transfer_->target.value : 0);
  if (transfer_) append_packed(out, span(transfer_->deadline - now));
  for (const auto& [peer, progress] : progress_) {
    append_packed(out, peer);
    progress.append_state(out);
  }
}

}  // namespace keelson::raft
