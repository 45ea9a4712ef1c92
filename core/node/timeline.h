// Timeline: keeps a node apart from peers whose past is not its own.
//
// A cluster that starts from images begins a second timeline. A machine that was not restored, or
// the original of a copy, remembers the first. It is a witness of the rollback
// (core/transport/peer_marks.h), but once the images have served, its word comes too late: the logs
// have parted, and whichever side yields loses writes. So the node keeps its votes, and refuses the
// witness, which keeps its data. An operator decides by emptying one of them.
//
// A stranger is a peer that has data, hears no leader, and recalls nothing of this directory. It
// cannot be a witness here, for example because this disk was replaced. So the nodes tell each
// other whom they refuse and to which point they have recovered, and judge a stranger by that.
//
// A refused node never hears of the recovery in Raft, so an old majority could go on leading. But
// it sees the other side's epochs in the handshake. A member that it has dialled and found in a
// later era is its *successor*. A node with a successor fails its probes, ignores Raft's messages,
// and tells its peers, which do the same. A caller is no successor, because it may be a copy.
// That ends when the node enters a later era, or when that machine accepts it. The machine then
// tells its epochs, unless it was emptied.
//
// A node that is accepted may still have writes that a recovery lacks (holds.h). The nodes tell
// each other the forks by which it finds that out. It then has a *hold* for each member that is in
// a later epoch, which counts as a successor. But it ignores only the recovered groups. A hold ends
// when that member was emptied, or when an operator recovers these groups from this side.
//
// The file TIMELINE keeps what a restart must not forget of this. Without it, the node relies on
// the marks alone, and starts no recovery by itself.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/recovery/fork.h"
#include "core/recovery/images.h"
#include "core/runtime/fair_lock.h"
#include "core/runtime/task_group.h"
#include "core/transport/handshake.h"

namespace keelson {

// Identifies a data directory and the end of its log. A disk and its image have the same
// incarnation, and only one of them may be refused. The log of that one stands still.
using DiskPrint = StrongInt<struct DiskPrintTag>;

// Orders nodes by the recoveries that they know. The default group counts first, because probes are
// about it, and another group may have a greater epoch from an earlier recovery.
using Era = StrongInt<struct EraTag>;
constexpr Era era_of(raft::Term of_default_group, raft::Epoch latest) {
  return Era(raft::first_term_of(raft::epoch_of(of_default_group)).value + latest.value);
}

struct Successor {
  NodeId node;
  Incarnation directory;
  Era of;                     // It has superseded this era and all earlier ones.
  bool has_accepted = false;  // The entry stays, so that a peer's old news cannot renew it.
};

struct Hold {
  NodeId node;
  Incarnation directory;
  raft::Epoch epoch;            // That node is in this epoch,
  std::vector<GroupId> groups;  // and has left this node's epoch in these groups.
  // This machine has writes that the recovery lacks. It is 0 until the node knows of any.
  NodeId keeper = {};
  bool is_first_hand = false;  // That node has accepted this one. Otherwise a peer has told of it.
};

// This is the content of the file.
struct StoredTimeline {
  Incarnation of_image = {};            // The directory took this one for a witness.
  std::vector<DiskPrint> refused = {};  // These directories are of another timeline.
  recovery::ResumePoint resumed = {};   // The last recovery from images went on from here.
  // The last recovery that this node has heard of, and its own mark at that moment.
  raft::Epoch sealed_in = {};
  raft::LogMark sealed_at = {};
  std::vector<DiskPrint> refused_by_any = {};  // This node or a peer has refused these.
  std::vector<Successor> successors = {};
  std::vector<recovery::Fork> forks = {};  // Those of the epochs that this node has entered.
  std::vector<Hold> holds = {};
  std::vector<Incarnation> ended_holds = {};  // A peer's old news must not renew these.
};

class Timeline {
 public:
  // A node knows this of itself when a peer connects.
  struct Own {
    raft::Outlook outlook;
    raft::RunId run;
    raft::LogIndex committed;  // In the default group.
    bool is_founder;           // Then every older machine recalls this directory.
    Duration patience;  // Within this time a machine has dialled all nodes, from all its cores.
  };

  // `env` outlives this object.
  explicit Timeline(Env& env) : env_(env), file_lock_(env.scheduler), fibers_(env.scheduler) {}

  // The node goes on without a damaged file. Errors: io_error (a read error that may pass).
  Result<void> open(Deadline deadline);
  void stop() { fibers_.stop(); }
  // The log of the default group ended here when this node started.
  void note_start(raft::LogIndex last) { last_at_start_ = last; }
  void note_own_id(NodeId self) { self_ = self; }
  void note_seal(raft::Epoch epoch, const raft::LogMark& own);

