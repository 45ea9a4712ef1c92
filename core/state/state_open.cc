// How the state's database comes to be, and is opened again. Tested by
// tests/core/state/state_store_test.cc.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "core/state/last_checkpoint.h"
#include "core/state/state_parts.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

namespace {

std::string parent_of(const std::string& path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string::npos ? "" : path.substr(0, slash);
}

// A database that has its name is complete, and has its -wal file and its mark: power may be lost
// at any step.
Result<void> make_if_missing(Env& env, const std::string& folder, Deadline deadline) {
  Disk& disk = env.disk;
  const std::string path = folder + "/state.db";
  TRY(disk.create_directory(folder, deadline));
  TRY(disk.sync_directory(parent_of(folder), deadline));
  TRY(const std::vector<std::string> names, disk.list(folder, deadline));
  const auto has = [&](const char* name) {
    return std::find(names.begin(), names.end(), name) != names.end();
  };
  TRY(PageChecksums::create_files(disk, folder, deadline));  // Older releases have none.
  // Another SQLite would copy the -wal file without our checksums, and delete it. Each looks for a
  // journal first, and gives up if it cannot read that.
  if (!has("state.db-journal")) (void)disk.create_directory(path + "-journal", deadline);
  const std::string checkpoint = folder + "/" + LastCheckpoint::kName;
  if (!has("state.db") && has(LastCheckpoint::kName)) TRY(disk.remove(checkpoint, deadline));
  (void)disk.open(checkpoint, OpenMode::create, deadline);
  if (has("state.db")) {
    if (has("state.db-wal")) return disk.sync_directory(folder, deadline);
    return Error{ErrorCode::corrupt, fmt::format("{}-wal: it is missing, from offset 0", path)};
  }
  // A -wal file without a database is what is left of one that was set aside.
  auto removed = disk.remove(path + "-wal", deadline);
  if (!removed && removed.error().code != ErrorCode::not_found) return removed;
  TRY(SqliteDatabase::make(disk, path + ".new", sql::kSchema, env.random.identifier(), deadline));
  TRY(const auto wal, disk.open(path + "-wal", OpenMode::create, deadline));
  TRY(wal->sync(deadline));
  TRY(MarkFile::make(disk, folder + "/DURABLE", deadline));
  TRY(disk.sync_directory(folder, deadline));
  TRY(disk.rename(path + ".new", path, deadline));
  return disk.sync_directory(folder, deadline);
}

}  // namespace

Result<void> StateStore::Parts::open(Deadline deadline) {
  files->set_deadline(deadline);
  TRY(auto mark, MarkFile::open(env.disk, options.folder + "/DURABLE", deadline));
  TRY(files->page_checksums().load(env.disk, options.folder, mark->mark().pages_root, deadline));
  // The first look recovers what the -wal file has.
  auto opened = SqliteDatabase::open(*files, {.cache_bytes = options.cache_bytes / 2});
  TRY(mark->check_wal(*files));  // What the file has lost explains whatever else does not fit.
  TRY(auto database, std::move(opened));
  TRY(database->execute(
      fmt::format("PRAGMA journal_size_limit={};", options.wal_bytes_limit).c_str()));
  {
    const FiberLock::Hold writing(writer.lock);
    const FiberLock::Hold applying(applied.lock);
    TRY(reader.open(*files));
    TRY(writer.open(std::move(database), bodies));
    for (const auto& [id, row] : writer.committed()) TRY(load_group(id, row));
    TRY(durability.open(std::move(mark)));
    auto added =
        writer.in_transaction([&] { return writer.database().execute(sql::kAddGroupsCopy); });
    if (!added && added.error().code != ErrorCode::no_space) return added;
  }
  TRY(uncopied.load());
  auto checkpoint =
      env.disk.open(options.folder + "/" + LastCheckpoint::kName, OpenMode::existing, deadline);
  if (checkpoint) durability.note_checkpoints_in(*std::move(checkpoint));
  files->set_deadline(Deadline::never());
  files->set_pages_together(options.checkpoint_write_bytes);
  files->set_pause([this] { env.scheduler.sleep_for(Duration(1)); });
  files->set_pacer(pacer);
  saver.start();
  return {};
}

Result<void> StateStore::Parts::load_group(GroupId id, const GroupRow& row) {
  TokenIndex tokens(options.tokens_remembered);
  tokens.begin_at(row.tokens - std::min(row.tokens, options.tokens_remembered));
  bool is_a_ring = true;
  TRY(SqliteStatement walk, writer.database().prepare(sql::kListTokens));
  const auto load_slots = [&](std::uint64_t first, std::uint64_t end) {
    return for_each_row(walk.bind(1, row.store).bind(2, first).bind(3, end), [&] {
      is_a_ring = is_a_ring && walk.integer(0) == tokens.next();
      if (!is_a_ring) return;
      const Timestamp applied_at = time_of_outcome(walk.bytes(2));
      tokens.add(TokenIndex::hash_of(walk.bytes(1)), tokens.next(), applied_at);
    });
  };
  const std::uint64_t oldest = row.tokens % options.tokens_remembered;
  TRY(load_slots(oldest, INT64_MAX));
  TRY(load_slots(0, oldest));
  if (!is_a_ring || tokens.next() != row.tokens) {
    return Error{ErrorCode::corrupt,
                 fmt::format("{}: the tokens of store {} are not the last of {}", files->path(),
                             row.store, row.tokens)};
  }
  TRY(raft::Configuration configuration, raft::decode_configuration(row.configuration));
  GroupState& group = applied.groups.try_emplace(id, options.tokens_remembered).first->second;
  group.store = row.store;
  group.label = {.index = row.label.index,
                 .term = row.label.term,
                 .configuration = std::move(configuration)};
  group.digest = row.digest;
  group.before_entry.reset();
  group.tokens = std::move(tokens);
  StoreRows rows(reader, group.store);
  TRY(group.memory, GroupMemory::load(rows));
  group.tokens.complete_times(group.memory.clock.last);
  // The state does not say when its recovery was, which may have lost tokens.
  if (raft::epoch_of(group.label.term) != raft::Epoch()) {
    group.tokens.doubt_until(group.memory.clock.last);
  }
  return {};
}

Result<std::unique_ptr<StateStore>> StateStore::open(Env& env, StateStoreOptions options,
                                                     Deadline deadline) {
  CHECK(options.tokens_remembered > 0);
  CHECK(options.chunk_bytes > 0);
  TRY(const OldStates old_states, SetAside::finish_renaming(env, options.folder, deadline));
  TRY(make_if_missing(env, options.folder, deadline));
  TRY(auto files, SqliteFiles::open(env.disk, options.folder + "/state.db",
                                    SqliteFiles::Purpose::use, env.random.identifier(), deadline));
  auto parts = std::make_unique<Parts>(env, std::move(options), std::move(files));
  TRY(parts->open(deadline));
  parts->set_aside.keep(old_states);
  TRY(parts->set_aside.drop_salvaged());
  return std::unique_ptr<StateStore>(new StateStore(std::move(parts)));
}

Result<void> StateStore::set_aside(Env& env, const StateStoreOptions& options, Deadline deadline) {
  return SetAside::rename_files(env, options.folder, deadline);
}

Result<void> StateStore::set_aside() {
  parts_->files->abandon();
  return set_aside(parts_->env, parts_->options, Deadline::never());
}

}  // namespace keelson::kv
