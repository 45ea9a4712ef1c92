// Tested by tests/core/storage/wal_test.cc; compaction by wal_compaction_test.cc, recovery from
// damage by wal_damage_test.cc, crashes at every operation by crash_points_test.cc.
#include "core/storage/wal.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "core/storage/wal_format.h"
#include "core/storage/wal_outline.h"
#include "core/storage/wal_recovery.h"
#include "core/storage/wal_turn.h"

namespace keelson::storage {

namespace {

using wal_format::kBatchHeaderBytes;
using wal_format::kSegmentHeaderBytes;

// A buffer that one large batch has stretched is not kept.
constexpr std::size_t kBufferBytesKept = 4 << 20;

void empty_frame(Bytes& frame) {
  if (frame.capacity() > kBufferBytesKept) Bytes().swap(frame);
  frame.assign(kBatchHeaderBytes, '\0');
}

// A sync that found no space has lost writes like any that failed: unlike a write, it cannot be
// tried again.
Result<void> sync_or_io_error(File& file, Deadline deadline) {
  Result<void> synced = file.sync(deadline);
  if (!synced && synced.error().code == ErrorCode::no_space) {
    return Error{ErrorCode::io_error, synced.error().message};
  }
  return synced;
}

Error failed() { return {ErrorCode::io_error, "write-ahead log: an earlier write failed"}; }
Error still_waiting() { return {ErrorCode::timed_out, "write-ahead log: waiting for a sync"}; }

}  // namespace

Wal::Wal(Env& env, const WalOptions& options)
    : env_(env),
      options_(options),
      turn_ended_(env.scheduler),
      upkeep_due_(env.scheduler),
      upkeep_(env.scheduler) {
  CHECK(options.segment_bytes > kSegmentHeaderBytes);
  empty_frame(gathered_);
  empty_frame(writing_);
}

Wal::~Wal() = default;

Result<std::unique_ptr<Wal>> Wal::open(Env& env, const WalOptions& options, Deadline deadline) {
  std::unique_ptr<Wal> wal(new Wal(env, options));
  TRY(wal->begin_or_continue(deadline));
  wal->last_synced_at_ = env.clock.now();
  if (options.preallocate_bytes > 0 || options.seal_after > Duration::zero()) {
    wal->upkeep_.spawn("wal upkeep", [log = wal.get()] { log->keep_up(); });
  }
  return wal;
}

Result<void> Wal::begin_or_continue(Deadline deadline) {
  TRY(env_.disk.create_directory("wal", deadline));
  TRY(std::optional<RecoveredLog> log, recover_log(env_, options_, deadline));
  if (!log) {
    if (options_.must_exist) {
      return Error{ErrorCode::corrupt,
                   "write-ahead log: segment 1 offset 0: the log of this data directory is lost"};
    }
    salt_ = hash64(env_.random.identifier());
    TRY(env_.disk.sync_directory("", deadline));
    if (options_.keeps_outlines) {
      outlines_ = std::make_unique<OutlineFiles>(env_, options_.summarize);
    }
    return begin_segment(1, deadline);
  }
  recovered_ = std::move(log->groups);
  batched_ = std::move(log->group_logs);
  added_ = batched_;
  places_ = std::move(log->places);
  with_large_entries_ = std::move(log->with_large_entries);
  closed_segments_ = std::move(log->closed_segments);
  oldest_written_ = oldest_stated_ = log->oldest_segment;
  file_ = std::move(log->file);
  salt_ = log->salt;
  segment_ = log->segment;
  position_ = log->position;
  filled_to_ = log->filled_to;
  next_sequence_ = log->next_sequence;
  ends_ = std::move(log->ends);
  for (const std::uint32_t segment : log->damaged_segments) note_damage(segment);
  needs_seal_ = log->needs_seal && !begins_segment_;
  if (options_.keeps_outlines) {
    outlines_ = std::make_unique<OutlineFiles>(env_, options_.summarize, std::move(log->outlines));
  }
  return {};
}

RecoveredGroup Wal::take_recovered(GroupId group) {
  const auto found = recovered_.find(group);
  if (found == recovered_.end()) return {};
  RecoveredGroup state = std::move(found->second);
  recovered_.erase(found);
  return state;
}

void Wal::append_views(GroupId group, const std::optional<raft::HardState>& hard_state,
                       const raft::EntryViews& entries) {
  if (!hard_state && entries.empty()) return;
  if (hard_state) {
    add({.kind = Change::Kind::hard_state, .group = group, .hard_state = *hard_state});
    wal_format::append_hard_state(gathered_, group, *hard_state);
  }
  for (std::size_t i = 0; i < entries.size();) {
    GroupLog::Run run{segment_, entries[i].term, entries[i].index, entries[i].index};
    for (++i; i < entries.size() && entries[i].term == run.term; ++i) {
      CHECK(entries[i].index == run.last.next());
      run.last = entries[i].index;
    }
    CHECK(i == entries.size() || entries[i].index == run.last.next());
    add({.kind = Change::Kind::entries, .group = group, .run = run});
  }
  if (!entries.empty()) {
    note_places(group, entries);
    wal_format::append_entry_views(gathered_, group, entries);
  }
  CHECK(gathered_.size() - kBatchHeaderBytes <= wal_format::kPayloadBytesMax);
  ++additions_;
}

void Wal::note_places(GroupId group, const raft::EntryViews& entries) {
  places_.forget_from(group, entries.front().index);
  std::uint64_t position = gathered_.size() + wal_format::kEntriesHeadBytes;
  for (const raft::EntryView& entry : entries) {
    position += wal_format::kEntryHeadBytes;
    if (entry.data.size() >= options_.large_entry_bytes) {
      places_.gather(group, entry.index, position);
    }
    position += entry.data.size();
  }
}

void Wal::compact(GroupId group, raft::LogStart start) {
  places_.forget_to(group, start.index);
  add({.kind = Change::Kind::compact, .group = group, .start = start});
  wal_format::append_cut(gathered_, group, start);
  ++additions_;
}

void Wal::restart(GroupId group, raft::LogStart start) {
  places_.forget_from(group, raft::LogIndex());
  add({.kind = Change::Kind::restart, .group = group, .start = start});
  wal_format::append_restart(gathered_, group, start);
  ++additions_;
}

void Wal::add(const Change& change) {
  CHECK(apply(change, added_).has_value());  // What recovery would refuse is not written.
  gathered_changes_.push_back(change);
}

Result<void> Wal::apply(const Change& change, GroupLogs& logs) {
  GroupLog& log = logs[change.group];
  switch (change.kind) {
    case Change::Kind::hard_state: return log.set_hard_state(change.hard_state);
    case Change::Kind::entries: return log.put(change.run);
    case Change::Kind::compact: return log.compact(change.start);
    case Change::Kind::restart: return log.restart(change.start);
  }
  CHECK(false);
}

bool Wal::has_gathered() const { return gathered_.size() > kBatchHeaderBytes; }

Result<void> Wal::write_and_sync(Deadline deadline) {
  const std::uint64_t wanted = additions_;
  while (durable_ < wanted) {
    if (failed_) return failed();
    if (!turn_taken_ && waiting_ == 0) {
      TRY(write_batch(Purpose::records, deadline));
    } else if (!turn_ended_.wait(deadline) && durable_ < wanted) {
      return still_waiting();
    }
  }
  return {};
}

Result<void> Wal::wait_for_turn(Deadline deadline) {
  const Waiting waiting(*this);
  while (turn_taken_) {
    if (!turn_ended_.wait(deadline) && turn_taken_) return still_waiting();
  }
  if (failed_) return failed();
  return {};
}

Result<void> Wal::write_batch(Purpose purpose, Deadline deadline) {
  Turn turn(*this);
  Result<void> written = write_batch_in_turn(purpose, deadline);
  if (written || written.error().code == ErrorCode::no_space) turn.set_outcome_known();
  return written;
}

Result<void> Wal::write_batch_in_turn(Purpose purpose, Deadline deadline) {
  // A batch that had no space is written over itself first: what is before the last segment is
  // never torn, and a new one begins with what all batches before it say, this one included.
  if (!waits_for_space_ && (position_ >= options_.segment_bytes || begins_segment_)) {
    TRY(begin_segment(segment_ + 1, deadline));
  }

  const std::uint64_t additions_here = additions_;
  const bool says_something = has_gathered() || purpose == Purpose::removal;
  CHECK(says_something || purpose == Purpose::seal);
  take_gathered(purpose);
  wal_format::seal_batch(writing_, {salt_, segment_, position_}, next_sequence_);

  if (auto written = file_->append_durably(writing_, position_, deadline); !written) {
    if (written.error().code == ErrorCode::no_space) give_back_gathered();
    waits_for_space_ = true;
    return written;
  }

  if (places_.end_writing({segment_, position_})) with_large_entries_.insert(segment_);
  last_batch_bytes_ = writing_.size();
  if (outlines_ != nullptr) outlines_->add(segment_, position_, writing_);
  position_ += last_batch_bytes_;
  ends_[segment_] = position_;
  filled_to_ = std::max(filled_to_, position_);
  ++next_sequence_;
  durable_ = additions_here;
  oldest_written_ = oldest_stated_;
  gathered_has_state_ = false;
  waits_for_space_ = false;
  empty_frame(writing_);
  needs_seal_ = says_something;
  last_synced_at_ = env_.clock.now();
  notify_upkeep();
  return {};
}

// Makes writing_ of what was gathered, and enters it in the books.
void Wal::take_gathered(Purpose purpose) {
  std::swap(gathered_, writing_);
  CHECK(!has_gathered());
  const std::size_t size = writing_.size();
  if (position_ == kSegmentHeaderBytes && !gathered_has_state_) {
    writing_.insert(kBatchHeaderBytes, encode_state());
    gathered_has_state_ = true;
  }
  places_.begin_writing(writing_.size() - size);
  for (Change& change : gathered_changes_) {
    change.run.segment = segment_;
    CHECK(apply(change, batched_).has_value());
  }
  gathered_changes_.clear();
  if (purpose == Purpose::removal && oldest_needed_segment() > oldest_stated_) {
    oldest_stated_ = oldest_needed_segment();
    wal_format::append_oldest_segment(writing_, oldest_stated_);
  }
}

// There was no space, nothing was promised: the batch grows by what came since and is written over
// itself.
void Wal::give_back_gathered() {
  places_.give_back(writing_.size() - kBatchHeaderBytes);
  writing_.append(gathered_, kBatchHeaderBytes);
  std::swap(gathered_, writing_);
  empty_frame(writing_);
}

// What the first batch of a segment begins with: all that the batches before it say, but for the
// entries.
Bytes Wal::encode_state() const {
  Bytes state;
  wal_format::append_oldest_segment(state, oldest_stated_);
  for (const auto& [group, log] : batched_) {
    wal_format::append_group_state(state, group, log.summary());
  }
  return state;
}

Result<void> Wal::begin_segment(std::uint32_t segment, Deadline deadline) {
  CHECK(segment == segment_ + 1);
  TRY(auto file,
      env_.disk.open(wal_format::segment_path(segment), OpenMode::create, deadline));
  const Bytes header = wal_format::encode(
      wal_format::SegmentHeader{.segment = segment, .salt = salt_,
                                .first_sequence = next_sequence_});
  TRY(file->pwrite(header, 0, deadline));
  TRY(sync_or_io_error(*file, deadline));
  TRY(sync_names(deadline));
  if (file_ != nullptr) closed_segments_[segment_] = filled_to_;
  file_ = std::move(file);
  segment_ = segment;
  position_ = kSegmentHeaderBytes;
  filled_to_ = kSegmentHeaderBytes;
  preallocate_at_ = 0;
  begins_segment_ = false;
  ends_[segment] = position_;
  if (outlines_ != nullptr) outlines_->add(segment, 0, header);
  return {};
}

Result<void> Wal::sync_names(Deadline deadline) {
  Result<void> synced = env_.disk.sync_directory("wal", deadline);
  if (!synced && synced.error().code == ErrorCode::no_space) {
    return Error{ErrorCode::io_error, synced.error().message};
  }
  return synced;
}

}  // namespace keelson::storage
