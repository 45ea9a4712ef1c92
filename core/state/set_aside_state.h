// StateStore::SetAside: a damaged state that the node no longer works with.
//
// It may be the last copy, so it stays, with all large values, until release() says that it is
// replaced. set_aside_files.h says how its files are named.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/state/fiber_lock.h"
#include "core/state/state_store.h"

namespace keelson::kv {

struct BodyReference;
class DamagedDatabase;
struct GroupRow;
class SetAsideFiles;

// The log names these rows between the oldest and the newest page of a state.
struct UnsureRows {
  std::map<Bytes, std::uint64_t> versions;  // salvage() sets the newest one that it has found.
  std::set<Bytes> removed;                  // No page counts for these.
  // No transaction or move follows this index, so only its conditions have decided each batch.
  raft::LogIndex plain_after{UINT64_MAX};
};

// A salvaged group has this row until its recovery ends.
inline constexpr BytesView kMissingRangesRow{"\0s", 2};

// A start finds these.
struct OldStates {
  bool is_kept = false;  // A state is set aside, and not replaced yet.
  bool is_held = false;  // A replaced one waits until an operator accepts a loss.
};

// All functions but is_kept(), is_held() and keep() suspend. Errors: io_error, no_space, corrupt.
class StateStore::SetAside {
 public:
  explicit SetAside(Parts& parts);
  ~SetAside();
  SetAside(const SetAside&) = delete;
  SetAside& operator=(const SetAside&) = delete;

  static Result<void> rename_files(Env& env, const std::string& folder, Deadline deadline);
  // Ends a rename_files() that a crash has interrupted.
  static Result<OldStates> finish_renaming(Env& env, const std::string& folder, Deadline deadline);

  void keep(OldStates found);
  bool is_kept() const { return is_kept_; }
  // Its large values are freed soon, and its database when a snapshot needs the space.
  Result<void> release();
  // Does the same, but all its files and large values stay until end_hold().
  Result<void> release_and_hold();
  bool is_held() const { return is_held_; }
  Result<void> end_hold();
  // Returns the space that its database and its readable rows' large values take.
  Result<std::uint64_t> disk_bytes();

  // Looks for a value with this checksum. Errors: kValueIsLost (it has no good copy), or any other
  // if it cannot be read now. `unreadable` then gets its place, if that is known.
  Result<Bytes> find_copy(GroupId group, BytesView key, std::uint64_t checksum,
                          std::optional<BodyReference>* unreadable = nullptr);

  // --- for a recovery (core/recovery/salvage.h) ---

  // Returns the groups that it has. There are none if it is not kept.
  std::set<GroupId> groups();
  // Returns their labels. It fails if the state cannot be read for now.
  Result<std::map<GroupId, raft::StateLabel>> labels();
  // Returns the ranges in which salvage() would lack rows, and changes nothing.
  Result<std::vector<KeyRange>> examine(GroupId group);
  // Returns the value of a small row, if salvage() would find it. It reads the whole group.
  Result<std::optional<Bytes>> find_row(GroupId group, BytesView key);
  // Does the same as examine() for the state that is in use, as if it were set aside now.
  Result<std::vector<KeyRange>> examine_in_use(GroupId group);
  // Returns the index up to which the files of the state in use have the group. Never suspends.
  raft::LogIndex saved_in_use(GroupId group) const;
  // True if the node could start again, were the state in use set aside now.
  bool has_room_for_empty_state();
  // Estimates how much more of the disk the salvaged rows of all groups take.
  std::uint64_t bytes_to_salvage();
  // No row of the group is older than this index. Returns nothing if that is not known.
  Result<std::optional<raft::LogIndex>> oldest(GroupId group);
  // Makes the group's readable rows its state. If they may be older than its label, all count as
  // missing unless `unsure` is given. REQUIRES: nothing is applied to the group meanwhile.
  Result<void> salvage(GroupId group, UnsureRows* unsure = nullptr);
  // Returns the ranges in which a salvaged group lacks rows, or nothing for any other group. They
  // are kept in a row until end_salvage(), so that a restart does not make the group look whole.
  std::optional<std::vector<KeyRange>> missing(GroupId group);
  void end_salvage(GroupId group);
  // Empties the salvaged groups at a start. Raft must not apply the log to a state that lacks rows.
  Result<void> drop_salvaged();
  // Returns what became of the batch with this token, if the group still remembers that.
  Result<std::optional<BatchOutcome>> outcome_of(GroupId group, BytesView token);
  // Makes `rows` the only ones in a range of a sealed group. Errors: conflict (the group is not at
  // this index).
  Result<void> replace_rows(GroupId group, raft::LogIndex index, const KeyRange& range,
                            const std::vector<Row>& rows);
  // Takes the result of a recovery's write to the state in use, and returns it. Never suspends.
  template <typename T>
  Result<T> note_write(Result<T> result) {
    if (!result &&
        (result.error().code == ErrorCode::io_error || result.error().code == ErrorCode::corrupt)) {
      write_failure_ = result.error();
    }
    return result;
  }
  // With one, the node must end: its state may refuse all writes, or have half of an entry.
  const std::optional<Error>& write_failure() const { return write_failure_; }

 private:
  void free_unneeded_values();
  // REQUIRES: `reading_` is held while the result is used.
  Result<SetAsideFiles*> read_old();
  Result<std::string> suffix_of(GroupId group);
  Result<std::vector<KeyRange>> copy_rows(DamagedDatabase& old, GroupId group, std::uint64_t store,
                                          UnsureRows* unsure, GroupClock& clock);
  Result<std::vector<KeyRange>> examine_files(GroupId group, const std::string& suffix);
  Result<void> write(const std::function<Result<void>()>& work);
  Result<void> install(GroupId group, const GroupRow& row,
                       const std::function<Result<void>()>& more);

  Parts& parts_;
  bool is_kept_ = false;
  bool is_held_ = false;
  std::optional<Error> write_failure_;
  FiberLock reading_;
  std::unique_ptr<SetAsideFiles> old_;
  std::map<std::string, std::map<GroupId, std::vector<KeyRange>>> examined_;  // By suffix.
  std::optional<std::map<GroupId, raft::StateLabel>> labels_;
  std::optional<std::uint64_t> disk_bytes_;
};

}  // namespace keelson::kv
