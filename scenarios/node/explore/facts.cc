// Tested by tests/scenarios/node/explore/explored_cluster_test.cc.
#include "scenarios/node/explore/facts.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"

namespace keelson::scenarios {

VoterSets VoterSets::of(const raft::Configuration& configuration) {
  const auto voters_among = [](const std::map<NodeId, raft::Member>& members) {
    DiskSet voters = 0;
    for (const auto& [id, member] : members) {
      if (member.is_voter) voters |= DiskSet{1} << disk_number(id, member.incarnation);
    }
    return voters;
  };
  return {voters_among(configuration.members), voters_among(configuration.outgoing)};
}

bool VoterSets::have_quorum_in(DiskSet disks) const {
  const auto has_majority_of = [disks](DiskSet voters) {
    return 2 * std::popcount(disks & voters) > std::popcount(voters);
  };
  return has_majority_of(incoming) && (outgoing == 0 || has_majority_of(outgoing));
}

std::uint64_t hash_of_prefix(std::uint64_t before, const raft::Entry& entry) {
  return hash64(entry.data,
                before * 31 + entry.term.value * 7 + static_cast<std::uint64_t>(entry.kind) + 1);
}

bool LogSummary::holds(const raft::LogStart& entry) const {
  return length_at(entry.index) <= length() && at(length_at(entry.index)).term == entry.term;
}

void LogSummary::put(const raft::Entry& entry) {
  CHECK(length_at(entry.index) <= length() + 1);
  items_.resize(length_at(entry.index));
  Item item{entry.term, hash_of_prefix(last().prefix, entry), last().voters};
  if (is_configuration(entry.kind)) {
    const auto configuration = raft::decode_configuration(entry.data);
    CHECK(configuration.has_value());
    item.voters = VoterSets::of(*configuration);
  }
  items_.push_back(item);
}

void LogSummary::cut_after(raft::LogIndex index) {
  CHECK(length_at(index) <= length());
  items_.resize(length_at(index) + 1);
}

void LogSummary::follow(const raft::Log& log) {
  raft::LogIndex common = log.last_index();
  while (!holds({common, log.term_at(common)})) common = common.previous();
  cut_after(common);
  for (; common < log.last_index(); common = common.next()) put(log.at(common.next()));
}

Bytes LogSummary::to_bytes() const {
  Bytes bytes(items_.size() * sizeof(Item), '\0');
  std::memcpy(bytes.data(), items_.data(), bytes.size());
  return bytes;
}

void LogSummary::assign(BytesView bytes) {
  CHECK(!bytes.empty() && bytes.size() % sizeof(Item) == 0);
  items_.resize(bytes.size() / sizeof(Item));
  std::memcpy(items_.data(), bytes.data(), bytes.size());
}

void Facts::fail(const char* oracle, std::string message) {
  if (!violation_) violation_ = {.oracle = oracle, .message = std::move(message)};
}

// "If two logs contain an entry with the same index and term, then the logs are identical in all
// entries up through the given index."
void Facts::on_log(const Observed& node, const std::vector<const Observed*>& others) {
  for (const Observed* const other : others) {
    for (std::size_t i = std::min(node.log.size(), other->log.size()); i > 0; --i) {
      if (node.terms[i - 1] != other->terms[i - 1]) continue;
      if (node.log[i - 1] == other->log[i - 1]) break;  // And so is what is before it.
      fail("log matching", fmt::format("the logs of {} and {} have an entry {} of term {}, and "
                                       "differ up to there",
                                       to_string(node.node), to_string(other->node), i,
                                       node.terms[i - 1].value));
    }
  }
}

void Facts::on_durable(const Observed& node) {
  for (std::size_t length = node.durable_log.size(); length > 0; --length) {
    const std::uint64_t prefix = node.durable_log[length - 1];
    auto found = std::ranges::lower_bound(holders_, prefix, {}, &Holders::prefix);
    if (found == holders_.end() || found->prefix != prefix) {
      found = holders_.insert(found, {.prefix = prefix});
    }
    if ((found->disks & node.disk()) != 0) return;  // Then it has had the shorter ones, too.
    found->disks |= node.disk();
  }
}

void Facts::on_damage(const Observed& node, const char* what) {
  fail("lost state", fmt::format("{} {}", to_string(node.node), what));
}

void Facts::on_role(const Observed& node) {
  if (!node.leads || node.durable.current_term != node.term) return;
  const bool is_new = !has_led(node.node, node.term);
  note_leader(node, node.term);
  if (!is_new) return;
  DiskSet electors = node.disk();
  for (const Vote& vote : votes_) {
    if (vote.term == node.term && vote.candidate == node.node) electors |= vote.voter;
  }
  if (node.voters.have_quorum_in(electors)) return;
  fail("quorum", fmt::format("{} leads term {} without the votes of a quorum", to_string(node.node),
                             node.term.value));
}

void Facts::on_sent(const Observed& node, const raft::Message& message, NodeId to) {
  if (const auto* append = std::get_if<raft::AppendEntries>(&message)) {
    if (node.durable.current_term < append->term) {
      fail("durable promise", fmt::format("{} leads term {} before its own vote is durable",
                                          to_string(node.node), append->term.value));
    }
    note_leader(node, append->term);
  } else if (const auto* transfer = std::get_if<raft::TimeoutNow>(&message)) {
    handed_over_.insert(transfer->term);
  } else if (const auto* vote = std::get_if<raft::RequestVoteReply>(&message)) {
    if (!vote->vote_granted || vote->pre_vote) return;
    const raft::HardState promise{.current_term = vote->term, .voted_for = to};
    if (node.durable != promise && node.durable.current_term <= vote->term) {
      fail("durable promise", fmt::format("{} sends {} its vote in term {} before it is durable",
                                          to_string(node.node), to_string(to), vote->term.value));
    }
    note_vote(vote->term, node, to);
  } else if (const auto* request = std::get_if<raft::RequestVote>(&message)) {
    if (!request->pre_vote) note_vote(request->term, node, node.node);
    if (!request->leadership_transfer) return;
    // A candidate whose log does not have the leader as a voter is too far behind to win.
    const DiskSet voters = node.voters.incoming | node.voters.outgoing;
    forced_to_end_[request->term.previous()] |= voters == 0 ? ~DiskSet() : voters;
  } else if (const auto* reply = std::get_if<raft::AppendEntriesReply>(&message)) {
    if (!reply->success || length_at(reply->match_index) <= node.durable_log.size()) return;
    if (node.durable.current_term > reply->term) return;  // A later leader has cut the log since.
    fail("durable promise", fmt::format("{} acknowledges entry {} before it is durable",
                                        to_string(node.node), reply->match_index.value));
  }
}

void Facts::note_vote(raft::Term term, const Observed& voter, NodeId candidate) {
  const auto found = std::ranges::lower_bound(votes_, Vote{term, voter.disk(), NodeId(0)});
  if (found == votes_.end() || found->term != term || found->voter != voter.disk()) {
    votes_.insert(found, {term, voter.disk(), candidate});
  } else if (found->candidate != candidate) {
    fail("vote",
         fmt::format("{} votes for {} in term {}, and has voted for {}", to_string(voter.node),
                     to_string(candidate), term.value, to_string(found->candidate)));
  }
}

// Who sends entries leads.
void Facts::note_leader(const Observed& node, raft::Term term) {
  const auto found = std::ranges::lower_bound(leaders_, term, {}, &Leader::term);
  if (found != leaders_.end() && found->term == term) {
    if (found->disk == node.disk()) return;
    return fail("election safety", fmt::format("{} leads term {}, and so does {}",
                                               to_string(node.node), term.value,
                                               to_string(found->node)));
  }
  Leader leader{.term = term, .node = node.node, .disk = node.disk(), .log = node.log};
  // What it has appended since is its own.
  while (!leader.log.empty() && node.terms[leader.log.size() - 1] >= term) leader.log.pop_back();
  check_completeness(leader, 0, applied_[raft::epoch_of(term)].size());
  leaders_.insert(found, std::move(leader));
}

// "If a log entry is committed in a given term, then that entry will be present in the logs of the
// leaders for all higher-numbered terms."
void Facts::check_completeness(const Leader& leader, std::size_t first, std::size_t end) {
  const std::vector<Applied>& applied = applied_[raft::epoch_of(leader.term)];
  for (std::size_t i = first; i < end; ++i) {
    if (applied[i].committed_by >= leader.term) continue;
    if (i < leader.log.size() && leader.log[i] == applied[i].prefix) continue;
    return fail("leader completeness",
                fmt::format("{} leads term {} without the entry {} that was committed by term {}",
                            to_string(leader.node), leader.term.value, i + 1,
                            applied[i].committed_by.value));
  }
}

// "If a server has applied a log entry at a given index to its state machine, no other server will
// ever apply a different log entry for the same index."
void Facts::on_applied(const Observed& node, const raft::Entry& entry) {
  if (node.is_sealed()) return;
  const raft::Epoch epoch = raft::epoch_of(entry.term);
  std::vector<Applied>& applied = applied_[epoch];
  const std::size_t place = node.applied;
  if (length_at(entry.index) != place + 1 || place > applied.size()) {
    return fail("state machine safety", fmt::format("{} applies entry {} before those before it",
                                                    to_string(node.node), entry.index.value));
  }
  const std::uint64_t prefix = hash_of_prefix(node.applied_prefix, entry);
  // It learned of the commit in its present term at the latest.
  if (place == applied.size()) {
    applied.push_back({.prefix = prefix, .committed_by = node.term});
  } else if (applied[place].prefix != prefix) {
    return fail("state machine safety", fmt::format("{} applies another entry {} than was applied "
                                                    "before",
                                                    to_string(node.node), entry.index.value));
  } else {
    applied[place].committed_by = std::min(applied[place].committed_by, node.term);
  }
  for (auto later = std::ranges::upper_bound(leaders_, node.term, {}, &Leader::term);
       later != leaders_.end() && raft::epoch_of(later->term) == epoch; ++later) {
    check_completeness(*later, place, place + 1);
  }
}

// Asks what would happen if all nodes lost power now. The rule of Figure 8, joint quorums and the
// sync before an acknowledgement are all for this.
void Facts::check_who_could_win(const Observed& node, const std::vector<const Observed*>& others) {
  const auto for_all = [&](const auto& visit) {
    visit(node);
    for (const Observed* const other : others) visit(*other);
  };
  const auto end_of = [](const Observed& each) {
    return std::pair(each.last_durable.term, each.durable_log.size());
  };
  const std::vector<Applied>& applied = applied_[node.epoch()];
  std::size_t length = applied.size();
  std::uint64_t prefix = applied.empty() ? 0 : applied.back().prefix;
  for_all([&](const Observed& each) {
    if (each.epoch() != node.epoch() || each.is_sealed()) return;
    if (length_at(each.commit_index) <= length) return;
    length = length_at(each.commit_index);
    prefix = each.log.at(length - 1);
  });
  if (length == 0) return;
  for_all([&](const Observed& candidate) {
    const std::vector<std::uint64_t>& log = candidate.durable_log;
    if (raft::epoch_of(candidate.last_durable.term) != node.epoch()) return;
    if (length <= log.size() && log[length - 1] == prefix) return;
    DiskSet votes = 0;
    for_all([&](const Observed& voter) {
      if (end_of(voter) <= end_of(candidate)) votes |= voter.disk();
    });
    if (!candidate.last_durable.voters.have_quorum_in(votes)) return;
    fail("safe commit", fmt::format("entry {} is committed, but {} lacks it and could win an "
                                    "election: its log ends with entry {} of term {}",
                                    length, to_string(candidate.node), log.size(),
                                    candidate.last_durable.term.value));
  });
}

void Facts::on_commit(const Observed& node, raft::LogIndex before,
                      const raft::Configuration& configuration) {
  on_commit(node, before, VoterSets::of(configuration));
}

void Facts::on_commit(const Observed& node, raft::LogIndex before, const VoterSets& voters) {
  if (node.commit_index < before) {
    fail("monotonic commit", fmt::format("{} takes back what it has committed, from {} to {}",
                                         to_string(node.node), before.value,
                                         node.commit_index.value));
  }
  const auto is_this_disk = [&](const Leader& leader) {
    return leader.disk == node.disk() && leader.term == node.term;
  };
  if (node.commit_index <= before || std::ranges::none_of(leaders_, is_this_disk)) return;
  const std::size_t length = length_at(node.commit_index);
  if (!node.leads && length <= applied_[node.epoch()].size()) return;  // A snapshot has told it.
  if (node.terms.at(length - 1) != node.term) {
    if (length <= applied_[node.epoch()].size()) return;  // A follower may have told it.
    return fail("safe commit",
                fmt::format("{} leads term {}, and commits entry {} of term {} by itself",
                            to_string(node.node), node.term.value, length,
                            node.terms[length - 1].value));
  }
  const std::uint64_t prefix = node.log[length - 1];
  const auto found = std::ranges::lower_bound(holders_, prefix, {}, &Holders::prefix);
  const bool is_held = found != holders_.end() && found->prefix == prefix;
  if (is_held && voters.have_quorum_in(found->disks)) return;
  fail("quorum", fmt::format("{} commits entry {}, which is not durable on a quorum",
                             to_string(node.node), length));
}

raft::Term Facts::newest_leader_in(raft::Epoch epoch) const {
  const auto found = std::find_if(leaders_.rbegin(), leaders_.rend(), [epoch](const Leader& each) {
    return raft::epoch_of(each.term) == epoch;
  });
  return found == leaders_.rend() ? raft::Term() : found->term;
}

void Facts::on_probe(const Observed& node, raft::ReadToken token) {
  const raft::Term newest = newest_leader_in(node.epoch());
  const auto found = std::lower_bound(
      probes_.begin(), probes_.end(), std::pair(node.node, token),
      [](const Probe& probe, const auto& key) { return std::pair(probe.node, probe.token) < key; });
  if (found != probes_.end() && found->node == node.node && found->token == token) {
    found->newest_leader = newest;  // Of probes that share a round, the latest demands most.
  } else {
    probes_.insert(found, {.node = node.node, .token = token, .newest_leader = newest});
  }
}

// Claim 1 of the probe: no other node had become leader in a higher term when it arrived.
void Facts::on_probe_answer(const Observed& node, const raft::ReadResult& result) {
  const auto found = std::find_if(probes_.begin(), probes_.end(), [&](const Probe& probe) {
    return probe.node == node.node && probe.token == result.token;
  });
  if (found == probes_.end()) return fail("probe round", "an unsent probe is answered");
  const raft::Term newest = found->newest_leader;
  probes_.erase(found);
  if (!result.read_index) return;  // 503.
  raft::Term led;
  for (const Leader& leader : leaders_) {
    if (leader.node == node.node) led = leader.term;
  }
  if (led >= newest) return;
  fail("probe claim", fmt::format("{} answers 200 as the leader of term {}; when the probe arrived "
                                  "there was one of term {}",
                                  to_string(node.node), led.value, newest.value));
}

void Facts::on_restart(NodeId node) {
  std::erase_if(probes_, [node](const Probe& probe) { return probe.node == node; });
}

void Facts::check_lease(const Observed& node) {
  if (!node.leads) return;
  const auto forced = forced_to_end_.find(node.term);
  if (forced == forced_to_end_.end() || (forced->second & node.disk()) == 0) return;
  if (handed_over_.contains(node.term)) return;
  fail("forced election", fmt::format("voters are told not to wait for a lease of term {}, but {} "
                                      "leads it and has not handed over",
                                      node.term.value, to_string(node.node)));
}

bool Facts::has_led(NodeId node, raft::Term term) const {
  return std::any_of(leaders_.rbegin(), leaders_.rend(), [&](const Leader& leader) {
    return leader.node == node && leader.term == term;
  });
}

void Facts::append_state(Bytes& out) const {
  append_packed(out, handed_over_, forced_to_end_, leaders_.size());
  for (const Leader& leader : leaders_)
    append_packed(out, leader.term, leader.node, leader.log.empty() ? 0 : leader.log.back());
  append_packed(out, votes_.size());
  for (const Vote& vote : votes_) append_packed(out, vote.term, vote.voter, vote.candidate);
  for (const auto& [epoch, entries] : applied_) {
    for (const Applied& applied : entries) append_packed(out, applied.prefix, applied.committed_by);
  }
  append_packed(out, holders_.size());
  for (const Holders& holders : holders_) append_packed(out, holders.prefix, holders.disks);
  for (const Probe& probe : probes_)
    append_packed(out, probe.node, probe.token, probe.newest_leader);
}

}  // namespace keelson::scenarios
