// What was applied and is not in the database yet: the newest rows of the state, in memory. For the
// state store alone.
//
// The log has every entry that made them until the database has them durably, so losing them with
// the process loses nothing. Written many at once, in the order of keys, they cost a fraction of
// what each would: a page of the database takes in all that belongs on it. And a full disk can take
// back nothing that was answered.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <utility>

#include "core/kv/group_memory.h"
#include "core/kv/store.h"
#include "core/raft/state_machine.h"
#include "core/state/fiber_lock.h"
#include "core/state/state_bodies.h"
#include "core/state/state_tokens.h"

namespace keelson::kv {

// Of one store: a group's content.
struct UnsavedRows {
  struct Token {
    std::uint64_t number = 0;
    Bytes token;
    Bytes outcome;  // Encoded.
  };

  using Content = std::map<Bytes, std::optional<VersionedValue>, std::less<>>;

  Content content;  // Nothing: the key was removed.
  // Where the content has the keys of these hashes: looking for one among a hundred thousand is
  // most of what a small read or condition costs otherwise. Of two keys with one hash, the first.
  boost::unordered_flat_map<std::uint64_t, Content::pointer> by_hash;
  std::deque<Token> tokens;  // By number, without a gap.
  // Where the large values are on the disk.
  std::map<Bytes, BodySource, std::less<>> sources;

  UnsavedRows() = default;
  UnsavedRows(UnsavedRows&&) = default;  // No copies: by_hash refers to the content.
  UnsavedRows& operator=(UnsavedRows&&) = default;

  // Null if it is not among them.
  const Content::mapped_type* find(BytesView key) const;
  void index_anew();
  const Token* find_token(std::uint64_t number) const {
    if (tokens.empty() || number < tokens.front().number) return nullptr;
    const std::uint64_t at = number - tokens.front().number;
    return at < tokens.size() ? &tokens[at] : nullptr;
  }
};

// A group's row: what is replicated of it, and where its content is.
struct GroupRow {
  std::uint64_t store = 0;
  raft::LogStart label;
  Bytes configuration;  // Encoded.
  std::uint64_t digest = 0;
  std::uint64_t tokens = 0;  // How many it was given, ever.
};

class Unsaved {
 public:
  static constexpr std::uint64_t kRowBytes = 100;  // The allowance for a row in bytes().

  // Null if nothing is known of the key here; points to nothing if it was removed.
  const std::optional<VersionedValue>* find(std::uint64_t store, BytesView key) const;
  void put(std::uint64_t store, BytesView key, std::optional<VersionedValue> value,
           const std::optional<BodySource>& source = {});
  // Where the value of this key is on the disk, if it is known.
  std::optional<BodySource> source_of(std::uint64_t store, BytesView key) const;
  // As if nothing had ever been put there. REQUIRES: find() gives it.
  void forget(std::uint64_t store, BytesView key);
  const UnsavedRows::Token* find_token(std::uint64_t store, std::uint64_t number) const;
  void put_token(std::uint64_t store, UnsavedRows::Token token);

  // The row of a group in the place of any other of it.
  void put_group(GroupId id, GroupRow row) { groups_[id] = std::move(row); }

  // Of keys, values and tokens, with some allowance for each row.
  std::uint64_t bytes() const { return bytes_; }
  bool is_empty() const { return stores_.empty() && groups_.empty(); }
  const std::map<std::uint64_t, UnsavedRows>& stores() const { return stores_; }
  const std::map<GroupId, GroupRow>& groups() const { return groups_; }

 private:
  std::map<std::uint64_t, UnsavedRows> stores_;
  std::map<GroupId, GroupRow> groups_;
  std::uint64_t bytes_ = 0;
};

// A group as of the last entry applied.
struct GroupState {
  explicit GroupState(std::uint64_t tokens_limit) : tokens(tokens_limit) {}

  std::uint64_t store = 0;
  raft::StateLabel label;
  std::uint64_t digest = 0;
  // An entry changes the label first and the digest last, and may suspend in between. Meanwhile
  // this has the index and the digest from before it.
  std::optional<std::pair<raft::LogIndex, std::uint64_t>> before_entry;
  TokenIndex tokens;
  GroupMemory memory;  // Its clock is written as the row kClockRow when it is saved.
  bool is_saved = true;  // Its row in the database is this, or one on its way there.
};

// All groups as of the last entry applied, as far as that is in memory: what it has of the rows
// counts before what the database has.
struct AppliedState {
  explicit AppliedState(Scheduler& scheduler) : lock(scheduler) {}

  // To be held by whoever applies entries, and by whoever reads several rows of one moment.
  FiberLock lock;
  std::map<GroupId, GroupState> groups;
  // First the rows on their way to the database, or kept because it had no space, then newer ones.
  Unsaved saving, unsaved;
  bool has_removed = false;  // Whether rows were removed since the last make_durable().
  std::uint64_t changes = 0;          // Counts as StateMachine::unsaved_changes() does, ever.
  std::uint64_t durable_changes = 0;  // So many of them are durable.
  // Scans have passed over this many unsaved removals since the last save began.
  std::uint64_t removals_passed = 0;
  WriteListener* listener = nullptr;
  ChangedKeys* changed = nullptr;  // See StateStore::watch().
};

}  // namespace keelson::kv