  raft::Epoch sealed_in() const { return stored_.sealed_in; }

  // Errors: invalid_argument (the peer is of another timeline), unavailable (it must wait until
  // more is known). Never suspends.
  Result<void> check(const raft::Session& peer, bool is_witness, const Own& own);
  // Does what check() can do before the node has its groups.
  Result<void> check_stranger(const raft::Session& peer);
  // Returns what the peers must know of the refusals and the last recovery. It is mostly empty.
  const Bytes& news() const { return news_; }
  // Returns true if strangers must be checked again. News of a machine that is at hand does not
  // make it a successor, because that machine speaks for itself. Never suspends.
  // `begun` is as for store_point().
  bool hear(BytesView news, const std::function<bool(NodeId)>& is_at_hand,
            const std::set<raft::Epoch>& begun = {});
  // Returns the peers that check() has refused lately.
  std::vector<NodeId> refused_peers() const;

  // None of these suspends. `own` is called only if there may be a successor.
  void note_successor(const Successor& found);
  bool has_met_successor_within(Duration span) const;
  void note_acceptance(NodeId peer);
  std::set<NodeId> succeeding_machines(const std::function<Era()>& own);

  // None of these suspends. Those that return a bool say whether the holds have changed.
  bool hold(const Hold& found);
  bool end_holds();
  bool end_holds_if_emptied(NodeId peer, Incarnation directory);
  // A fork that a peer has told of is stored and told on only when this node enters its epoch.
  // Otherwise it would outlast a side that the operator has given up.
  void adopt_forks(raft::Epoch entered);
  std::vector<recovery::Fork> known_forks() const;
  const std::vector<Hold>& holds() const { return stored_.holds; }
  std::set<GroupId> held_groups() const;
  bool keeps_writes() const;
  // True if the node keeps writes, or was accepted and waits to find out whether it has any. A hold
  // that it has only heard of is no such reason: its writes may be safe only if it is refused.
  bool judges_for_itself() const;
  bool tells_forks(NodeId peer) const { return met_.contains(peer) && met_.at(peer).knows_forks; }

  // Suspends. After an error it keeps trying in the background, so a full disk stops no recovery.
  void store_forks(const std::vector<recovery::Fork>& forks);

  // Errors of both: io_error, no_space.
  Result<void> store_image(Incarnation renewed);
  // `begun` has the epochs in which this node's logs end.
  Result<void> store_point(const recovery::ResumePoint& point, const std::set<raft::Epoch>& begun);
  // True if the directory has this incarnation because of a rollback, and not of a damaged log.
  bool is_of_image(Incarnation directory) const { return stored_.of_image == directory; }
  const recovery::ResumePoint& resumed() const { return stored_.resumed; }

  // A peer has said that another node with this one's id is running.
  void note_namesake() { namesake_at_ = env_.clock.now(); }
  bool has_namesake_within(Duration span) const {
    return namesake_at_ && env_.clock.now() < *namesake_at_ + span;
  }

 private:
  // This is known of the disk with which a peer has last connected.
  struct Met {
    DiskPrint disk;
    Instant since;
    bool is_stranger = false;
    bool is_accepted = false;
    bool knows_forks = false;
  };

  bool would_overwrite(const raft::Session& peer, bool is_witness, const Own& own) const;
  bool is_within_point(const raft::Outlook& theirs, const Own& own) const;
  bool has_parted(const raft::Session& peer, bool is_witness, const Own& own);
  bool must_wait(const raft::Session& peer, bool is_witness, const Own& own) const;
  bool is_late_within_point(const raft::Session& peer, const Own& own) const;
  Met& meet(const raft::Session& peer);
  bool is_refused_stranger(const Met& met);
  Error refuse(const raft::Session& peer);
  void hear_of_recoveries(const StoredTimeline& told,
                          const std::function<bool(NodeId)>& is_at_hand);
  bool hear_of_point(const recovery::ResumePoint& told, const std::set<raft::Epoch>& begun);
  bool end_holds_if(const std::function<bool(const Hold&)>& is_over);
  void refresh_news();
  void store_soon();
  Result<void> store();

  Env& env_;
  NodeId self_;
  StoredTimeline stored_;
  Bytes news_;
  std::vector<recovery::Fork> heard_forks_;
  raft::LogIndex last_at_start_;
  std::map<NodeId, Met> met_;
  std::map<NodeId, Instant> refused_at_;
  std::optional<Instant> namesake_at_;
  std::optional<Instant> successor_at_;
  FairLock file_lock_;  // Two writers would share the temporary file.
  TaskGroup fibers_;
};

}  // namespace keelson
