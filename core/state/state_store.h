// StateStore: the state of all groups of a node, in one SQLite database on its Disk
// (core/storage/sqlite_database.h). A group's state is an ordered map of rows, which
// core/kv/group_machine.h changes, and the memory of which batches were applied. The same entries
// in the same order give the same state and outcomes on every node: it knows no clock, no chance
// and no order but that of keys and the log.
//
// What survives. What is applied stays in memory first and is written many entries at once, in one
// transaction with their labels (core/state/state_unsaved.h), a few rows at a time while applying
// goes on; a transaction is durable when the database's -wal file was synced after it. So a loss of
// power takes some of the last transactions, whole ones, and what is left is the state at an
// earlier label, from which the log goes on. make_durable() says which label that is at least, and
// writes it down beside the database (core/state/state_mark.h), so that damage which looks like a
// loss of power is known for what it is.
//
// Tables (core/state/state_schema.h has the SQL). A "store" is the content of one group; a snapshot
// that is sent to us grows in a store of its own, which takes the place of the group's at
// install().
//   groups   group -> its store, label, digest, and how many tokens were ever remembered
//   kv       (store, key) -> version, value: the rows of core/kv/rows.h; where a value is large, a
//            reference to it (core/state/state_bodies.h)
//   tokens   (store, number modulo tokens_remembered) -> number, token, outcome: a ring
//   staging  group -> the store of a snapshot that arrives, and how far it has come
//   garbage  stores that nobody refers to; their rows are deleted a few at a time
//
// More than one fiber may call, as core/raft/state_machine.h says; read(), scan() and
// content_digest() may be called at any time.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/kv/group_machine.h"
#include "core/kv/store.h"
#include "core/kv/versions.h"
#include "core/raft/state_machine.h"
#include "core/runtime/env.h"
#include "core/storage/entry_places.h"

namespace keelson::kv {

struct StateStoreOptions {
  // The folder of state.db and DURABLE, made when it is missing.
  std::string folder = "state";
  // Retried tokens are recognised while they are among a group's newest so many. Part of the
  // replicated state, hence the same for every node of a group and for all time.
  std::uint64_t tokens_remembered = kTokensRemembered();
  // Of a snapshot that we send; at least one byte.
  std::size_t chunk_bytes = 256 * 1024;
  // What was applied is written to the database when there is so much of it. Applying goes on
  // meanwhile, and waits only when there is twice as much.
  std::uint64_t unsaved_bytes_limit = 16 << 20;
  // Pages of the database kept in memory for applying and reading. Every open snapshot keeps an
  // eighth of it, at least 64 KiB.
  std::size_t cache_bytes = 64 << 20;
  // Above this size of the -wal file, make_durable() lets applying wait for one more, short
  // checkpoint, as otherwise a load that never pauses lets the file grow for ever.
  std::uint64_t wal_bytes_limit = 64 << 20;
  // Free pages of the database file, less than which it keeps for what comes.
  std::uint64_t free_bytes_kept = 4 << 20;
  // Neighbouring pages that a checkpoint writes at once: for a disk, a few large writes are less
  // work than many small ones.
  std::size_t checkpoint_write_bytes = 256 << 10;
  // Values of at least this size are written once, by the log, and rows refer to them there
  // (core/state/state_bodies.h), if `place_of` says where. Those of a snapshot get files.
  std::uint64_t body_bytes_least = 64 << 10;
  std::function<std::optional<storage::EntryPlace>(GroupId group, raft::LogIndex index)> place_of =
      {};
  // Open at the same time; more are refused.
  std::size_t snapshots_limit = 3;
  // All reading and writing pauses for Raft after so many rows, or KiB (core/runtime/pacer.h).
  std::size_t slice_rows = 1024;
  std::function<void()> on_row = {};  // Only simulations set it.
};

// For metrics.
struct StateStoreSizes {
  std::uint64_t database_bytes = 0;
  std::uint64_t wal_bytes = 0;
  std::size_t open_snapshots = 0;
};

// The digest of some consecutive rows or tokens of a group. Replicas that have applied the same
// entries return the same for the same position.
struct SliceDigest {
  std::uint64_t digest = 0;
  std::uint64_t bytes = 0;  // It counts the keys and values that were read.
  Bytes next = {};          // The position of the next slice. Empty after the last one.
  bool has_damaged_value = false;  // Then the digest cannot be compared.

