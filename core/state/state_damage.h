// StateStore::Damage: what reads have found damaged, and the repair of large values.
//
// Harm stays in proportion to the damage. A large value has its checksum in its row, so any copy
// with that checksum can take its place. A page of the database differs between replicas, so only a
// new state repairs it (core/node/state_replacement.h). Finding damage does not end the node.
//
// The lists are in memory. After a restart, reads and the scrub find the damage again.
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
  // Returns a good copy, and writes it in the place of the damaged one if the disk allows it.
  // Suspends. REQUIRES: the caller holds no lock of the store. Errors: those of fetch().
  Result<Bytes> repair(GroupId group, const DamagedValue& value);
  // Repairs one of values(), or forgets it if its row has changed. Suspends.
  void try_again(GroupId group, const DamagedValue& value);
  // Looks for a good copy of a peer's value in this replica. Suspends.
  std::optional<Bytes> find_copy(GroupId group, const DamagedValue& wanted);
  std::string name_of(BytesView key) { return source_ != nullptr ? source_->name_of(key) : ""; }
  std::uint64_t values_repaired() const { return values_repaired_; }
  // Returns the newest segment of the log in which damage was found, or 0.
  std::uint32_t newest_damaged_segment() const { return newest_damaged_segment_; }

  // --- pages ---

  // Takes the error of a read. Only corrupt and io_error count.
  void note(GroupId group, const Error& error);
  const std::map<GroupId, Error>& groups() const { return groups_; }
  bool is_corrupt(GroupId group) const;
  // A read that failed with io_error may succeed the next time.
  void forget_io_errors();

 private:
  class Turn;

  void forget(const DamagedValue& value);

  Parts& parts_;
  ValueSource* source_ = nullptr;
  std::map<std::pair<std::uint64_t, Bytes>, DamagedValue> values_;  // By store and key.
  std::map<GroupId, Error> groups_;
  std::set<std::uint64_t> being_repaired_;  // It holds checksums.
  std::uint64_t values_repaired_ = 0;
  std::uint32_t newest_damaged_segment_ = 0;
  WaitQueue found_;
  WaitQueue repair_ended_;
};

}  // namespace keelson::kv
