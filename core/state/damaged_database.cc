// Tested by tests/core/node/damage_test.cc and the scenario damaged_pages.
#include "core/state/damaged_database.h"

#include <algorithm>
#include <set>
#include <utility>

#include "core/runtime/bad_sectors.h"
#include "core/state/state_damage.h"
#include "core/state/state_mark.h"
#include "core/state/state_schema.h"
#include "core/state/state_writer.h"
#include "core/storage/sqlite_rebuild.h"

namespace keelson::kv {

namespace {

// Passes on an error that says nothing about the stored bytes, so that it costs no row.
template <typename T>
Result<void> unless_damaged(const Result<T>& result) {
  if (result) return {};
  const ErrorCode code = result.error().code;
  if (code == ErrorCode::corrupt || code == ErrorCode::not_found) return {};
  return result.error();
}

// Drops what opening a database writes. A bad sector reads as zeros, and so fails only its page.
class SetAsideFile final : public File {
 public:
  // Without a file it is empty.
  explicit SetAsideFile(std::unique_ptr<File> file) : file_(std::move(file)) {}

  Result<std::size_t> pread(std::span<char> into, std::uint64_t at, Deadline deadline) override {
    std::vector<std::uint64_t> bad;
    return file_ ? read_around_bad_sectors(*file_, into, at, bad, deadline) : std::size_t{0};
  }
  Result<std::uint64_t> size() override { return file_ ? file_->size() : std::uint64_t{0}; }
  Result<void> pwrite(BytesView, std::uint64_t, Deadline) override { return {}; }
  Result<void> sync(Deadline) override { return {}; }
  Result<void> truncate(std::uint64_t, Deadline) override { return {}; }
  Result<void> discard(std::uint64_t, std::uint64_t, Deadline) override { return {}; }

 private:
  const std::unique_ptr<File> file_;
};

// Opens the files that were set aside under their former names, and allows nothing else.
class SetAsideFiles final : public Disk {
 public:
  SetAsideFiles(Disk& disk, bool with_wal) : disk_(disk), with_wal_(with_wal) {}

  Result<std::unique_ptr<File>> open(const std::string& path, OpenMode mode,
                                     Deadline deadline) override {
    std::unique_ptr<File> file;
    if (with_wal_ || !path.ends_with("-wal")) {
      TRY(file, disk_.open(path + ".damaged", mode, deadline));
    }
    return std::unique_ptr<File>(std::make_unique<SetAsideFile>(std::move(file)));
  }
  Result<void> rename(const std::string&, const std::string&, Deadline) override { return no(); }
  Result<void> remove(const std::string&, Deadline) override { return no(); }
  Result<void> create_directory(const std::string&, Deadline) override { return no(); }
  Result<std::vector<std::string>> list(const std::string&, Deadline) override { return no(); }
  Result<void> sync_directory(const std::string&, Deadline) override { return no(); }
  Result<std::uint64_t> free_bytes() override { return no(); }

 private:
  static Error no() { return {ErrorCode::unsupported, "these files are only read"}; }

  Disk& disk_;
  const bool with_wal_;
};

// One call of read_rows().
class RowRescue {
 public:
  RowRescue(SqliteDatabase& database, std::uint64_t store, const DamagedDatabase::SaveRows& save)
      : database_(database), store_(store), save_(save) {}

  Result<std::vector<KeyRange>> run() {
    TRY(by_id_, database_.prepare(sql::kFindRowById));
    TRY(const auto last_before, walk_index(sql::kWalkIndex));
    if (last_before) {
      TRY(const auto first_after, walk_index(sql::kWalkIndexBackwards));
      const KeyRange unlisted{*last_before + '\0', first_after.value_or(Bytes())};
      TRY(const bool is_whole, walk_table(unlisted));
      if (!is_whole) add_gaps(unlisted);
    }
    TRY(save_(rows_));
    std::ranges::sort(missing_, {}, &KeyRange::from);
    return std::move(missing_);
  }

 private:
  static constexpr std::size_t kSingleKeysMax = 20'000;  // A list of them must fit into a message.

  // The rows that the table has given are not missing, so a peer can take them.
  void add_gaps(KeyRange range) {
    for (const Bytes& key : unlisted_keys_) {
      if (range.from < key) missing_.push_back({range.from, key});
      range.from = key + '\0';
    }
    if (range.contains(range.from)) missing_.push_back(std::move(range));
  }