  bool operator==(const SliceDigest&) const = default;
};

// A token of a group's ring. Tokens are numbered in the order of the log.
struct RememberedToken {
  std::uint64_t number = 0;
  Bytes token;
  BatchOutcome outcome;
  Timestamp time = {};  // The batch was stamped at this time, or a little earlier.
};

// A read needs a state that has applied a certain entry, and at least the first. The state of a
// group can go while a reader waits, and an empty one would say that every key is absent.
inline constexpr raft::LogIndex kFirstEntry{1};
// With this, a group without a state has no rows. It is for a recovery, which builds states anew,
// and for a hint that may be late.
inline constexpr raft::LogIndex kMayBeEmpty{0};
// The error of a read that lacks its entry. Nothing happened, and another node may answer.
inline constexpr ErrorCode kHasNoState = ErrorCode::not_leader;

class TokenIndex;

// All groups of a node at one moment between two calls of StateStore::apply(). The store outlives
// it. It counts as one open snapshot.
class StateMoment {
 public:
  virtual ~StateMoment() = default;
  // The group as of that moment; it ends before the moment does. Suspends. Errors: io_error,
  // corrupt.
  virtual Result<std::unique_ptr<raft::Snapshot>> open(GroupId group) = 0;
};

class StateStore final : public raft::StateMachine {
 public:
  // Opens the database, or makes an empty one where there is none; what was applied before is there
  // as far as the top of this file says. Errors: corrupt (the message names file and offset: see
  // set_aside()), io_error, no_space, timed_out. `env` outlives the store.
  static Result<std::unique_ptr<StateStore>> open(Env& env, StateStoreOptions options,
                                                  Deadline deadline);
  // For a node whose database is damaged, when open() says so: renames its files to *.damaged,
  // durably (core/state/set_aside_state.h). The next open() makes an empty one. Fine when
  // there is none. REQUIRES: no StateStore of the folder is open.
  static Result<void> set_aside(Env& env, const StateStoreOptions& options, Deadline deadline);

  // Does no I/O. REQUIRES: its snapshots are gone, and no fiber is inside a call.
  ~StateStore() override;
  StateStore(const StateStore&) = delete;
  StateStore& operator=(const StateStore&) = delete;

  // --- raft::StateMachine ---

  raft::StateLabel label(GroupId group) const override;
  // Returns the index of the label, without a copy of its configuration.
  raft::LogIndex applied_index(GroupId group) const;

  // The result of a batch is an encoded BatchResult, that of any other command a CommandResult
  // (core/kv/command.h), that of another entry is empty. After an error that is not no_space the
  // node must end.
  Result<std::vector<Bytes>> apply(const std::vector<raft::Committed>& entries) override;

  // When the disk is full after what was applied has become durable, this is a success: only the
  // -wal file stays as long as it is.
  Result<std::vector<std::pair<GroupId, raft::LogStart>>> make_durable() override;

  std::uint64_t unsaved_changes() const override;
  bool frees_space(BytesView command) const override;
  std::uint64_t reusable_bytes() const override;
  bool may_give_back() const override;
  Result<bool> is_smaller_than(std::uint64_t bytes) override;

  Result<std::unique_ptr<raft::Snapshot>> open_snapshot(GroupId group) override;
  Result<std::uint64_t> staged(GroupId group, const raft::SnapshotId& id) override;
  Result<void> stage(GroupId group, const raft::SnapshotId& id,
                     const raft::SnapshotChunk& chunk) override;
  Result<void> install(GroupId group, const raft::SnapshotId& id,
                       const raft::StateLabel& label) override;
  Result<void> remove_group(GroupId group) override;
  Result<void> drop_state(GroupId group) override;
  Result<std::uint64_t> stored_bytes(GroupId group) override;
  Result<bool> reclaim_space() override;
  // This object is of no use afterwards.
  Result<void> set_aside() override;

