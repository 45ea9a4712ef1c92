// Bodies: large values of the state, to which a row refers where the log has them
// (core/storage/kept_segments.h) in place of holding them. For the state store alone.
//
// When a body is safe. A row refers to an entry of this node's log only when that is durable, which
// it is before the row can be. Its segment stays as long as a durable row refers to it: what only
// older rows did is given back after the newer ones have become durable, and after the snapshots
// that see the older ones are closed. A body that arrives in a snapshot gets a file of the same
// kind (core/storage/body_files.h), which is synced before its row is committed.
//
// Grammar of a reference, integers big-endian, so that references have the order of their places:
//   reference = segment:u32 position:u64 size:u32 checksum:u64     ; XXH3 over the body
// It is stored as SQL's TEXT, where a value is a BLOB, and the index `bodies` has it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/result.h"
#include "core/raft/types.h"
#include "core/runtime/env.h"
#include "core/state/fiber_lock.h"
#include "core/storage/body_files.h"
#include "core/storage/kept_segments.h"
#include "core/storage/sqlite_database.h"

namespace keelson::kv {

// Which entry has brought a value, and where in its data that begins.
struct BodyOrigin {
  GroupId group;
  raft::LogIndex index;
  std::uint64_t offset = 0;
};

struct BodyReference {
  storage::EntryPlace place;
  std::uint32_t size = 0;
  std::uint64_t checksum = 0;

  bool operator==(const BodyReference&) const = default;
};
// A row whose body cannot be read. One that came as a lost value from another group has segment 0.
struct DamagedValue {
  std::uint64_t store = 0;
  Bytes key;
  std::uint64_t version = 0;
  BodyReference body;
  bool operator==(const DamagedValue&) const = default;
};

// Where a large value can be read again: in an entry, or where another row refers to already.
using BodySource = std::variant<BodyOrigin, BodyReference>;

Bytes encode(const BodyReference& reference);
// Errors: corrupt.
Result<BodyReference> decode_body_reference(BytesView bytes);
// The least one into a segment.
Bytes first_reference_into(std::uint32_t segment);

// Finds the values of one entry in its data, in the order in which they are there.
class EntryValues {
 public:
  EntryValues(GroupId group, raft::LogIndex index, BytesView data)
      : group_(group), index_(index), data_(data) {}

  GroupId group() const { return group_; }

  // Nothing if the value is not there, or only after so much that looks like it that searching
  // would take long.
  std::optional<BodyOrigin> find(BytesView value);

 private:
  const GroupId group_;
  const raft::LogIndex index_;
  const BytesView data_;
  std::size_t from_ = 0;  // What is before was found already.
};

// Keeps the bodies. What the other parts of the state store can rely on:
//   * A reference that refer() gave can be read as long as a row has it in the database, in a
//     snapshot that is open, or in what a loss of power may bring back.
//   * The space of what no row refers to comes back with give_back_unneeded().
// References are rows: they are looked for by the connection that writes rows, under its lock.
class StateBodies {
 public:
  using PlaceOf =
      std::function<std::optional<storage::EntryPlace>(GroupId group, raft::LogIndex index)>;

  // Keeps the bodies that one open snapshot can see, for as long as it lives.
  class Reader {
   public:
    // REQUIRES: the snapshot has not read anything yet.
    explicit Reader(StateBodies& bodies) : bodies_(bodies), number_(bodies.next_reader_++) {
      bodies_.readers_[number_] = UINT32_MAX;
    }
    ~Reader() { bodies_.readers_.erase(number_); }
    Reader(const Reader&) = delete;
    Reader& operator=(const Reader&) = delete;

    // Releases the log's segments that are newer than the rows of `snapshot`. Suspends. Errors:
    // io_error, corrupt.
    Result<void> limit_to(SqliteDatabase& snapshot);

   private:
    StateBodies& bodies_;
    const std::uint64_t number_;
  };

  // Without `place_of` there are no references to new bodies, but old ones can be read.
  StateBodies(Env& env, PlaceOf place_of)
      : env_(env), segments_(env.disk), place_of_(std::move(place_of)) {}

