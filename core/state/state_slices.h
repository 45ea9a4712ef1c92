// StateSlices: digests of small parts of a group, each as of a given log entry, so that replicas
// can compare them while clients write. For the state store alone.
//
// A group's rows come first, in the order of keys, and then its tokens:
//   position = "" | "k" first_key | "t" first_token:u64
#pragma once

#include <cstdint>
#include <map>

#include "core/base/bytes.h"
#include "core/kv/store.h"
#include "core/runtime/sync.h"
#include "core/state/state_rows.h"

namespace keelson::kv {

class StateSlices {
 public:
  using OnDamage = std::function<void(const DamagedValue&)>;

  StateSlices(Scheduler& scheduler, AppliedState& applied, StateReader& reader,
              OnDamage on_damage = {})
      : scheduler_(scheduler),
        applied_(applied),
        reader_(reader),
        on_damage_(std::move(on_damage)) {}

  // See StateStore::digest_slice().
  Result<SliceDigest> digest(GroupId group, raft::LogIndex index, BytesView position,
                             Deadline deadline);

  bool is_awaited() const { return !requests_.empty(); }
  // Reads the slices that wait for the entry which the group has just applied. Errors go to the
  // callers of digest(). Suspends. REQUIRES: the lock of what was applied is held.
  void read_awaited(GroupId group);

 private:
  struct Request;

  Result<SliceDigest> read(const GroupState& group, BytesView position);

  Scheduler& scheduler_;
  AppliedState& applied_;
  StateReader& reader_;
  const OnDamage on_damage_;
  std::map<std::uint64_t, Request*> requests_;
  std::uint64_t next_request_ = 0;
};

// The digests of a group's state: the chain over entries and outcomes, and what goes into the
// digest of content. For the .cc files of the state store alone.
// A hash over fields in order; each is told from its neighbours by its size.
class FieldDigest {
 public:
  explicit FieldDigest(std::uint64_t start) : value_(start) {}

  void add(std::uint64_t number);
  void add(BytesView bytes);
  void add(const BatchOutcome& outcome);

  std::uint64_t value() const { return value_; }

 private:
  std::uint64_t value_;
};

}  // namespace keelson::kv
