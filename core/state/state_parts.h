// What the state store is made of, shared by its .cc files (state_*.cc) and by nothing else.
#pragma once

#include <memory>
#include <utility>

#include "core/state/set_aside_state.h"
#include "core/state/state_bodies.h"
#include "core/state/state_damage.h"
#include "core/state/state_durability.h"
#include "core/state/state_rows.h"
#include "core/state/state_saver.h"
#include "core/state/state_slices.h"
#include "core/state/state_store.h"
#include "core/state/state_unsaved.h"
#include "core/state/state_writer.h"
#include "core/state/uncopied_flag.h"

namespace keelson::kv {

class StateStore::Parts {
 public:
  Parts(Env& the_env, StateStoreOptions the_options, std::unique_ptr<SqliteFiles> the_files)
      : env(the_env), options(std::move(the_options)), files(std::move(the_files)) {}
  ~Parts() {
    opener.stop();
    KEELSON_CHECK(open_snapshots == 0);
    files->abandon();
  }
  Parts(const Parts&) = delete;
  Parts& operator=(const Parts&) = delete;

  // --- opening: state_open.cc ---
  Result<void> open(Deadline deadline);
  // Takes the group as the database has it into memory. REQUIRES: the locks of the writer and of
  // what was applied are held.
  Result<void> load_group(GroupId id, const GroupRow& row);

  // Returns read(rows) for one moment of the group, and repairs damaged values on the way. With
  // `marks_lost`, scans mark the rows whose values are lost. It is in state_store.cc.
  template <typename Read>
  auto read_rows(GroupId id, raft::LogIndex needs, bool is_scan, bool marks_lost, const Read& read);

  // --- the size on the disk: state_space.cc ---

  // Makes the database and its -wal file shorter, as far as that is worth it and the disk has the
  // space for it. REQUIRES: all that is committed is durable; the lock of `durability` is held.
  Result<void> shorten_files();
  // Returns true if the -wal file has grown beyond its limit, or is large for the free space.
  // Never suspends.
  bool has_long_wal() const;

  // --- snapshots that arrive: state_staging.cc ---

  // Drops the staged snapshots that their groups have passed by the log. Errors: io_error, corrupt.
  Result<void> drop_overtaken_snapshots();
  Result<void> empty_group(GroupId id, bool keeps_staged);

  // The chunks after the last staged one, while they hold only the beginning of a large value. They
  // wait in memory, so that the value is written once.
  struct HeldChunks {
    std::uint64_t count = 0;
    Bytes data;
  };

  // The group as applied; an empty one before its first entry. Never suspends.
  const GroupState& group(GroupId id) const {
    const auto found = applied.groups.find(id);
    return found == applied.groups.end() ? no_group : found->second;
  }

  Env& env;
  const StateStoreOptions options;
  const std::unique_ptr<SqliteFiles> files;

  Pacer pacer{env.scheduler, options.slice_rows, options.on_row};
  // Scans queue here first, so applying and reads of keys wait for one scan at most.
  FiberLock scans{env.scheduler};
  AppliedState applied{env.scheduler};
  StateWriter writer{env.scheduler, *files, options.tokens_remembered};
  StateBodies bodies{env, options.place_of};
  StateReader reader{options, applied, bodies};
  Damage damage{*this, env.scheduler};
  SetAside set_aside{*this};
  StateSlices slices{env.scheduler, applied, reader,
                     [this](const DamagedValue& value) { damage.note(value); }};
  StateDurability durability{env.scheduler, *files, writer};
  UncopiedFlag uncopied{env.disk, *files, options.folder};  // It needs the lock of `durability`.
  StateSaver saver{env, options, applied, writer, bodies, durability.lock};
  TaskGroup opener{env.scheduler};  // It opens one moment at a time, for open_moment().

  const GroupState no_group{options.tokens_remembered};
  std::size_t open_snapshots = 0;
  std::map<GroupId, HeldChunks> held_chunks;
  bool may_have_staged = true;
  // The last result of stored_bytes(), which is asked for with each chunk.
  struct {
    std::uint64_t store = 0;
    raft::LogIndex index;
    std::uint64_t bytes = 0;
  } measured;
  bool is_shrinking = false;  // The database has more free pages to give back.
  // All pages and free pages of the database file, as last counted.
  std::uint64_t pages = 0;
  std::uint64_t free_pages = 0;

 private:
  Result<void> shorten_wal();
  Result<void> count_pages();
  Result<std::uint64_t> ask_number(const char* sql);
  Result<void> shrink_database();
  Result<void> cut_free_pages();
  Result<void> rewrite_database();
};

}  // namespace keelson::kv
