// Tested by tests/core/node/rollback_test.cc, copies_test.cc and the storm's part copied_machine.
#include "core/node/timeline.h"

#include <algorithm>
#include <utility>

#include "core/base/packed.h"
#include "core/base/protobuf_record.h"
#include "core/placement/checked_file.h"
#include "core/recovery/fork_wire.h"

namespace keelson {

namespace recovery {

constexpr auto wire_form(protobuf::Of<EarlierPoint>) {
  using protobuf::field;
  return std::tuple(field(1, &EarlierPoint::epoch), field(2, &EarlierPoint::last_stamp));
}

}  // namespace recovery

constexpr auto wire_form(protobuf::Of<Successor>) {
  using protobuf::field;
  return std::tuple(field(1, &Successor::node), field(2, &Successor::directory),
                    field(3, &Successor::of), field(4, &Successor::has_accepted));
}
constexpr auto wire_form(protobuf::Of<Hold>) {
  using protobuf::field;
  return std::tuple(field(1, &Hold::node), field(2, &Hold::directory), field(3, &Hold::epoch),
                    field(4, &Hold::groups), field(5, &Hold::keeper),
                    field(6, &Hold::is_first_hand));
}
constexpr auto wire_form(protobuf::Of<StoredTimeline>) {
  using protobuf::field;
  using Point = recovery::ResumePoint;
  return std::tuple(field(1, &StoredTimeline::of_image), field(2, &StoredTimeline::refused),
                    field(3, &StoredTimeline::resumed, &Point::epoch),
                    field(4, &StoredTimeline::resumed, &Point::last_write),
                    field(5, &StoredTimeline::resumed, &Point::last_stamp),
                    field(6, &StoredTimeline::sealed_in),
                    field(7, &StoredTimeline::sealed_at, &raft::LogMark::run),
                    field(8, &StoredTimeline::sealed_at, &raft::LogMark::synced),
                    field(9, &StoredTimeline::refused_by_any),
                    field(10, &StoredTimeline::successors), field(11, &StoredTimeline::forks),
                    field(12, &StoredTimeline::holds), field(13, &StoredTimeline::ended_holds),
                    field(14, &StoredTimeline::resumed, &Point::earlier));
}

namespace {

constexpr std::size_t kRefusedDirectoriesMax = 1000;
constexpr Duration kRefusalShown = std::chrono::minutes(1);

placement::CheckedFile timeline_file() {
  return {"TIMELINE", "keelson timeline 1\n"};
}

DiskPrint print_of(const raft::Session& peer) {
  const raft::Outlook theirs = peer.outlook.value_or(raft::Outlook());
  return DiskPrint(hash64(packed(peer.incarnation, theirs.last_index, theirs.last_term)));
}

bool hears_a_leader(const raft::Session& peer) {
  return peer.outlook && peer.outlook->leader != raft::RunId();
}

// Returns true if the list has changed.
bool add_disk(std::vector<DiskPrint>& list, DiskPrint disk) {
  if (list.size() >= kRefusedDirectoriesMax || std::ranges::count(list, disk) > 0) {
    return false;
  }
  list.push_back(disk);
  return true;
}

}  // namespace

Result<void> Timeline::open(Deadline deadline) {
  const auto content = timeline_file().read(env_.disk, deadline);
  if (!content && content.error().code == ErrorCode::io_error) return content.error();
  if (!content) env_.log.event("node", content.error().message + "; going on without it");
  if (!content || !*content) return {};
  auto decoded = protobuf::decode_record<StoredTimeline>(**content, "timeline");
  if (decoded) stored_ = *std::move(decoded);
  refresh_news();
  return {};
}

void Timeline::note_seal(raft::Epoch epoch, const raft::LogMark& own) {
  if (epoch <= stored_.sealed_in) return;
  stored_.sealed_in = epoch;
  stored_.sealed_at = own;
  store_soon();
}

Result<void> Timeline::check(const raft::Session& peer, bool is_witness, const Own& own) {
  refused_at_.erase(peer.peer);
  Met& met = meet(peer);
  if (is_refused_stranger(met) || has_parted(peer, is_witness, own)) return refuse(peer);
  if (must_wait(peer, is_witness, own)) {
    SOMETIMES(env_.marks, "node: made a peer wait until its timeline is known");
    return Error{ErrorCode::unavailable,
                 to_string(peer.peer) + " must wait, because it may be of another timeline"};
  }
  met.is_accepted = !met.is_stranger;
  if (met.is_accepted && std::erase(stored_.refused_by_any, met.disk) > 0) store_soon();
  return {};
}

Result<void> Timeline::check_stranger(const raft::Session& peer) {
  if (is_refused_stranger(meet(peer))) return refuse(peer);
  return {};
}

// A stranger stays one although it now gets this node's marks: they are all of this timeline.
Timeline::Met& Timeline::meet(const raft::Session& peer) {
  Met& met = met_[peer.peer];
  if (met.disk != print_of(peer)) met = {.disk = print_of(peer), .since = env_.clock.now()};
  const bool may_have_data = !peer.outlook || peer.outlook->last_stamp > 0;
  if (may_have_data && peer.recalled.synced == 0) met.is_stranger = true;
  if (hears_a_leader(peer)) met.is_stranger = false;
  met.is_accepted = false;
  met.knows_forks = peer.outlook.has_value();
  return met;
}

bool Timeline::is_refused_stranger(const Met& met) {
  if (!met.is_stranger || std::ranges::count(stored_.refused_by_any, met.disk) == 0) return false;
  // After a restart it may recall this directory, and would be no stranger.
  if (add_disk(stored_.refused, met.disk)) store_soon();
  return true;
}

bool Timeline::must_wait(const raft::Session& peer, bool is_witness, const Own& own) const {
  const Met& met = met_.at(peer.peer);
  const bool is_new = env_.clock.now() < met.since + own.patience;
  // Such a witness costs this node its votes, which is in vain if its machine cannot come back.
  if (is_witness && is_late_within_point(peer, own)) {
    const auto is_sibling = [&](NodeId refused) { return share_machine(refused, peer.peer); };
    return is_new || std::ranges::any_of(refused_peers(), is_sibling);
  }
  // Without a leader this node overwrites nothing, and may need the stranger's vote.
  return met.is_stranger && is_new && !own.is_founder && own.outlook.leader != raft::RunId();
}

Error Timeline::refuse(const raft::Session& peer) {
  if (!hears_a_leader(peer) && add_disk(stored_.refused_by_any, print_of(peer))) store_soon();
  refused_at_[peer.peer] = env_.clock.now();
  SOMETIMES(env_.marks, "node: refused a peer of another timeline");
  return Error{ErrorCode::invalid_argument,
               to_string(peer.peer) +
                   " is of another timeline: this node has gone on from an image, a copy or a "
                   "recovery that lacks what that node remembers. Both keep their data"};
}

// The news of a recovery overwrites a peer. That is meant only for the machines that it gave up.
bool Timeline::would_overwrite(const raft::Session& peer, bool is_witness, const Own& own) const {
  if (!peer.outlook) return false;
  const raft::Outlook& theirs = *peer.outlook;
  if (is_witness && theirs.epoch < own.outlook.epoch) return true;
  // A recovery from images has given up nobody, and has no forks by which the peer could judge.
  if (theirs.epoch < stored_.resumed.epoch && !is_within_point(theirs, own)) return true;
  // Such a peer stays connected while it keeps its writes, or waits to find out whether it has any.
  // So it also recalls marks from after the seal.
  if (theirs.keeps_writes) return false;
  // A recovered copy soon has a longer log than its original, so the marks of today show nothing.
  const raft::RunId run = peer.recalled.run;
  const bool is_own_mark = run == own.run || run == stored_.sealed_at.run;
  // The mark of a node that has just started leaves out the last batch of its log.
  const bool is_after_seal = peer.recalled.synced > stored_.sealed_at.synced + 1;
  return theirs.epoch < stored_.sealed_in && is_after_seal && !is_own_mark;
}

// True if the peer has no write that the recovery from images lacked, and serves no other cluster.
bool Timeline::is_within_point(const raft::Outlook& theirs, const Own& own) const {
  return theirs.last_stamp <= last_stamp_for(stored_.resumed, theirs.epoch).value &&
         (theirs.leader == raft::RunId() || theirs.leader == own.outlook.leader);
}

bool Timeline::is_late_within_point(const raft::Session& peer, const Own& own) const {
  const raft::Epoch resumed = stored_.resumed.epoch;
  const bool has_resumed = resumed != raft::Epoch() && resumed == own.outlook.epoch;
  return peer.outlook && has_resumed && peer.outlook->epoch <= resumed &&
         is_within_point(*peer.outlook, own);
}

bool Timeline::has_parted(const raft::Session& peer, bool is_witness, const Own& own) {
  const raft::Outlook theirs = peer.outlook.value_or(raft::Outlook());
  if (is_late_within_point(peer, own)) return false;
  if (would_overwrite(peer, is_witness, own)) return true;

  // A peer that follows this node's leader, or one that this node cannot hear, speaks for the
  // serving cluster. Then it is this node alone that was rolled back.
  const bool has_leader = theirs.leader != raft::RunId();
  const bool may_be_ours = own.outlook.leader == raft::RunId() && theirs.epoch <= own.outlook.epoch;
  if (has_leader && (may_be_ours || own.outlook.leader == theirs.leader)) {
    if (std::erase(stored_.refused, print_of(peer)) > 0) store_soon();
    return false;
  }
  if (std::ranges::count(stored_.refused, print_of(peer)) > 0) return true;
  if (!is_witness || own.committed <= last_at_start_) return false;
  if (!has_leader && add_disk(stored_.refused, print_of(peer))) store_soon();
  return true;
}

void Timeline::note_successor(const Successor& found) {
  successor_at_ = env_.clock.now();
  std::vector<Successor>& all = stored_.successors;
  const auto known = std::ranges::find(all, found.directory, &Successor::directory);
  if (known != all.end() && known->of >= found.of && !known->has_accepted) return;
  env_.log.event("node", "does not serve while " + to_string(found.node) + " is in a later epoch");
  (known == all.end() ? all.emplace_back() : *known) = found;
  store_soon();
}

bool Timeline::has_met_successor_within(Duration span) const {
  return successor_at_ && env_.clock.now() < *successor_at_ + span &&
         !std::ranges::all_of(stored_.successors, &Successor::has_accepted);
}

void Timeline::note_acceptance(NodeId peer) {
  for (Successor& each : stored_.successors) {
    if (share_machine(each.node, peer) && !std::exchange(each.has_accepted, true)) store_soon();
  }
}

std::set<NodeId> Timeline::succeeding_machines(const std::function<Era()>& own) {
  const auto is_over = [&](const Successor& each) { return !each.has_accepted && each.of < own(); };
  if (std::erase_if(stored_.successors, is_over) > 0) store_soon();
  std::set<NodeId> machines;
  for (const Successor& each : stored_.successors) {
    if (!each.has_accepted) machines.insert(machine_of(each.node));
  }
  return machines;
}

bool Timeline::hold(const Hold& found) {
  std::vector<Hold>& all = stored_.holds;
  auto known = std::ranges::find(all, found.directory, &Hold::directory);
  if (known == all.end()) known = all.insert(known, {found.node, found.directory, found.epoch, {}});
  bool has_changed = found.keeper != NodeId() && known->keeper == NodeId();
  if (has_changed) {
    known->keeper = found.keeper;
    env_.log.event("node", "keeps writes that " + to_string(found.node) +
                               " lacks since a recovery, and does not serve: choose a side");
  }
  if (found.is_first_hand && !std::exchange(known->is_first_hand, true)) has_changed = true;
  for (const GroupId group : found.groups) {
    if (std::ranges::count(known->groups, group) > 0) continue;
    known->groups.push_back(group);
    has_changed = true;
  }
  if (has_changed) store_soon();
  return has_changed;
}

// Without writes no side is given up, so the same member may supersede this node another time.
bool Timeline::end_holds() {
  if (keeps_writes()) return end_holds_if([](const Hold&) { return true; });
  if (std::exchange(stored_.holds, {}).empty()) return false;
  store_soon();
  return true;
}

// A machine that was only rolled back has a new incarnation too. It tells its epochs again.
bool Timeline::end_holds_if_emptied(NodeId peer, Incarnation directory) {
  const auto was_emptied = [&](const Hold& each) {
    return each.node == peer && each.directory != directory;
  };
  if (std::ranges::none_of(stored_.holds, was_emptied)) return false;
  end_holds_if([&](const Hold& each) { return share_machine(each.node, peer); });
  if (!stored_.holds.empty()) return true;
  heard_forks_.clear();
  // Until a peer has told its forks anew, their absence shows nothing.
  for (auto& [id, met] : met_) met.knows_forks = false;
  return true;
}

bool Timeline::end_holds_if(const std::function<bool(const Hold&)>& is_over) {
  for (const Hold& each : stored_.holds) {
    if (is_over(each) && std::ranges::count(stored_.ended_holds, each.directory) == 0)
      stored_.ended_holds.push_back(each.directory);
  }
  if (std::erase_if(stored_.holds, is_over) == 0) return false;
  store_soon();
  return true;
}

std::set<GroupId> Timeline::held_groups() const {
  std::set<GroupId> groups;
  for (const Hold& each : stored_.holds) groups.insert(each.groups.begin(), each.groups.end());
  return groups;
}

bool Timeline::keeps_writes() const {
  return std::ranges::any_of(stored_.holds,
                             [](const Hold& each) { return each.keeper != NodeId(); });
}

bool Timeline::judges_for_itself() const {
  return keeps_writes() || std::ranges::any_of(stored_.holds, &Hold::is_first_hand);
}

std::vector<recovery::Fork> Timeline::known_forks() const {
  std::vector<recovery::Fork> forks = stored_.forks;
  forks.insert(forks.end(), heard_forks_.begin(), heard_forks_.end());
  return forks;
}

void Timeline::adopt_forks(raft::Epoch entered) {
  const auto is_entered = [entered](const recovery::Fork& fork) { return fork.epoch <= entered; };
  bool has_changed = false;
  for (const recovery::Fork& fork : heard_forks_)
    has_changed = (is_entered(fork) && add_fork(stored_.forks, fork)) || has_changed;
  std::erase_if(heard_forks_, is_entered);
  if (!has_changed) return;
  refresh_news();  // The node tells its peers of the epoch before it suspends.
  store_soon();
}

void Timeline::store_forks(const std::vector<recovery::Fork>& forks) {
  for (const recovery::Fork& fork : forks) add_fork(stored_.forks, fork);
  if (!forks.empty() && !store()) store_soon();
}

// A node that reaches only the old side must stop as well, or it might go on serving with others.
void Timeline::hear_of_recoveries(const StoredTimeline& told,
                                  const std::function<bool(NodeId)>& is_at_hand) {
  for (const recovery::Fork& fork : told.forks) {
    if (std::ranges::count(stored_.forks, fork) == 0) add_fork(heard_forks_, fork);
  }
  for (const Hold& each : told.holds) {
    const bool has_ended = std::ranges::count(stored_.ended_holds, each.directory) > 0;
    if (has_ended || each.epoch <= stored_.sealed_in) continue;
    if (each.keeper != NodeId() && share_machine(each.keeper, self_)) {
      hold(each);
    } else if (!is_at_hand(each.node)) {
      hold({each.node, each.directory, each.epoch, each.groups});
    }
  }
}

// Returns true if the stored point has changed.
bool Timeline::hear_of_point(const recovery::ResumePoint& told,
                             const std::set<raft::Epoch>& begun) {
  const recovery::ResumePoint own = stored_.resumed;
  const bool is_later = told.epoch > own.epoch;
  stored_.resumed = is_later ? point_after(own, begun.contains(own.epoch), told)
                             : point_after(told, /*has_begun_a_group=*/false, own);
  return is_later || stored_.resumed.earlier != own.earlier;
}

bool Timeline::hear(BytesView news, const std::function<bool(NodeId)>& is_at_hand,
                    const std::set<raft::Epoch>& begun) {
  const auto told = protobuf::decode_record<StoredTimeline>(news, "timeline");
  if (!told) return false;
  hear_of_recoveries(*told, is_at_hand);
  for (const Successor& each : told->successors) {
    const bool is_known = std::ranges::any_of(stored_.successors, [&](const Successor& known) {
      return known.directory == each.directory && known.of >= each.of;
    });
    if (!is_known && !each.has_accepted && !is_at_hand(each.node)) note_successor(each);
  }
  bool has_changed = hear_of_point(told->resumed, begun);
  for (const DiskPrint disk : told->refused_by_any) {
    const auto is_accepted = [disk](const auto& each) {
      return each.second.disk == disk && each.second.is_accepted;
    };
    if (std::ranges::any_of(met_, is_accepted)) continue;
    has_changed = add_disk(stored_.refused_by_any, disk) || has_changed;
  }
  if (has_changed) store_soon();
  return has_changed &&
         std::ranges::any_of(met_, [](const auto& each) { return each.second.is_stranger; });
}

void Timeline::refresh_news() {
  const bool is_empty = stored_.refused_by_any.empty() && stored_.resumed.epoch == raft::Epoch() &&
                        stored_.successors.empty() && stored_.forks.empty() &&
                        stored_.holds.empty();
  const StoredTimeline told{.resumed = stored_.resumed,
                            .refused_by_any = stored_.refused_by_any,
                            .successors = stored_.successors,
                            .forks = stored_.forks,
                            .holds = stored_.holds};
  news_ = is_empty ? Bytes() : protobuf::encode_record(told);
}

std::vector<NodeId> Timeline::refused_peers() const {
  std::vector<NodeId> peers;
  for (const auto& [peer, at] : refused_at_) {
    if (env_.clock.now() < at + kRefusalShown) peers.push_back(peer);
  }
  return peers;
}

Result<void> Timeline::store_image(Incarnation renewed) {
  stored_.of_image = renewed;
  return store();
}

Result<void> Timeline::store_point(const recovery::ResumePoint& point,
                                   const std::set<raft::Epoch>& begun) {
  stored_.resumed = point_after(stored_.resumed, begun.contains(stored_.resumed.epoch), point);
  return store();
}

void Timeline::store_soon() {
  fibers_.spawn("store timeline", [this] {
    while (!store()) env_.scheduler.sleep_for(std::chrono::seconds(1));
  });
}

Result<void> Timeline::store() {
  refresh_news();
  const FairLock::Hold hold(file_lock_);
  return timeline_file().write(env_.disk, protobuf::encode_record(stored_), Deadline::never());
}

}  // namespace keelson
