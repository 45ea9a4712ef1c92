#include "scenarios/examples/guests/c_raft/storage.h"

#include <array>
#include <utility>

#include "core/base/check.h"

namespace keelson::c_raft {

namespace {

constexpr Deadline kNever = Deadline::never();
constexpr std::uint64_t kPlaceBytes = 512;  // Of the term: a sector each, so that one tears alone.

Bytes record_of(BytesView payload) {
  Bytes record;
  append_u64(record, payload.size());
  append_u64(record, hash64(payload));
  record += payload;
  return record;
}

// The payload at the beginning, or nothing if it is torn, or ends.
std::optional<BytesView> payload_of(BytesView bytes) {
  if (bytes.size() < 16) return std::nullopt;
  const std::uint64_t size = read_u64(bytes);
  if (bytes.size() - 16 < size) return std::nullopt;
  const BytesView payload = bytes.substr(16, size);
  if (hash64(payload) != read_u64(bytes.substr(8))) return std::nullopt;
  return payload;
}

Bytes to_bytes(const StoredEntry& entry, raft_index index) {
  Bytes payload;
  append_u64(payload, index);
  append_u64(payload, entry.term);
  append_u64(payload, entry.type);
  return record_of(payload + entry.content);
}

}  // namespace

// A disk that failed may have forgotten what it had taken: only the next start knows.
void Storage::must(const Result<void>& done) {
  if (!done) env_.process.fail_stop(done.error().message);
}

template <typename T>
T Storage::must(Result<T> done) {
  if (!done) env_.process.fail_stop(done.error().message);
  return *std::move(done);
}

void Storage::open() {
  term_file_ = must(env_.disk.open("term", OpenMode::create, kNever));
  log_file_ = must(env_.disk.open("log", OpenMode::create, kNever));
  must(env_.disk.sync_directory("", kNever));
  read_term();
  read_snapshot();
  read_log();
}

void Storage::read_term() {
  for (const std::uint64_t place : {0, 1}) {
    std::array<char, kPlaceBytes> bytes = {};
    (void)must(term_file_->pread(bytes, place * kPlaceBytes, kNever));
    const auto payload = payload_of({bytes.data(), bytes.size()});
    if (!payload || payload->size() != 24 || read_u64(*payload) <= term_version_) continue;
    term_version_ = read_u64(*payload);
    term_ = read_u64(payload->substr(8));
    vote_ = read_u64(payload->substr(16));
  }
}

void Storage::set_term(raft_term term, raft_id vote) {
  term_ = term;
  vote_ = vote;
  Bytes payload;
  append_u64(payload, ++term_version_);
  append_u64(payload, term);
  append_u64(payload, vote);
  must(term_file_->pwrite(record_of(payload), term_version_ % 2 * kPlaceBytes, kNever));
  must(term_file_->sync(kNever));
}

void Storage::read_snapshot() {
  const auto file = env_.disk.open("snapshot", OpenMode::existing, kNever);
  if (!file) return;
  Bytes bytes(must((*file)->size()), '\0');
  (void)must((*file)->pread(bytes, 0, kNever));
  const auto payload = payload_of(bytes);
  if (!payload) env_.process.fail_stop("the snapshot is damaged");
  Reader in(*payload);
  snapshot_.emplace();
  snapshot_->index = must(in.number());
  snapshot_->term = must(in.number());
  snapshot_->configuration_index = must(in.number());
  snapshot_->configuration = must(in.bytes());
  snapshot_->data = must(in.bytes());
}

void Storage::read_log() {
  Bytes bytes(must(log_file_->size()), '\0');
  (void)must(log_file_->pread(bytes, 0, kNever));
  BytesView rest = bytes;
  while (const auto payload = payload_of(rest)) {
    const raft_index index = read_u64(*payload);
    if (entries_.empty()) first_index_ = index;
    // A later record of an index replaces it, and all behind it.
    CHECK(index >= first_index_ && index <= first_index_ + entries_.size());
    entries_.resize(index - first_index_);
    const auto type = static_cast<unsigned short>(read_u64(payload->substr(16)));
    if (type != 0) {
      entries_.push_back({.term = read_u64(payload->substr(8)),
                          .type = type,
                          .content = Bytes(payload->substr(24))});
    }
    rest.remove_prefix(16 + payload->size());
  }
  log_size_ = bytes.size() - rest.size();
  if (!rest.empty()) must(log_file_->truncate(log_size_, kNever));
  if (!snapshot_) return;
  // The power may have gone between the snapshot and the log that belongs to it.
  const raft_index end = first_index_ + entries_.size();
  const bool has_last = snapshot_->index >= first_index_ && snapshot_->index < end;
  const bool fits = has_last ? entries_[snapshot_->index - first_index_].term == snapshot_->term
                             : !entries_.empty() && first_index_ == snapshot_->index + 1;
  if (fits) return;
  entries_.clear();
  first_index_ = snapshot_->index + 1;
}

void Storage::write_entries(const std::deque<StoredEntry>& entries) {
  Bytes bytes;
  raft_index index = first_index_ + entries_.size();
  for (const StoredEntry& entry : entries) bytes += to_bytes(entry, index++);
  must(log_file_->pwrite(bytes, log_size_, kNever));
  log_size_ += bytes.size();
  entries_.insert(entries_.end(), entries.begin(), entries.end());
}

void Storage::append(std::deque<StoredEntry> entries) {
  write_entries(entries);
  must(log_file_->sync(kNever));
}

void Storage::append_without_sync(std::deque<StoredEntry> entries) {
  write_entries(entries);
}

void Storage::truncate(raft_index index) {
  if (index >= first_index_ + entries_.size()) return;
  if (index <= first_index_) {
    entries_.clear();
    return write_log_anew();
  }
  entries_.resize(index - first_index_);
  const Bytes mark = to_bytes({}, index);
  must(log_file_->pwrite(mark, log_size_, kNever));
  log_size_ += mark.size();
  must(log_file_->sync(kNever));
}

void Storage::put(StoredSnapshot snapshot, unsigned trailing) {
  Bytes payload;
  append_u64(payload, snapshot.index);
  append_u64(payload, snapshot.term);
  append_u64(payload, snapshot.configuration_index);
  for (const Bytes& part : {snapshot.configuration, snapshot.data}) {
    append_u64(payload, part.size());
    payload += part;
  }
  const auto file = must(env_.disk.open("snapshot.new", OpenMode::create, kNever));
  must(file->truncate(0, kNever));
  must(file->pwrite(record_of(payload), 0, kNever));
  must(file->sync(kNever));
  must(env_.disk.rename("snapshot.new", "snapshot", kNever));
  must(env_.disk.sync_directory("", kNever));

  if (trailing == 0) {
    entries_.clear();
    first_index_ = snapshot.index + 1;
  } else {
    while (!entries_.empty() && first_index_ + trailing <= snapshot.index) {
      entries_.pop_front();
      ++first_index_;
    }
  }
  snapshot_ = std::move(snapshot);
  write_log_anew();
}

void Storage::write_log_anew() {
  auto file = must(env_.disk.open("log.new", OpenMode::create, kNever));
  must(file->truncate(0, kNever));
  Bytes bytes;
  raft_index index = first_index_;
  for (const StoredEntry& entry : entries_) bytes += to_bytes(entry, index++);
  must(file->pwrite(bytes, 0, kNever));
  must(file->sync(kNever));
  must(env_.disk.rename("log.new", "log", kNever));
  must(env_.disk.sync_directory("", kNever));
  log_file_ = std::move(file);
  log_size_ = bytes.size();
}

}  // namespace keelson::c_raft
