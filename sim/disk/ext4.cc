// Tested by tests/sim/kernel/ext4_test.cc and tests/sim/kernel/ext4/test_real_outcomes.py.
#include "sim/disk/ext4.h"

#include "core/base/check.h"

namespace keelson::sim {

namespace {

constexpr Duration kTick = std::chrono::seconds(1);
constexpr Duration kCommitInterval = std::chrono::seconds(5);  // The mount option `commit`.
constexpr Duration kDirtyExpiry = std::chrono::seconds(30);    // vm.dirty_expire_centisecs

// A file with more pending changes is written back, as under memory pressure. FileImage would do
// that at twice as many, but without regard to the journal.
constexpr std::uint64_t kPendingChangesLimit = std::uint64_t{32} * 1024;

}  // namespace

Ext4::Ext4(FileSystemType type, EventQueue& events, std::function<void()> collect_mapped_writes)
    : decides_data_(type != FileSystemType::posix),
      decides_names_(type == FileSystemType::ext4),
      events_(events),
      collect_mapped_writes_(std::move(collect_mapped_writes)) {}

const std::shared_ptr<Ext4File>& Ext4::state_of(const File& file) {
  CHECK(file->attributes.has_value());
  const std::uint64_t inode = file->attributes->number;
  std::shared_ptr<Ext4File>& state = files_[inode];
  if (!state || state->image() != file) state = std::make_shared<Ext4File>(file, inode);
  return state;
}

std::shared_ptr<Ext4File> Ext4::find(const File& file) const {
  if (!file->attributes) return nullptr;
  const auto found = files_.find(file->attributes->number);
  return found != files_.end() && found->second->image() == file ? found->second : nullptr;
}

// --- the journal ---

Ext4::Record& Ext4::append(Record record) {
  record.at = events_.now();
  keep_ticking();
  return journal_.emplace_back(std::move(record));
}

Ext4::Record& Ext4::append(Record::Kind kind, const std::shared_ptr<Ext4File>& file) {
  Record& record = append({.kind = kind, .file = file, .change = file->image()->change_count()});
  file->commit_for_fsync = end();
  if (kind != Record::Kind::inode) file->commit_for_fdatasync = end();
  return record;
}

// Changes of one inode that follow each other share a record.
Ext4::Record& Ext4::inode_record(const std::shared_ptr<Ext4File>& file) {
  const bool can_share = !journal_.empty() && closed_ < end() && journal_.back().file == file &&
                         journal_.back().kind == Record::Kind::inode;
  return can_share ? journal_.back() : append(Record::Kind::inode, file);
}

void Ext4::commit(std::uint64_t until) {
  CHECK(until <= end());
  for (; committed_ < until; ++committed_) {
    const Record record = std::move(journal_.front());
    journal_.pop_front();
    if (decides_names_) {
      for (const auto& [directory, changes] : record.directories) directory->make_durable(changes);
    } else {
      for (const auto& coverage : coverage_of(record)) comparison_.note_committed(coverage);
    }
    if (!decides_data_) continue;
    switch (record.kind) {
      case Record::Kind::names:
        break;
      case Record::Kind::inode:
        record.file->commit_size(record.size_ahead_of_data);
        break;
      case Record::Kind::resize:
        record.file->commit_resize();
        break;
      case Record::Kind::write_back:
        record.file->commit_write_back(record.first_change, record.change, record.range);
        break;
    }
  }
}

std::vector<Ext4Comparison::Coverage> Ext4::coverage_of(const Record& record) {
  std::vector<Ext4Comparison::Coverage> coverage;
  coverage.reserve(record.directories.size());
  for (const auto& [directory, changes] : record.directories) {
    if (directory->attributes) coverage.push_back({directory->attributes->number, changes, 0});
  }
  if (record.kind == Record::Kind::resize) {
    coverage.push_back({record.file->inode, 0, record.change + 1});
  } else if (record.kind == Record::Kind::write_back && !record.first_change) {
    coverage.push_back({record.file->inode, record.change, 0});
  }
  return coverage;
}

// --- changes ---

void Ext4::after_names(const std::vector<std::shared_ptr<DirectoryImage>>& directories) {
  Record& record = append({.kind = Record::Kind::names});
  for (const auto& directory : directories) {
    record.directories.emplace_back(directory, directory->change_count());
  }
}

void Ext4::after_creation(const File& file) {
  const auto& state = state_of(file);
  inode_record(state);
  state->commit_for_fdatasync = end();
}

void Ext4::after_inode_change(const File& file) {
  inode_record(state_of(file));
}

void Ext4::before_write(const File& file, const std::string& path, ByteRange range) {
  const auto& state = state_of(file);
  if (!path.empty()) state->path = path;
  if (decides_data_ && file->change_count() - file->first_pending() >= kPendingChangesLimit) {
    write_back(state);
    commit(end());
  }
  Record& record = inode_record(state);
  if (const auto size = state->size_ahead_of_data(range)) {
    record.size_ahead_of_data = *size;
    state->commit_for_fdatasync = end();
  }
  state->before_write(range);
  // A write through memory may be as old as the last collection.
  if (is_collecting_) state->write_back_at = events_.now();
  if (!state->write_back_at) state->write_back_at = events_.now() + kDirtyExpiry;
}

void Ext4::before_resize(const File& file, const std::string& path, std::uint64_t size) {
  const auto& state = state_of(file);
  state->path = path;
  if (decides_data_) state->before_resize(size);
  append(Record::Kind::resize, state);
  if (!state->write_back_at) state->write_back_at = events_.now() + kDirtyExpiry;
}

void Ext4::expect_mapped_writes() {
  if (!decides_data_) return;
  if (!next_collection_) next_collection_ = events_.now() + kDirtyExpiry;
  keep_ticking();
}

// --- write-back ---

void Ext4::write_back(const File& file, ByteRange range) {
  const auto state = find(file);
  if (!state || !state->write_back_at || (range != kAllBytes && !decides_data_)) return;
  if (const auto first_change = file->set_apart(range)) {
    Record& record = append(Record::Kind::write_back, state);
    record.first_change = first_change;
    record.range = range;
  } else {
    write_back(state);
  }
}

void Ext4::allocate_delayed_blocks(const File& file) {
  if (const auto state = find(file); state && state->has_delayed_blocks(kAllBytes)) {
    write_back(state);
  }
}

void Ext4::write_back(const std::shared_ptr<Ext4File>& file) {
  const bool allocates = file->has_delayed_blocks(kAllBytes);
  const std::uint64_t before = file->commit_for_fdatasync;
  file->written_back(append(Record::Kind::write_back, file).change);
  if (!allocates) file->commit_for_fdatasync = before;
}

void Ext4::keep_ticking() {
  if (!std::exchange(is_ticking_, true)) events_.schedule(events_.now() + kTick, *this);
}

void Ext4::on_event(std::uint64_t) {
  is_ticking_ = false;
  if (!journal_.empty() && journal_.front().at + kCommitInterval <= events_.now()) commit(end());
  if (next_collection_ && *next_collection_ <= events_.now()) collect_mapped_writes();
  bool has_work = false;
  for (auto each = files_.begin(); each != files_.end();) {
    const bool is_busy = age(each->second);
    has_work |= is_busy;
    each = is_busy || each->second->has_unsaved_pages() ? std::next(each) : files_.erase(each);
  }
  if (has_work || !journal_.empty() || next_collection_) keep_ticking();
}

void Ext4::collect_mapped_writes() {
  next_collection_.reset();
  is_collecting_ = true;
  collect_mapped_writes_();
  is_collecting_ = false;
}

bool Ext4::age(const std::shared_ptr<Ext4File>& file) {
  if (!file->image()) return false;
  if (file->write_back_at && *file->write_back_at <= events_.now()) write_back(file);
  return file->write_back_at || file->commit_for_fsync > committed_;
}

// --- syncs ---

std::uint64_t Ext4::begin_commit() {
  return closed_ = end();
}

// ext4_sync_file() waits for the transaction that last changed the inode. If that is the running
// one, all other changes so far are committed with it.
std::uint64_t Ext4::begin_sync(const File& file, SyncScope scope) {
  const auto state = find(file);
  if (!state) return 0;
  const std::uint64_t needed =
      scope.is_data_only ? state->commit_for_fdatasync : state->commit_for_fsync;
  return needed > committed_ || state->has_delayed_blocks(scope.range) ? begin_commit() : 0;
}

void Ext4::after_sync(const File& file, std::uint64_t until, ByteRange range) {
  const auto state = find(file);
  if (!state) return;
  state->synced(until, range);
  if (range == kAllBytes && state->write_back_at) {
    state->write_back_at = events_.now() + kDirtyExpiry;  // The rest is younger than the sync.
  }
}

void Ext4::after_failed_sync(const File& file, std::uint64_t until) {
  if (!decides_data_) {
    file->drop(until);
  } else if (const auto state = find(file)) {
    state->sync_failed(until);
  }
}

// --- the end of a disk's memory ---

std::size_t Ext4::draw_lost_records(const LossShares& shares, ChoiceStream& choices) const {
  if (journal_.empty() || !choices.chance(shares.lose_entry_per_million)) return 0;
  if (choices.chance(shares.lose_entry_per_million)) return journal_.size();
  return 1 + choices.choose(journal_.size());
}

std::optional<std::string> Ext4::lose_power(const LossesOf& losses_of, ChoiceStream& choices,
                                            Losses& losses,
                                            const std::function<void()>& lose_rest) {
  // A copy, since the commit that is drawn next is no promise to the program.
  Ext4Comparison comparison = comparison_;
  if (!decides_names_) {
    for (const Record& record : journal_) comparison.note_uncommitted(coverage_of(record));
    losses.watcher = &comparison;
  }
  if (decides_data_) lose_journal_and_data(losses_of, choices, losses);
  lose_rest();
  losses.watcher = nullptr;
  forget_all();
  return comparison.finding();
}

void Ext4::lose_journal_and_data(const LossesOf& losses_of, ChoiceStream& choices, Losses& losses) {
  const std::size_t lost = draw_lost_records(losses_of(""), choices);
  // Only a commit that this machine is known to have made leaves zeros at the end of a file.
  // Otherwise every append that is cut short by the power loss could.
  for (Record& record : journal_) record.size_ahead_of_data = 0;
  commit(end() - lost);
  std::map<const Ext4File*, std::uint64_t> first_lost;  // Only looked up.
  for (const Record& record : journal_) {
    if (record.file) first_lost.emplace(record.file.get(), record.change);
    if (record.kind != Record::Kind::names || !decides_names_) continue;
    ++losses.lost_entries;
    for (const auto& [directory, changes] : record.directories) directory->lose_pending();
  }
  for (const auto& [number, file] : files_) {
    const auto found = first_lost.find(file.get());
    const std::uint64_t journaled_until = found == first_lost.end() ? UINT64_MAX : found->second;
    file->lose_power(journaled_until, losses_of(file->path), choices, losses);
  }
}

void Ext4::forget_all() {
  committed_ = end();
  journal_.clear();
  files_.clear();
  comparison_ = {};
  next_collection_.reset();
}

}  // namespace keelson::sim
