// Tested by tests/core/node/scrub_test.cc, damage_test.cc and the scenario damaged_pages.
#include "core/repair/state_replacement.h"

#include <algorithm>
#include <iterator>

#include "core/base/packed.h"
#include "core/raft/quorum.h"
#include "core/runtime/knob.h"
#include "core/state/set_aside_state.h"
#include "core/state/state_damage.h"
#include "core/storage/wal_format.h"

namespace keelson {

namespace {

// A check of a large group takes long, and those of the node's other groups must outlast it.
constexpr Knob<Duration> kCheckLifetime{"node.state_replacement.check_lifetime",
                                        std::chrono::hours(6), std::chrono::seconds(2)};

//   request = group:u64 wants_check:u8 [wants_turn:u8]     answered by these fields
auto fields_of_report(auto& report) {
  return members(report.is_damaged, report.leads, report.has_caller, report.is_checked,
                 report.bytes);
}

// True if this leader would lack a majority of states without those of the voters. A group of two
// always needs both, so it has to pause for the replacement.
bool needs_states_of(const raft::Raft& core, const std::set<NodeId>& voters) {
  std::set<NodeId> holders;
  for (const auto& [id, copied] : core.match_indexes()) {
    if (copied > raft::LogIndex()) holders.insert(id);
  }
  const raft::Configuration& members = core.configuration();
  return members.voters_count() > 2 && raft::is_quorum(members, holders) &&
         std::erase_if(holders, [&](NodeId id) { return voters.contains(id); }) > 0 &&
         !raft::is_quorum(members, holders);
}

// Returns the size of the files with the large values of snapshots.
std::uint64_t bytes_of_body_files(Disk& disk) {
  std::uint64_t bytes = 0;
  const auto kept = storage::KeptSegments(disk).list();
  if (!kept) return bytes;
  for (const std::uint32_t number : *kept) {
    if (number < storage::BodyFiles::kLowestNumber) continue;
    const auto file = disk.open(storage::wal_format::kept_segment_path(number), OpenMode::existing,
                                Deadline::never());
    if (const auto size = file ? (*file)->size() : file.error()) bytes += *size;
  }
  return bytes;
}

}  // namespace

StateReplacement::StateReplacement(Env& env, const RepairOptions& options, raft::RaftNode& raft,
                                   kv::StateStore& state, kv::GroupClient& client,
                                   kv::PeerCaller& peers)
    : env_(env),
      options_(options),
      raft_(raft),
      state_(state),
      client_(client),
      peers_(peers),
      fibers_(env.scheduler) {}

void StateReplacement::start(std::function<bool()> awaits_acceptance) {
  awaits_acceptance_ = std::move(awaits_acceptance);
  fibers_.spawn("state replacement", [this] { run(); });
}

std::string StateReplacement::problem() const {
  for (const auto& [group, error] : state_.damage().groups()) {
    if (error.code != ErrorCode::corrupt) continue;
    return error.message + (lacks_room_ ? "; a new state does not fit: free some disk space" : "");
  }
  return state_.set_aside_state().is_kept() ? "it was set aside" : "";
}

void StateReplacement::run() {
  while (true) {
    if (state_.set_aside_state().is_kept()) release_old_state();
    if (!state_.damage().groups().empty()) replace_damaged_state();
    end_hold_if_accepted();
    if (problem().empty()) {
      checked_.clear();
      state_.damage().wait(state_.set_aside_state().is_held()
                               ? Deadline::in(env_.clock, 2 * options_.election_timeout)
                               : Deadline::never());
    } else {
      env_.scheduler.sleep_for(2 * options_.heartbeat_interval);
    }
  }
}

// All groups share one database, so each needs a replacement. A node that leads sets nothing aside,
// so two nodes never rely on each other.
void StateReplacement::replace_damaged_state() {
  kv::StateStore::Damage& damage = state_.damage();
  std::vector<GroupId> damaged;
  std::vector<GroupId> held;
  for (const GroupId group : raft_.groups()) {
    if (damage.groups().contains(group)) hand_over(group);
    if (client_.is_outside(group) || raft_.core(group).needs_snapshot()) continue;
    held.push_back(group);
    if (damage.is_corrupt(group)) damaged.push_back(group);
  }
  damage.forget_io_errors();
  // A group of two always needs both, so it has to pause for the replacement.
  const auto must_wait = [this] {
    const auto group = raft_.group_that_needs_this_node();
    return group && raft_.core(*group).configuration().voters_count() > 2;
  };
  if (damage.groups().empty() || !can_start_again() || must_wait()) return;
  if (!are_checked(damaged)) return;
  for (const GroupId group : held) hand_over(group);
  if (!are_checked(held) || !take_turns(held) || !can_start_again() || must_wait()) return;
  SOMETIMES(env_.marks, "node: a damaged state was given up for a checked one");
  raft_.end_with_damaged_state({ErrorCode::corrupt, problem()});
}

// A damaged state still votes and serves most rows, and a node that cannot start does neither.
bool StateReplacement::can_start_again() {
  const bool lacks_room = !state_.set_aside_state().has_room_for_empty_state();
  if (!std::exchange(lacks_room_, lacks_room) && lacks_room)
    env_.log.event("node", "keeps its damaged state, because the disk has no room for a new one");
  return !lacks_room;
}

void StateReplacement::hand_over(GroupId group) {
  if (!client_.leads(group)) return;
  const raft::Configuration members = raft_.core(group).configuration();
  // A peer that is damaged in another group hands this one back, so it is asked last from then on.
  std::vector<NodeId> peers;
  std::ranges::copy(members.nodes(), std::back_inserter(peers));
  std::stable_partition(peers.begin(), peers.end(), [&](NodeId id) {
    return raft_.would_keep_lead(group, id) || !raft_.is_fit_to_lead(group, id);
  });
  if (!std::ranges::is_sorted(peers))
    SOMETIMES(env_.marks, "node: a peer that had handed a group back was asked last");
  for (const NodeId peer : peers) {
    if (!client_.leads(group)) return;
    if (!members.is_voter(peer) || !raft_.is_fit_to_lead(group, peer)) continue;
    const auto report = ask(peer, group, Wish::report);
    if (!report || report->is_damaged) continue;
    const bool gives_back = !raft_.would_keep_lead(group, peer);
    const auto handed = raft_.transfer_leadership(
        group, peer, Deadline::in(env_.clock, 2 * options_.election_timeout));
    // That peer leads only until its own next look, so this node must ask it for a check before
    // then. But a new leader refuses that until it has heard from the other voters.
    if (handed && gives_back) {
      SOMETIMES(env_.marks, "node: waited for a leader that hands its group back");
      env_.scheduler.sleep_for(options_.heartbeat_interval / 2);
    }
  }
}

// True if the present leader of each group has read all of it. Otherwise it asks for that.
bool StateReplacement::are_checked(const std::vector<GroupId>& groups) {
  const auto is_checked = [this](GroupId group) {
    const auto check = checked_.find(group);
    return check != checked_.end() && check->second.by == raft_.core(group).leader() &&
           env_.clock.now() - check->second.at < kCheckLifetime();
  };
  for (const GroupId group : groups) {
    const auto leader = raft_.core(group).leader();
    const Wish wish = is_checked(group) ? Wish::report : Wish::check;
    const auto report = leader ? ask(*leader, group, wish) : std::nullopt;
    if (!report || !report->leads || report->is_damaged) return false;
    if (report->is_checked) checked_[group] = {*leader, env_.clock.now(), report->bytes};
    if (!is_checked(group)) return false;
  }
  return std::ranges::all_of(groups, is_checked);
}

// All nodes ask in the order of the groups, so no two wait for each other.
bool StateReplacement::take_turns(const std::vector<GroupId>& groups) {
  return std::ranges::all_of(groups, [this](GroupId group) {
    const auto leader = raft_.core(group).leader();
    const auto report = leader ? ask(*leader, group, Wish::turn) : std::nullopt;
    return report && report->leads;
  });
}

void StateReplacement::release_old_state() {
  std::vector<GroupId> missing;
  for (const GroupId group : raft_.groups()) {
    const raft::Raft& core = raft_.core(group);
    if (!core.needs_snapshot() && !core.is_replaced() && core.log().damaged().empty()) continue;
    // Without its state, this node may not know that it has left the group.
    const auto leader = client_.leader_of(group);
    const auto report = leader ? ask(*leader, group, Wish::report) : std::nullopt;
    if (leader && (!report || !report->leads)) {
      client_.correct(group, *leader, report ? ErrorCode::not_leader : ErrorCode::timed_out,
                      Deadline::in(env_.clock, options_.election_timeout));
    }
    if (!report || !report->leads || report->has_caller) missing.push_back(group);
  }
  if (!missing.empty() && !new_state_fits_only_alone(missing)) return;
  // A group that lacks this node's snapshot may be unable to record an acceptance.
  if (missing.empty() && awaits_acceptance_()) {
    if (!state_.set_aside_state().release_and_hold()) return;
    return env_.log.event("node",
                          "keeps the state that was set aside, and frees no large value, until "
                          "`keelsonctl recover --accept-lost-values` gives up what was lost");
  }
  if (!state_.set_aside_state().release()) return;
  if (!missing.empty()) SOMETIMES(env_.marks, "node: the old state made room for the new one");
  env_.log.event("node", "the state that was set aside is no longer needed");
  (void)state_.make_durable();  // This frees its large values.
}

// Only a complete state shows its losses.
void StateReplacement::end_hold_if_accepted() {
  kv::StateStore::SetAside& old = state_.set_aside_state();
  if (!old.is_held() || !problem().empty() || awaits_acceptance_() || !old.end_hold()) return;
  SOMETIMES(env_.marks, "node: an old state stayed until its loss was accepted");
  env_.log.event("node", "has removed the state that was set aside: no loss awaits acceptance");
  (void)state_.make_durable();  // This frees its large values.
}

bool StateReplacement::new_state_fits_only_alone(const std::vector<GroupId>& missing) {
  CHECK(!missing.empty() && state_.set_aside_state().is_kept());
  const auto free = env_.disk.free_bytes();
  if (!free) return false;
  // Snapshots that have arrived in part take some of the space that they need.
  free_bytes_max_ = std::max(free_bytes_max_, *free);
  const std::uint64_t reserve = options_.disk_reserve_bytes;
  if (*free > 4 * (reserve + options_.snapshot_chunk_bytes) || !are_checked(missing)) return false;
  const auto old_bytes = state_.set_aside_state().disk_bytes();
  // A database that cannot be opened is no copy.
  if (!old_bytes) return old_bytes.error().code == ErrorCode::corrupt;
  std::uint64_t needed = reserve;
  for (const GroupId group : raft_.groups()) {
    const bool is_missing = std::ranges::count(missing, group) > 0;
    const auto bytes = is_missing ? checked_.at(group).bytes : state_.stored_bytes(group);
    if (!bytes) return false;
    needed += *bytes;
  }
  // A snapshot may have filled the disk before this start. Its values go with the old state. Other
  // files may be that state's own, so only a little of them counts.
  const std::uint64_t freed = *free + std::min(bytes_of_body_files(env_.disk), 4 * reserve);
  return needed <= std::max(free_bytes_max_, freed) + *old_bytes;
}

// A peer that is starting gives an empty report, so it may lead but never counts as checked.
std::optional<StateReplacement::Report> StateReplacement::ask(NodeId peer, GroupId group,
                                                              Wish wish) {
  if (peer == options_.node_id) return std::nullopt;
  const Bytes request =
      wish == Wish::turn ? packed(group, false, true) : packed(group, wish == Wish::check);
  const auto reply =
      peers_.call(peer, request, Deadline::in(env_.clock, options_.election_timeout));
  if (!reply) return std::nullopt;
  Report report;
  return unpack(*reply, fields_of_report(report)) ? report : Report();
}

// --- for peers ---

Bytes StateReplacement::serve(NodeId from, BytesView request) {
  GroupId group;
  bool wants_check = false;
  bool wants_turn = false;
  const bool is_whole =
      unpack(request, group, wants_check) || unpack(request, group, wants_check, wants_turn);
  if (!is_whole || !raft_.has_group(group)) return {};
  const raft::Raft& core = raft_.core(group);
  // Two damaged voters take turns.
  if (needs_states_of(core, {from}) || (wants_turn && !give_turn(from, group))) return {};
  Report report{.is_damaged = state_.damage().is_corrupt(group) || core.needs_snapshot(),
                .leads = client_.leads(group),
                .has_caller = core.configuration().find(from) != nullptr ||
                              core.committed_configuration().find(from) != nullptr};
  if (wants_check && report.leads && !report.is_damaged && !raft_.must_keep_replica(group, from)) {
    const auto [check, is_new] = checks_.try_emplace({from, group});
    if (is_new) fibers_.spawn("state check", [this, from, group] { check_for(from, group); });
    if (check->second) {
      // A caller that waits for the result asks often.
      report.is_checked = env_.clock.now() - check->second->at < 10 * options_.election_timeout;
      report.bytes = check->second->bytes;
      checks_.erase(check);
    }
  }
  return packed(fields_of_report(report));
}

// A turn lasts until the leader has had time to see that the caller has no state.
bool StateReplacement::give_turn(NodeId caller, GroupId group) {
  std::set<NodeId> leaving{caller};
  for (const auto& [peer, until] : turns_[group]) {
    if (env_.clock.now() < until) leaving.insert(peer);
  }
  if (needs_states_of(raft_.core(group), leaving)) return false;
  turns_[group][caller] = env_.clock.now() + 4 * options_.election_timeout;
  return true;
}

void StateReplacement::check_for(NodeId caller, GroupId group) {
  CHECK(checks_.contains({caller, group}));
  const Instant begun = env_.clock.now();
  const auto read_all = [&]() -> Result<std::uint64_t> {
    TRY(const auto snapshot, state_.open_snapshot(group));
    return snapshot->check_rest(UINT64_MAX);
  };
  if (const auto bytes = read_all()) {
    checks_[{caller, group}] = Check{options_.node_id, env_.clock.now(), *bytes};
    return;
  }
  env_.scheduler.sleep_for(env_.clock.now() - begun);  // Failing checks must not fill the day.
  checks_.erase({caller, group});
}

}  // namespace keelson