  // Returns nothing at the end of the index, and the last good key at a damaged page.
  Result<std::optional<Bytes>> walk_index(const char* sql) {
    TRY(SqliteStatement keys, database_.prepare(sql));
    keys.bind(1, store_);
    Bytes key;
    for (bool was_missing = false;;) {
      const auto is_key = keys.step();
      TRY(unless_damaged(is_key));
      if (!is_key) return std::optional(key);
      if (!*is_key) return std::optional<Bytes>();
      key = keys.bytes(0);
      const StatementUse use(by_id_);
      const auto is_row = by_id_.bind(1, keys.integer(1)).step();
      TRY(unless_damaged(is_row));
      const bool is_missing = !is_row || !*is_row || by_id_.bytes(0) != key;
      if (!is_missing) {
        TRY(add(by_id_));
      } else if (was_missing && missing_.size() > kSingleKeysMax) {
        CHECK(!missing_.empty());
        KeyRange& range = missing_.back();
        range = {std::min(range.from, key), std::max(range.to, key + '\0')};
      } else {
        missing_.push_back({key, key + '\0'});
      }
      was_missing = is_missing;
    }
  }

  // Returns false if it had to pass over rows. It tries each id of a damaged page, and takes ever
  // longer steps only where many pages cannot be reached.
  Result<bool> walk_table(const KeyRange& range) {
    constexpr std::uint64_t kSingleSteps = 4096;
    TRY(SqliteStatement rows, database_.prepare(sql::kWalkRowsById));
    bool is_whole = true;
    std::uint64_t passed = 0;
    for (std::uint64_t id = 0; id < INT64_MAX / 2; is_whole = false) {
      auto is_row = rows.bind(1, id).step();
      for (; is_row && *is_row; is_row = rows.step()) {
        id = rows.integer(4);
        passed = 0;
        if (rows.integer(3) != store_ || !range.contains(rows.bytes(0))) continue;
        if (unlisted_keys_.size() < kSingleKeysMax) unlisted_keys_.emplace(rows.bytes(0));
        TRY(add(rows));
      }
      if (is_row) return is_whole;
      TRY(unless_damaged(is_row));
      const std::uint64_t step = passed < kSingleSteps ? 1 : passed / 16;
      id += step;
      passed += step;
    }
    return false;
  }

  Result<void> add(const SqliteStatement& row) {
    constexpr std::size_t kSavedAtOnce = 256 << 10;
    const bool is_reference = row.is_text(2);
    rows_.push_back({Bytes(row.bytes(0)), row.integer(1), Bytes(row.bytes(2)), is_reference});
    bytes_ += rows_.back().key.size() + rows_.back().value.size();
    if (bytes_ < kSavedAtOnce) return {};
    bytes_ = 0;
    return save_(std::exchange(rows_, {}));
  }