  // `database` writes the rows, by whoever holds `writing`. Suspends. Errors: io_error, corrupt.
  Result<void> open(SqliteDatabase& database, FiberLock& writing);

  // What a row has in the place of the body. Nothing if the entry is not durable here, or the log
  // has forgotten it.
  std::optional<BodyReference> refer(const BodySource& source, BytesView body);
  // Writes a body that no entry has brought. sync_written() must follow before its row is
  // committed. REQUIRES: the lock is held until then. Suspends. Errors: no_space, io_error.
  Result<BodyReference> write(BytesView body);
  Result<void> sync_written() { return files_.sync(); }
  // The file that write() fills is not freed before this call. REQUIRES: the lock is held.
  void end_writing() { files_.close(); }

  // The value in this column of a row, read where a reference says. Suspends. Errors: corrupt (the
  // message says where), io_error.
  Result<Bytes> value_of(const SqliteStatement& row, int column);
  Result<Bytes> read(const BodyReference& reference);
  // Writes a good copy in the place of a damaged body, durably. No row changes, so this also
  // repairs open snapshots and the log. Suspends. Errors: no_space, io_error.
  Result<void> rewrite(const BodyReference& reference, BytesView body);
  // While this is set, no body is freed: a state that was set aside may refer to any.
  void keep_all(bool keeps);

  // The row is about to be written anew or removed, and so are all rows of a store. REQUIRES: the
  // lock is held. Suspends. Errors: io_error, corrupt.
  Result<void> let_go(std::uint64_t store, BytesView key);
  void let_go_of_store();

  // Gives back what no row needs after `make_durable`, which it calls. What an open snapshot may
  // need is given back by a later call; one without a Reader may need anything. Suspends. Errors:
  // those of `make_durable`, io_error, corrupt.
  Result<void> give_back_unneeded(const std::function<Result<void>()>& make_durable,
                                  const std::size_t& open_snapshots);
  // Returns true if give_back_unneeded() may find something to free. Never suspends.
  bool may_give_back() const { return (has_bodies_ && has_saved_) || !postponed_.empty(); }
  void note_saved() { has_saved_ = true; }

  // The size of all bodies that rows refer to; no more are looked at when it has reached `enough`.
  // REQUIRES: the lock is held. Suspends. Errors: io_error, corrupt.
  Result<std::uint64_t> bytes(std::uint64_t enough);

 private:
  using Parts = std::vector<storage::KeptSegments::Part>;
  // Rows refer to these parts of a segment. Only readers before `first_reader` may need others.
  struct Needed {
    Parts parts;
    std::uint64_t first_reader = 0;
  };
  using NeededBySegment = std::map<std::uint32_t, Needed>;

  // Calls visit(reference) for those of rows into the segments from `first` on and before `end`, in
  // the order of their places, as long as it returns true.
  template <typename Visit>
  Result<void> walk(std::uint32_t first, std::uint32_t end, const Visit& visit);
  Result<NeededBySegment> find_needed();
  Result<void> keep(const NeededBySegment& needed, const std::size_t& open_snapshots);
  bool has_older_reader(std::uint32_t segment, const Needed& needed) const;

  Env& env_;
  storage::KeptSegments segments_;
  storage::BodyFiles files_{env_.disk};
  const PlaceOf place_of_;
  FiberLock* writing_ = nullptr;
  SqliteStatement find_value_, walk_;

  bool has_bodies_ = false;  // Whether rows refer to any, or segments are kept.
  bool has_saved_ = false;
  bool keeps_all_ = false;
  // Kept segments of which everything that is left is needed, or soon will have gone.
  std::set<std::uint32_t> settled_segments_;
  NeededBySegment postponed_;  // These are durable, and wait for older readers.
  // By each reader's number, the newest segment of the log that it can see.
  std::map<std::uint64_t, std::uint32_t> readers_;
  std::uint64_t next_reader_ = 0;
};

}  // namespace keelson::kv
