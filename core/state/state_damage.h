// StateStore::Damage: what reads have found damaged, and the repair of large values.
//
// Harm stays in proportion to the damage. A large value has its checksum in its row, so any copy
// with that checksum can take its place. A page of the database differs between replicas, so only a
// new state repairs it (core/repair/state_replacement.h). Finding damage does not end the node.
//
// The lists are in memory. After a restart, core/repair/value_repair.h finds the damage again.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/state/state_bodies.h"
#include "core/state/state_store.h"

namespace keelson::kv {

// Both functions may suspend.
class ValueSource {
 public:
  virtual ~ValueSource() = default;

  // Returns a peer's copy that has the value's checksum. Errors: kValueIsLost, unavailable (a peer
  // that did not answer may have one).
  virtual Result<Bytes> fetch(GroupId group, const DamagedValue& value) = 0;
  // Returns what people call the row, as in "object photos/cat.jpg".
  virtual std::string name_of(BytesView key) = 0;
};

Error value_is_lost();

// A replica gives one of three answers about its copy of a value.
struct ValueCopy {
  enum class State : std::uint8_t {
    good,
    unreadable,  // The copy cannot be read now, and may be good.
    damaged,     // The replica has no good copy.
  };
  State state = State::damaged;
  Bytes value = {};
  std::optional<BodyReference> body = {};  // An unreadable copy lies here, if its row can be read.
};

class StateStore::Damage {
 public:
  Damage(Parts& parts, Scheduler& scheduler)
      : parts_(parts), found_(scheduler), repair_ended_(scheduler) {}

  // Without a source, every damaged value is lost. It may be null.
  void set_source(ValueSource* source) { source_ = source; }
  // Suspends until more damage is found, or until the deadline.
  void wait(Deadline deadline) { (void)found_.wait(deadline); }

  // --- large values ---

  void note(const DamagedValue& value);
  // A staged snapshot has taken the place of a store, so values() has changed.
  void note_replaced(std::uint64_t store);
  // Returns those that are not repaired yet, each with its group.
  std::vector<std::pair<GroupId, DamagedValue>> values() const;
  // Returns the first and the last version of those for which that list had no room.
  using VersionSpan = std::pair<std::uint64_t, std::uint64_t>;
  const std::optional<VersionSpan>& unlisted_versions() const { return unlisted_versions_; }
  // Returns a good copy, and writes it in the place of the damaged one if the disk allows it.
  // Suspends. REQUIRES: the caller holds no lock of the store. Errors: those of fetch(). It is
  // unavailable, too, while a copy on this node cannot be read.
  Result<Bytes> repair(GroupId group, const DamagedValue& value);
  // Repairs one of values(), or forgets it if its row has changed. Suspends.
  void try_again(GroupId group, const DamagedValue& value);
  // Looks for a value in this replica, and in the state that was set aside. Suspends.
  ValueCopy look_for(GroupId group, const DamagedValue& wanted);
  std::optional<Bytes> find_copy(GroupId group, const DamagedValue& wanted) {
    ValueCopy copy = look_for(group, wanted);
    if (copy.state != ValueCopy::State::good) return std::nullopt;
    return std::move(copy.value);
  }
  // Returns the disk's error if the last repair of one of values() failed at this node's own file.
  std::optional<std::string> file_error(const DamagedValue& value) const;
  std::string name_of(BytesView key) { return source_ != nullptr ? source_->name_of(key) : ""; }
  std::uint64_t values_repaired() const { return values_repaired_; }
  // Returns the newest segment of the log in which damage was found, or 0.
  std::uint32_t newest_damaged_segment() const { return newest_damaged_segment_; }

  // --- pages ---

  // Takes the error of a read. Only corrupt and io_error count.
  void note(GroupId group, const Error& error);
  const std::map<GroupId, Error>& groups() const { return groups_; }
  bool is_corrupt(GroupId group) const;
  // Reads all saved rows, and returns the ranges in which some are damaged. Suspends. Errors:
  // io_error.
  Result<std::vector<KeyRange>> examine(GroupId group);
  // A read that failed with io_error may succeed the next time.
  void forget_io_errors();

 private:
  class Turn;

  void forget(const DamagedValue& value);
  Result<Bytes> fetch(GroupId group, const DamagedValue& value);

  Parts& parts_;
  ValueSource* source_ = nullptr;
  std::map<std::pair<std::uint64_t, Bytes>, DamagedValue> values_;  // By store and key.
  std::optional<VersionSpan> unlisted_versions_;
  std::map<GroupId, Error> groups_;
  std::map<storage::EntryPlace, std::string> file_errors_;
  std::set<std::uint64_t> being_repaired_;  // It holds checksums.
  std::uint64_t values_repaired_ = 0;
  std::uint32_t newest_damaged_segment_ = 0;
  WaitQueue found_;
  WaitQueue repair_ended_;
};

}  // namespace keelson::kv
