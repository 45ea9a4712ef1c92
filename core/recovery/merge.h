// Merge: brings one damaged replica of a sealed group to the end of its log, with its peers' help.
//
// The rows come first, and the log afterwards, because a write may depend on any row. The replicas
// have saved their states at different indexes, and their logs begin and end at different ones. So
// a recovery stops at each of those, and lets all replicas that have reached it take from each
// other what they doubt (doubts.h).
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "core/base/event_log.h"
#include "core/raft/raft.h"
#include "core/recovery/doubts.h"
#include "core/recovery/logged_rows.h"
#include "core/recovery/messages.h"
#include "core/state/state_store.h"

namespace keelson::recovery {

// It suspends. Errors: unavailable.
using CallPeer = std::function<Result<Reply>(NodeId node, const Request& request)>;

// Returns the part of a row's value that no lost write can have changed, or nothing.
using RemainsOf = std::function<std::optional<Bytes>(BytesView key, BytesView value)>;

// Returns a peer's good copy of the entry. Errors: not_found (all have answered), those of `call`.
Result<raft::Entry> fetch_entry(const CallPeer& call, const std::vector<NodeId>& peers,
                                GroupId group, const raft::LogStart& entry);

// Returns the doubts that an unfinished merge has stored with the replica's state, if there are
// any. That state may be saved, and would look whole after a restart. Suspends.
Result<std::vector<kv::KeyRange>> stored_doubts(GroupId group, const raft::Raft& core,
                                                kv::StateStore& state);
// Does the same for the state that was set aside. Its doubts return with its rows. Suspends.
Result<std::vector<kv::KeyRange>> set_aside_doubts(GroupId group, const raft::Raft& core,
                                                   kv::StateStore& state);

// Functions that return a Result suspend, and may be called again after an error.
class Merge {
 public:
  // The replica's state lacks the rows in `missing`. The references outlive this object.
  Merge(GroupId group, const raft::Raft& core, kv::StateStore& state,
        const std::vector<kv::KeyRange>& missing, CallPeer call, EventLog& log);

  GroupId group() const { return group_; }
  bool is_finished() const { return is_finished_; }
  // False once something else has changed the state.
  bool is_current() const { return state_.applied_index(group_) == at_.index; }
  // Returns where the rows may differ from those of a healthy replica at the same index.
  std::vector<kv::KeyRange> doubted() const;
  // Returns what a recovery from this replica lists as lost.
  std::vector<kv::KeyRange> lost() const;

  // Takes rows from the entries that the state already includes. The unsure rows that those do not
  // decide are in doubt afterwards. REQUIRES: it is the first call.
  Result<void> take_logged_rows(const kv::UnsureRows& unsure = {});
  // Applies the log up to `last`, or up to an entry without a good copy. Then takes rows.
  Result<void> advance(raft::LogIndex last, const std::vector<NodeId>& donors);
  // Also passes over the entries without a good copy. Afterwards lost() is final.
  Result<void> apply_whole_log(const std::vector<NodeId>& donors);
  // No row that is still in doubt keeps its bytes: it gets a lost value if `holds_data`, and
  // otherwise only its remains. All doubts but the former become gaps (losses.h).
  // REQUIRES: apply_whole_log() has succeeded.
  Result<void> finish(const std::function<bool(BytesView key)>& holds_data,
                      const RemainsOf& remains_of);

 private:
  // Gets all rows of one part of a range.
  using VisitRows = std::function<Result<void>(const kv::KeyRange&, const std::vector<kv::Row>&)>;

  bool follows_log() const;
  Result<void> replay(raft::LogIndex last, const std::vector<NodeId>& donors);
  Result<void> apply(const raft::Entry& entry);
  Result<void> pass_over_damaged_entry();
  Result<void> read_log(LoggedRows& logged, raft::LogIndex plain_after);
  std::optional<kv::BatchOutcome> decide_again(const kv::Batch& batch, kv::Timestamp at,
                                               const LoggedRows& logged);
  Result<std::vector<kv::Row>> find_remains(const Bytes& key, const RemainsOf& remains_of);
  Result<void> store_doubts(const std::vector<kv::KeyRange>& ranges);
  Result<void> store_gaps(Doubts gaps, std::uint64_t version);
  Result<void> take(const kv::KeyRange& range, const std::vector<kv::Row>& rows);
  Result<void> remove_rivals_of(const kv::Row& row);
  Result<void> take_rows(NodeId donor);
  Result<void> refuse(NodeId donor, const std::string& reason);
  Result<void> take_range(NodeId donor, const raft::LogStart& its_state, const kv::KeyRange& range);
  Result<std::vector<kv::KeyRange>> outdated_at(NodeId donor, const Reply& its_doubts);
  Result<void> read_rows(NodeId donor, const raft::LogStart& its_state, kv::KeyRange range,
                         const VisitRows& visit);

  const GroupId group_;
  const raft::Raft& core_;
  kv::StateStore& state_;
  const CallPeer call_;
  EventLog& log_;
  std::map<NodeId, std::string> refusals_;  // The log has these reasons already.
  raft::LogStart at_;
  Doubts doubts_;
  bool is_finished_ = false;
  bool lacks_entry_ = false;  // It has passed over an entry whose keys are not known.
};

}  // namespace keelson::recovery