  SqliteDatabase& database_;
  const std::uint64_t store_;
  const DamagedDatabase::SaveRows& save_;
  SqliteStatement by_id_;
  std::vector<DamagedDatabase::StoredRow> rows_;
  std::size_t bytes_ = 0;
  std::vector<KeyRange> missing_;
  std::set<Bytes> unlisted_keys_;
};

}  // namespace

// A damaged -wal file would mix its first frames with the later pages of a checkpoint. Without it,
// the database is as its last checkpoint has left it.
Result<std::unique_ptr<DamagedDatabase>> DamagedDatabase::open(Env& env, const std::string& folder,
                                                               Pacer& pacer) {
  auto old = std::make_unique<DamagedDatabase>();
  if (const auto opened = old->open_files(env, folder, /*with_wal=*/true); !opened) {
    TRY(unless_damaged(opened));
    old = std::make_unique<DamagedDatabase>();
    TRY(old->open_files(env, folder, /*with_wal=*/false));
  }
  old->files_->set_pacer(pacer);
  return old;
}

Result<void> DamagedDatabase::open_files(Env& env, const std::string& folder, bool with_wal) {
  const Deadline never = Deadline::never();
  CHECK(files_ == nullptr);
  SetAsideFiles disk(env.disk, with_wal);
  TRY(files_, SqliteFiles::open(disk, folder + "/state.db", SqliteFiles::Purpose::use,
                                env.random.identifier(), never));
  TRY(const auto successor, env.disk.open(folder + "/state.db", OpenMode::existing, never));
  Bytes first_page(SqliteFiles::kPageSize, '\0');
  TRY(successor->pread(first_page, 0, never));
  files_->rescue_pages(PageRebuilder(*files_, std::move(first_page)));
  TRY(database_, SqliteDatabase::open(*files_, {}));
  // The files that tell old pages from new ones may be the damaged ones.
  const auto mark = MarkFile::open(disk, folder + "/DURABLE", never);
  TRY(unless_damaged(mark));
  if (mark && with_wal) {
    TRY((*mark)->check_wal(*files_));
    PageChecksums& checksums = files_->page_checksums();
    const auto loaded = checksums.load(disk, folder, (*mark)->mark().pages_root, never);
    TRY(unless_damaged(loaded));
    if (!loaded) checksums = {};
  }
  return load_groups();
}

Result<void> DamagedDatabase::load_groups() {
  CHECK(groups_.empty());
  const auto load = [this](const char* sql) -> Result<void> {
    TRY(SqliteStatement rows, database_->prepare(sql));
    return for_each_row(rows, [&] {
      if (rows.integer(2) > 0) groups_[GroupId(rows.integer(0))] = group_row_of(rows);
    });
  };
  auto loaded = load(sql::kLoadGroups);
  if (loaded || loaded.error().code != ErrorCode::corrupt) return loaded;
  TRY(SqliteStatement copy, database_->prepare(sql::kHasGroupsCopy));
  TRY(const bool has_copy, copy.step());
  return has_copy ? load(sql::kLoadGroupsCopy) : loaded;
}

std::vector<UnsavedRows::Token> DamagedDatabase::tokens(const GroupRow& group,
                                                        std::uint64_t tokens_limit) {
  CHECK(tokens_limit > 0);
  auto rows = database_->prepare(sql::kWalkTokens);
  if (!rows) return {};
  std::vector<UnsavedRows::Token> found;
  std::uint64_t next = group.tokens - std::min(group.tokens, tokens_limit);
  (void)for_each_row(rows->bind(1, group.store).bind(2, group.tokens % tokens_limit), [&] {
    if (rows->integer(0) != next) return;
    found.push_back({next++, Bytes(rows->bytes(1)), Bytes(rows->bytes(2))});
  });
  if (next != group.tokens) found.clear();
  return found;
}

Result<std::vector<KeyRange>> DamagedDatabase::read_rows(std::uint64_t store,
                                                         const SaveRows& save) {
  return read_rows(*database_, store, save);
}

Result<std::vector<KeyRange>> DamagedDatabase::read_rows(SqliteDatabase& database,
                                                         std::uint64_t store,
                                                         const SaveRows& save) {
  CHECK(store > 0);
  return RowRescue(database, store, save).run();
}

Result<Bytes> DamagedDatabase::find_value(StateBodies& bodies, GroupId group, BytesView key,
                                          std::uint64_t checksum) {
  if (!groups_.contains(group)) return value_is_lost();
  TRY(SqliteStatement row, database_->prepare(sql::kFindValue));
  const auto is_row = row.bind(1, groups_.at(group).store).bind(2, key).step();
  TRY(unless_damaged(is_row));
  if (is_row && *is_row) {
    auto value = bodies.value_of(row, 1);
    TRY(unless_damaged(value));
    if (value && hash64(*value) == checksum) return value;
  }
  return find_body(*database_, bodies, checksum);
}

Result<Bytes> DamagedDatabase::find_body(SqliteDatabase& database, StateBodies& bodies,
                                         std::uint64_t checksum) {
  const Bytes from = first_reference_into(0);
  const Bytes to = first_reference_into(UINT32_MAX);
  TRY(SqliteStatement all, database.prepare(sql::kWalkReferences));
  all.bind_text(1, from).bind_text(2, to);
  while (true) {
    const auto is_row = all.step();
    TRY(unless_damaged(is_row));
    if (!is_row || !*is_row) return value_is_lost();
    const auto body = decode_body_reference(all.bytes(0));
    if (!body || body->checksum != checksum) continue;
    auto value = bodies.read(*body);
    if (value || value.error().code != ErrorCode::corrupt) return value;
  }
}

Result<std::uint64_t> DamagedDatabase::disk_bytes() {
  TRY(std::uint64_t bytes, files_->database_size());
  const auto count = [&](const std::vector<StoredRow>& rows) -> Result<void> {
    for (const StoredRow& row : rows) {
      if (!row.is_reference) continue;
      if (const auto body = decode_body_reference(row.value)) bytes += body->size;
    }
    return {};
  };
  for (const auto& [id, group] : groups_) TRY(read_rows(group.store, count));
  return bytes;
}

}  // namespace keelson::kv
