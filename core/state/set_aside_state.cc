// Tested by tests/core/node/damage_test.cc and the scenario damaged_pages.
#include "core/state/set_aside_state.h"

#include <algorithm>

#include "core/base/packed.h"
#include "core/raft/epoch.h"
#include "core/raft/messages.h"
#include "core/state/set_aside_files.h"
#include "core/state/state_parts.h"
#include "core/state/state_schema.h"

namespace keelson::kv {

auto members_of(Any<KeyRange> auto& range) {
  return members(range.from, range.to);
}

namespace {

constexpr std::uint64_t kFilesOfEmptyState = 128 << 10;

std::uint64_t size_of_first_set_aside(Disk& disk, const std::string& folder) {
  const auto file = disk.open(folder + "/state.db.damaged", OpenMode::existing, Deadline::never());
  const auto size = file ? (*file)->size() : file.error();
  return size ? *size : 0;
}

Result<void> run_for_store(StateWriter& writer, const char* sql, std::uint64_t store) {
  TRY(SqliteStatement statement, writer.database().prepare(sql));
  return statement.bind(1, store).run();
}

}  // namespace

StateStore::SetAside::SetAside(Parts& parts) : parts_(parts), reading_(parts.env.scheduler) {}

StateStore::SetAside::~SetAside() = default;

Result<void> StateStore::SetAside::rename_files(Env& env, const std::string& folder,
                                                Deadline deadline) {
  return SetAsideFiles::add(env, folder, deadline);
}

Result<OldStates> StateStore::SetAside::finish_renaming(Env& env, const std::string& folder,
                                                        Deadline deadline) {
  return SetAsideFiles::finish_adding(env, folder, deadline);
}

void StateStore::SetAside::keep(OldStates found) {
  is_kept_ = found.is_kept;
  is_held_ = found.is_held;
  if (is_kept_ || is_held_) parts_.bodies.keep_all(true);
}

Result<void> StateStore::SetAside::release() {
  CHECK(is_kept_);
  TRY(SetAsideFiles::release(parts_.env.disk, parts_.options.folder));
  is_kept_ = false;
  free_unneeded_values();
  const FiberLock::Hold hold(reading_);
  old_.reset();  // An open file keeps its space.
  return {};
}

Result<void> StateStore::SetAside::release_and_hold() {
  CHECK(is_kept_);
  TRY(SetAsideFiles::hold(parts_.env.disk, parts_.options.folder));
  is_held_ = true;
  return release();
}

Result<void> StateStore::SetAside::end_hold() {
  CHECK(is_held_);
  TRY(SetAsideFiles::remove_held(parts_.env.disk, parts_.options.folder));
  is_held_ = false;
  free_unneeded_values();
  return {};
}

void StateStore::SetAside::free_unneeded_values() {
  if (is_kept_ || is_held_) return;
  parts_.bodies.keep_all(false);
  parts_.applied.has_removed = true;
}

Result<SetAsideFiles*> StateStore::SetAside::read_old() {
  CHECK(reading_.is_held());
  if (!is_kept_) return Error{ErrorCode::corrupt, "the state that was set aside is gone"};
  if (old_ == nullptr) {
    auto opened = std::make_unique<SetAsideFiles>();
    const StateStoreOptions& options = parts_.options;
    TRY(opened->open(parts_.env, parts_.pacer, options.folder, options.body_bytes_least));
    old_ = std::move(opened);
  }
  return old_.get();
}

Result<std::uint64_t> StateStore::SetAside::disk_bytes() {
  if (!disk_bytes_) {
    const FiberLock::Hold hold(reading_);
    TRY(SetAsideFiles* const old, read_old());
    if (old->sources().empty()) return Error{ErrorCode::corrupt, "it has no group"};
    TRY(disk_bytes_, old->states().front().database.disk_bytes());
  }
  return *disk_bytes_;
}

Result<Bytes> StateStore::SetAside::find_copy(GroupId, BytesView, std::uint64_t checksum,
                                              std::optional<BodyReference>* unreadable) {
  if (!is_kept_) return value_is_lost();
  const FiberLock::Hold hold(reading_);
  TRY(SetAsideFiles* const old, read_old());
  std::vector<DamagedDatabase::StoredRow> found;
  for (SetAsideFiles::State& state : old->states()) {
    auto rows = state.database.find_values(checksum);
    if (!rows) {
      old_.reset();
      return rows.error();
    }
    std::ranges::move(*rows, std::back_inserter(found));
  }
  for (const DamagedDatabase::StoredRow& row : found) {
    if (!row.is_reference) return row.value;
    TRY(const BodyReference body, decode_body_reference(row.value));
    auto value = parts_.bodies.read(body);
    if (!value && value.error().code == ErrorCode::corrupt) continue;
    if (!value && unreadable != nullptr) *unreadable = body;
    return value;
  }
  return value_is_lost();
}

std::set<GroupId> StateStore::SetAside::groups() {
  std::set<GroupId> ids;
  if (const auto held = labels()) {
    for (const auto& [id, label] : *held) ids.insert(id);
  }
  return ids;
}

Result<std::map<GroupId, raft::StateLabel>> StateStore::SetAside::labels() {
  std::map<GroupId, raft::StateLabel> found;
  if (!is_kept_) return found;
  if (labels_) return *labels_;
  const FiberLock::Hold hold(reading_);
  TRY(const SetAsideFiles* const old, read_old());
  for (const auto& [id, source] : old->sources()) {
    const GroupRow& row = source->database.groups().at(id);
    TRY(raft::Configuration configuration, raft::decode_configuration(row.configuration));
    found[id] = {row.label.index, row.label.term, std::move(configuration)};
  }
  labels_ = found;
  return found;
}

Result<std::string> StateStore::SetAside::suffix_of(GroupId group) {
  const FiberLock::Hold hold(reading_);
  TRY(const SetAsideFiles* const old, read_old());
  return old->sources().contains(group) ? old->sources().at(group)->suffix : ".damaged";
}

Result<std::vector<KeyRange>> StateStore::SetAside::examine(GroupId group) {
  TRY(const std::string suffix, suffix_of(group));
  return examine_files(group, suffix);
}

Result<std::optional<Bytes>> StateStore::SetAside::find_row(GroupId group, BytesView key) {
  TRY(const std::string suffix, suffix_of(group));
  DamagedDatabase old(parts_.env, parts_.pacer, UINT64_MAX);
  TRY(old.open(parts_.options.folder, suffix));
  std::optional<Bytes> found;
  if (!old.groups().contains(group)) return found;
  const auto look = [&](const std::vector<DamagedDatabase::StoredRow>& rows) {
    for (const DamagedDatabase::StoredRow& row : rows) {
      if (row.key == key) found = row.value;
    }
    return Result<void>();
  };
  TRY(old.read_rows(old.groups().at(group).store, look));
  return found;
}

Result<std::vector<KeyRange>> StateStore::SetAside::examine_in_use(GroupId group) {
  if (!parts_.writer.committed().contains(group)) return std::vector<KeyRange>();
  return examine_files(group, "");
}

raft::LogIndex StateStore::SetAside::saved_in_use(GroupId group) const {
  const auto& saved = parts_.writer.committed();
  return saved.contains(group) ? saved.at(group).label.index : raft::LogIndex();
}

// A released state makes way for the next one.
bool StateStore::SetAside::has_room_for_empty_state() {
  Disk& disk = parts_.env.disk;
  const auto free = disk.free_bytes();
  if (!free || *free >= kFilesOfEmptyState) return true;
  return !is_kept_ &&
         *free + size_of_first_set_aside(disk, parts_.options.folder) >= kFilesOfEmptyState;
}

// Large values stay where they are. Free pages count, because a state that was set aside does not
// tell them, and the estimate must not grow with the restart.
std::uint64_t StateStore::SetAside::bytes_to_salvage() {
  constexpr std::uint64_t kOneTransaction = 512 << 10;
  const auto whole = parts_.files->database_size();
  const std::uint64_t in_use = std::max(parts_.pages * SqliteFiles::kPageSize, whole ? *whole : 0);
  const std::uint64_t old = size_of_first_set_aside(parts_.env.disk, parts_.options.folder);
  const auto with_wal = [&](std::uint64_t rows) {
    return rows + rows / 8 + std::min(rows, kOneTransaction);
  };
  // An earlier attempt has saved some rows.
  if (is_kept_) return with_wal(old - std::min(old, in_use));
  // A released state makes way for the next one, but all rows still pass through the -wal file.
  const std::uint64_t needed = with_wal(in_use) + kFilesOfEmptyState;
  return needed - std::min(needed, old);
}

// One pass serves all groups, and each result is used once.
Result<std::vector<KeyRange>> StateStore::SetAside::examine_files(GroupId group,
                                                                  const std::string& suffix) {
  const FiberLock::Hold no_checkpoint(parts_.durability.lock);
  auto& results = examined_[suffix];
  if (!results.contains(group)) {
    DamagedDatabase files(parts_.env, parts_.pacer, UINT64_MAX);
    TRY(files.open(parts_.options.folder, suffix));
    for (const auto& [id, row] : files.groups()) {
      TRY(results[id], files.read_rows(row.store, {}));
    }
  }
  auto result = results.extract(group);
  return result ? std::move(result.mapped()) : std::vector<KeyRange>(suffix.empty() ? 0 : 1);
}

Result<std::optional<raft::LogIndex>> StateStore::SetAside::oldest(GroupId group) {
  const FiberLock::Hold hold(reading_);
  TRY(const SetAsideFiles* const old, read_old());
  if (!old->sources().contains(group)) return Error{ErrorCode::corrupt, "its row cannot be read"};
  return old->sources().at(group)->database.oldest(group);
}

Result<void> StateStore::SetAside::write(const std::function<Result<void>()>& work) {
  TRY(note_write(
      GrowingWriter(parts_.env.disk, parts_.writer, &parts_.durability.lock).in_transaction(work)));
  const FiberLock::Hold one_at_a_time(parts_.durability.lock);
  return parts_.has_long_wal() ? note_write(parts_.shorten_files()) : Result<void>();
}

// The rows go into a store that is listed as garbage until the last transaction, so that a crash
// leaves nothing behind. Large values stay where they are.
Result<void> StateStore::SetAside::salvage(GroupId group, UnsureRows* unsure) {
  const raft::LogIndex replaced = parts_.group(group).label.index;
  TRY(const auto expected, oldest(group));
  DamagedDatabase old(parts_.env, parts_.pacer, UINT64_MAX);
  TRY(const std::string suffix, suffix_of(group));
  TRY(old.open(parts_.options.folder, suffix));
  TRY(auto known, labels());
  if (!old.groups().contains(group) || old.oldest(group) != expected ||
      old.groups().at(group).label.index != known[group].index) {
    const FiberLock::Hold hold(reading_);
    old_.reset();
    labels_.reset();
    return Error{ErrorCode::io_error, "the damage has changed while the state was read"};
  }
  StateWriter& writer = parts_.writer;
  GroupRow row = old.groups().at(group);
  TRY(const auto tokens, old.tokens(row.store, parts_.options.tokens_remembered));
  row.tokens = tokens.size();
  row.store = writer.new_store();
  TRY(write([&] { return run_for_store(writer, sql::kAddGarbage, row.store); }));
  GroupClock clock;
  const auto ranges = copy_rows(old, group, row.store, unsure, clock);
  // Raft goes on from a snapshot that has come meanwhile, so older rows must not replace it.
  const auto check_state = [&]() -> Result<void> {
    if (parts_.group(group).label.index == replaced) return {};
    return Error{ErrorCode::conflict, "a snapshot has replaced " + to_string(group)};
  };
  const auto finish = [&]() -> Result<void> {
    TRY(check_state());
    for (const auto& [number, token, outcome] : tokens) {
      TRY(writer.put_token(row.store, number, token, outcome));
    }
    TRY(writer.put(row.store, kClockRow, 0, encode(clock)));
    TRY(writer.put(row.store, kMissingRangesRow, 0, packed(*ranges)));
    return run_for_store(writer, sql::kDropGarbage, row.store);
  };
  Result<void> done = ranges ? check_state() : ranges.error();
  if (done) done = note_write(install(group, row, finish));
  if (done ||
      (done.error().code != ErrorCode::no_space && done.error().code != ErrorCode::conflict))
    return done;
  // The rows so far would keep their pages and their large values until the next start.
  const FiberLock::Hold writing(writer.lock);
  const auto saved = writer.committed().find(group);
  if (saved == writer.committed().end() || saved->second.store != row.store)
    writer.abandon(row.store);
  return done;
}

// Returns the ranges in which rows are missing.
Result<std::vector<KeyRange>> StateStore::SetAside::copy_rows(DamagedDatabase& old, GroupId group,
                                                              std::uint64_t store,
                                                              UnsureRows* unsure,
                                                              GroupClock& clock) {
  const GroupRow& from = old.groups().at(group);
  CHECK(store > 0 && from.store > 0);
  const bool is_mixed = old.oldest(group) != from.label.index;
  // An older page must not bring back a transaction that has ended.
  const auto is_dropped = [&](const Bytes& key) {
    if (!is_mixed || key.starts_with(kHistoryRows)) return is_mixed;
    return unsure != nullptr ? unsure->removed.contains(key) : key.starts_with(kPreparedRows);
  };
  Timestamp newest;
  const auto save = [&](const std::vector<DamagedDatabase::StoredRow>& rows) {
    return write([&]() -> Result<void> {
      for (const auto& [key, version, value, is_reference] : rows) {
        const auto stored = key == kClockRow ? decode_clock(value) : clock;
        if (stored && stored->last >= clock.last) clock = *stored;
        newest = std::max(newest, Timestamp(version));
        if (unsure != nullptr && unsure->versions.contains(key)) unsure->versions[key] = version;
        if (!is_dropped(key)) TRY(parts_.writer.put(store, key, version, value, is_reference));
      }
      return {};
    });
  };
  TRY(std::vector<KeyRange> ranges, old.read_rows(from.store, save));
  // A row that is newer than the clock proves a mix, even if no other file does.
  if (!is_mixed && clock.last != Timestamp() && newest > clock.last) ranges.assign(1, {});
  clock.last = std::max(clock.last, newest);  // Its row may be among the missing ones.
  if (is_mixed && unsure == nullptr) return std::vector<KeyRange>(1);
  std::erase_if(ranges, [&](const KeyRange& one) {
    return one.to == one.from + '\0' && is_dropped(one.from);
  });
  return ranges;
}

// `more` runs in the same transaction.
Result<void> StateStore::SetAside::install(GroupId group, const GroupRow& row,
                                           const std::function<Result<void>()>& more) {
  CHECK(row.label.index > raft::LogIndex());
  const FiberLock::Hold one_at_a_time(parts_.durability.lock);
  // Another recovery may end while the rows are read, or while this one waits for the disk.
  const auto check_epoch = [&]() -> Result<void> {
    if (raft::epoch_of(parts_.group(group).label.term) <= raft::epoch_of(row.label.term)) return {};
    return Error{ErrorCode::conflict, "another recovery has replaced " + to_string(group)};
  };
  TRY(check_epoch());
  TRY(parts_.durability.forget(group));  // An earlier attempt may have come further.
  TRY(parts_.uncopied.set());            // The saved rows are older than the log.
  const GrowingWriter writing(parts_.env.disk, parts_.writer, nullptr);
  const FiberLock::Hold applying(parts_.applied.lock);
  TRY(check_epoch());
  TRY(parts_.saver.save_everything(writing));
  const auto work = [&]() -> Result<void> {
    TRY(more());
    const GroupState& before = parts_.group(group);
    CHECK(before.store != row.store);
    if (before.label.index > raft::LogIndex()) TRY(parts_.writer.discard(before.store));
    return parts_.writer.put_group(group, row);
  };
  TRY(writing.in_transaction(work));
  return parts_.load_group(group, row);
}

std::optional<std::vector<KeyRange>> StateStore::SetAside::missing(GroupId group) {
  if (!is_kept_) return std::nullopt;
  const FiberLock::Hold reading(parts_.applied.lock);
  const auto row = StoreRows(parts_.reader, parts_.group(group).store).get(kMissingRangesRow);
  std::vector<KeyRange> ranges;
  if (!row || !*row || !unpack((*row)->value, ranges)) return std::nullopt;
  return ranges;
}

void StateStore::SetAside::end_salvage(GroupId group) {
  const FiberLock::Hold applying(parts_.applied.lock);
  StoreRows(parts_.reader, parts_.group(group).store).remove(kMissingRangesRow);
}

Result<void> StateStore::SetAside::drop_salvaged() {
  if (!is_kept_) return {};
  for (const auto& [id, group] : parts_.applied.groups) {
    Result<std::optional<std::uint64_t>> mark = std::optional<std::uint64_t>();
    {
      const FiberLock::Hold reading(parts_.applied.lock);
      mark = StoreRows(parts_.reader, group.store).version(kMissingRangesRow);
    }
    if (!mark) return mark.error();
    if (*mark) TRY(parts_.empty_group(id, /*keeps_staged=*/true));
  }
  return {};
}

Result<std::optional<BatchOutcome>> StateStore::SetAside::outcome_of(GroupId group,
                                                                     BytesView token) {
  const FiberLock::Hold reading(parts_.applied.lock);
  const GroupState& state = parts_.group(group);
  for (const std::uint64_t number : state.tokens.find(TokenIndex::hash_of(token))) {
    auto outcome = StoreRows(parts_.reader, state.store).find_outcome(number, token);
    if (!outcome || *outcome) return outcome;
  }
  return std::optional<BatchOutcome>();
}

Result<void> StateStore::SetAside::replace_rows(GroupId group, raft::LogIndex index,
                                                const KeyRange& range,
                                                const std::vector<Row>& rows) {
  CHECK(index > raft::LogIndex());
  CHECK(!range.contains(kClockRow) && !range.contains(kMissingRangesRow));
  TRY(note_write(parts_.saver.make_room()));
  const FiberLock::Hold applying(parts_.applied.lock);
  if (parts_.group(group).label.index != index) {
    return Error{ErrorCode::conflict, "another recovery has replaced " + to_string(group)};
  }
  GroupState& state = parts_.applied.groups.at(group);
  StoreRows own(parts_.reader, state.store);
  TRY(const std::vector<RowSize> present, own.scan_sizes(range.from, range.to, SIZE_MAX));
  for (const RowSize& row : present) own.remove(row.key);
  for (const Row& row : rows) {
    CHECK(range.contains(row.key));
    own.put_row(row);
    // The clock's row may have been among the missing ones. It must be saved with this row, because
    // a salvage trusts no state with a row that is newer than its clock.
    state.memory.clock.last = std::max(state.memory.clock.last, Timestamp(row.value.version));
    state.is_saved = false;
    if (row.is_lost && !own.get(row.key) && own.damaged()) parts_.damage.note(*own.damaged());
  }
  if (is_user_key(range.from)) return {};
  TRY(GroupMemory memory, GroupMemory::load(own));
  memory.clock = state.memory.clock;
  state.memory = std::move(memory);
  return {};
}

}  // namespace keelson::kv