  // Errors: unavailable (too many snapshots are open, or the disk is full), io_error, corrupt.
  // Suspends.
  Result<std::unique_ptr<StateMoment>> open_moment();

  // Who hears of the rows of users that are written from now on; nullptr: nobody.
  void set_write_listener(WriteListener* listener);
  // Adds the keys that entries change to `changed`, until the next call. It may be null.
  void watch(ChangedKeys* changed);

  class Damage;
  class SetAside;
  Damage& damage();             // See core/state/state_damage.h.
  SetAside& set_aside_state();  // See core/state/set_aside_state.h.

  // --- reading ---
  // A read repairs the large values that it finds damaged. If it cannot, it fails with kValueIsLost
  // (core/kv/lost_value.h), or with unavailable while a peer may have a copy. Other damage gives
  // corrupt or io_error. damage() hears of all of it, so no caller has to act on it.
  // A read fails with kHasNoState unless the state that it reads has applied the entry `needs`.

  // All of one moment, between two calls of apply(). May suspend. Errors: conflict (as read() of
  // core/kv/versions.h says), those above.
  Result<ReadOutcome> read(GroupId group, const ReadRequest& request,
                           raft::LogIndex needs = kFirstEntry);
  // Of the group's rows, those of core/kv/rows.h included; as Rows::scan(). May suspend.
  Result<std::vector<Row>> scan(GroupId group, BytesView from, BytesView to, std::size_t limit,
                                raft::LogIndex needs = kFirstEntry);
  // For copying rows: a lost value is no error, and its row is marked.
  Result<std::vector<Row>> scan_with_lost(GroupId group, BytesView from, BytesView to,
                                          std::size_t limit, raft::LogIndex needs = kFirstEntry);
  Result<std::vector<RowSize>> scan_sizes(GroupId group, BytesView from, BytesView to,
                                          std::size_t limit, raft::LogIndex needs = kFirstEntry);
  // Returns the oldest tokens of the ring from the number `first` on. May suspend.
  Result<std::vector<RememberedToken>> tokens(GroupId group, std::uint64_t first,
                                              std::size_t limit);

  // As of the last entry applied, and valid until the caller suspends.
  const GroupMemory& memory(GroupId group) const;

  // A chain over every entry applied and its outcome: equal on two nodes with equal labels, or
  // their state machines have parted. Never suspends.
  std::uint64_t digest(GroupId group) const;
  // Returns the digest together with its index, also while an entry is half applied.
  struct Digested {
    raft::LogIndex index;
    std::uint64_t digest = 0;
  };
  Digested digested(GroupId group) const;
  // Over keys, values and versions in order, then the remembered tokens and their outcomes, oldest
  // first; walks all of the group, and applying waits. May suspend. Errors: io_error, corrupt.
  Result<std::uint64_t> content_digest(GroupId group);
  // Waits until the group has applied `index`, and reads the slice at `position` as of exactly that
  // entry. The first position is empty. Errors: conflict (a later entry was applied already),
  // timed_out, invalid_argument (no such position), io_error, corrupt.
  Result<SliceDigest> digest_slice(GroupId group, raft::LogIndex index, BytesView position,
                                   Deadline deadline);
  // How many tokens of the group are remembered. Never suspends.
  std::uint64_t tokens_remembered(GroupId group) const;
  // It is valid until the caller suspends.
  const TokenIndex& token_index(GroupId group) const;

  // Never suspends.
  StateStoreSizes sizes() const;

 private:
  class Application;
  class OpenSnapshot;
  class OpenMoment;
  class Stager;
  class Parts;
  explicit StateStore(std::unique_ptr<Parts> parts);
  Result<std::unique_ptr<OpenMoment>> begin_moment();

  std::unique_ptr<Parts> parts_;
};

}  // namespace keelson::kv
