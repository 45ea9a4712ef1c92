// Tested by tests/core/storage/wal_test.cc, wal_damage_test.cc.
#include "core/storage/wal_recovery.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/bad_sectors.h"
#include "core/storage/wal_format.h"
#include "core/storage/wal_outline.h"
#include "core/storage/wal_replay.h"

namespace keelson::storage {

namespace {

using wal_format::BatchPlace;
using wal_format::kBatchHeaderBytes;
using wal_format::kSegmentHeaderBytes;

Error corrupt_at(std::uint32_t segment, std::uint64_t offset, std::string_view what) {
  return Error{ErrorCode::corrupt, fmt::format("write-ahead log: segment {} offset {}: {}", segment,
                                               offset, what)};
}

// Returns the numbers of the segments in the directory. Other names are ignored.
Result<std::set<std::uint32_t>> list_segments(Disk& disk, Deadline deadline) {
  TRY(const auto names, disk.list("wal", deadline));
  std::set<std::uint32_t> segments;
  for (const std::string& name : names) {
    if (const auto segment = wal_format::segment_of(name)) segments.insert(*segment);
  }
  return segments;
}

struct StoredSegment {
  std::unique_ptr<File> file;      // It is null if the segment is missing.
  std::unique_ptr<char[]> buffer;  // A string would fill all of a segment with zeros first.
  BytesView content;
  std::vector<std::uint64_t> bad_sectors;
  Bytes outline;
  Result<void> outline_error;

  BytesView from(std::uint64_t position) const {
    return content.substr(std::min<std::uint64_t>(position, content.size()));
  }
};

Result<StoredSegment> load_segment(Disk& disk, std::uint32_t segment, bool with_outline,
                                   Deadline deadline) {
  StoredSegment stored;
  if (with_outline) {
    auto outline = read_outline(disk, segment, deadline);
    if (outline) {
      stored.outline = *std::move(outline);
    } else {
      stored.outline_error = outline.error();
    }
  }
  auto opened = disk.open(wal_format::segment_path(segment), OpenMode::existing, deadline);
  if (!opened && opened.error().code == ErrorCode::not_found) return stored;
  TRY(stored.file, std::move(opened));
  TRY(const std::uint64_t size, stored.file->size());
  stored.buffer = std::make_unique_for_overwrite<char[]>(size);
  const std::span into(stored.buffer.get(), size);
  TRY(const std::size_t read,
      with_outline ? read_around_bad_sectors(*stored.file, into, 0, stored.bad_sectors, deadline)
                   : stored.file->pread(into, 0, deadline));
  stored.content = BytesView(into.data(), read);
  return stored;
}

// Whether a whole batch begins at any octet from `from` on. Looks closer only where the fields of a
// header could be: a batch is no longer than what is left, and has the number of one that fits in
// between. So its time is that of reading the octets once.
bool has_batch_from(BytesView content, BatchPlace place, std::uint64_t from,
                    std::uint64_t first_sequence) {
  const std::uint64_t last_sequence =
      first_sequence + (content.size() - from) / kBatchHeaderBytes + 1;
  for (place.position = from; place.position + kBatchHeaderBytes <= content.size();
       ++place.position) {
    const BytesView rest = content.substr(place.position);
    if (wal_format::may_be_batch(rest, first_sequence, last_sequence) &&
        wal_format::read_batch(rest, place)) {
      return true;
    }
  }
  return false;
}

bool is_zero(BytesView bytes) { return bytes.find_first_not_of('\0') == BytesView::npos; }

class LogReader {
 public:
  LogReader(Env& env, const WalOptions& options, Deadline deadline)
      : env_(env), options_(options), deadline_(deadline), replay_(options.large_entry_bytes) {}

  Result<std::optional<RecoveredLog>> read(std::uint32_t first, std::uint32_t last) {
    for (std::uint32_t segment = first; segment <= last; ++segment) {
      TRY(read_segment(segment, segment == first, segment == last));
    }
    const bool has_log = log_.segment != 0;
    if (has_log) TRY(check_begin(first));
    if (has_log) TRY(check_length());
    TRY(repair());
    if (!has_log) return std::optional<RecoveredLog>();
    TRY(make_durable());
    take_groups();
    return std::optional(std::move(log_));
  }

  // After read() has failed, returns the earlier segment with which the log begins, or 0.
  std::uint32_t missing_begin() const { return missing_begin_; }
  bool has_found_damage_in(std::uint32_t segment) const {
    return log_.damaged_segments.contains(segment);
  }
  const Result<void>& outline_error() const { return outline_error_; }

 private:
  Result<void> read_segment(std::uint32_t segment, bool is_first, bool is_last) {
    TRY(StoredSegment stored, load_segment(env_.disk, segment, options_.keeps_outlines, deadline_));
    if (!stored.outline_error) outline_error_ = stored.outline_error;
    Outline outline(stored.outline);
    TRY(auto header, wal_format::decode_segment_header(stored.content));
    // Nothing follows a header before it is durable: only what is no longer than a header can be
    // a segment that was being begun when the node died. The one before it is still there then.
    const bool may_be_unfinished = is_last && stored.content.size() <= kSegmentHeaderBytes &&
                                   !(is_first && segment > 1) && !outline.has_batches();
    if (!header && may_be_unfinished && stored.file != nullptr) {
      unfinished_ = segment;
      return unexplained_end_;
    }
    if (!header || !stored.bad_sectors.empty()) log_.damaged_segments.insert(segment);
    if (!header) {
      TRY(header, wal_format::decode_segment_header(outline.header()));
    }
    if (!header) {
      return corrupt_at(
          segment, 0,
          stored.file ? "the header of the segment fails its checksum" : "the segment is missing");
    }
    if (header->first_sequence != log_.next_sequence) TRY(unexplained_end_);
    TRY(check_header(*header, segment, is_first));
    if (!is_first) log_.closed_segments[log_.segment] = log_.filled_to;
    log_.segment = segment;
    log_.salt = header->salt;
    log_.next_sequence = header->first_sequence;
    last_written_ = wal_format::encode(*header);
    if (outline.header() != last_written_) outline = Outline({});  // It is of another log.
    TRY(read_batches(stored, outline));
    TRY(check_end(stored, is_last));
    log_.file = std::move(stored.file);
    return {};
  }

  // The next header tells whether a segment that is not the last has lost batches at its end.
  Result<void> check_end(const StoredSegment& stored, bool is_last) {
    const BytesView content = stored.content;
    log_.ends[log_.segment] = log_.position;
    log_.filled_to = std::max<std::uint64_t>(content.size(), log_.position);
    is_torn_ = !is_zero(stored.from(log_.position));
    unexplained_end_ = is_torn_ ? check_torn(content, is_last) : Result<void>();
    if (is_last || !options_.keeps_outlines) TRY(unexplained_end_);
    const auto hides_batch = [&](std::uint64_t sector) {
      return sector + kSmallestSectorBytes > log_.position && content.size() > log_.position &&
             (is_torn_ || sector < log_.position + kBatchHeaderBytes);
    };
    const bool is_end_lost = content.size() < kSegmentHeaderBytes ||
                             std::ranges::any_of(stored.bad_sectors, hides_batch);
    if (is_end_lost) note_lost_end("the end of the log is missing or unreadable");
    if (!is_last && is_end_lost) unexplained_end_ = std::exchange(lost_end_, {});
    if (!unexplained_end_) log_.damaged_segments.insert(log_.segment);
    return is_last ? unexplained_end_ : Result<void>();
  }

  void note_lost_end(std::string_view what) {
    lost_end_ = corrupt_at(log_.segment, log_.position, what);
    log_.damaged_segments.insert(log_.segment);
    is_torn_ = false;  // A cut would hide the loss from the next start.
  }

  Result<void> check_length() {
    if (lost_end_ && log_.next_sequence <= options_.batches_least) {
      note_lost_end(fmt::format("the end of the log is missing: it had {} batches, and has {}",
                                options_.batches_least, log_.next_sequence - 1));
    }
    if (lost_end_ || !options_.accepts_lost_end || !outline_error_) return lost_end_;
    return options_.on_lost_end ? options_.on_lost_end(lost_end_.error()) : Result<void>();
  }

  Result<void> check_header(const wal_format::SegmentHeader& header, std::uint32_t segment,
                            bool is_first) const {
    if (header.segment != segment) {
      return corrupt_at(segment, 0, fmt::format("the header is that of segment {}",
                                                header.segment));
    }
    if (!is_first && header.salt != log_.salt) {
      return corrupt_at(segment, 0, "the segment is of another log");
    }
    if ((!is_first || segment == 1) && header.first_sequence != log_.next_sequence) {
      return corrupt_at(segment, 0, fmt::format("begins with batch {}, expected {}",
                                                header.first_sequence, log_.next_sequence));
    }
    return {};
  }

  // All segments have been read: is the first one that is there where the log begins?
  Result<void> check_begin(std::uint32_t first) {
    const std::uint32_t oldest = replay_.has_read() ? replay_.oldest_segment() : 1;
    if (first > oldest) missing_begin_ = oldest;
    if (first > oldest) return corrupt_at(oldest, 0, "the segment is missing");
    if (auto complete = replay_.check_complete(); !complete) {
      return corrupt_at(first, 0, complete.error().message);
    }
    log_.oldest_segment = oldest;
    log_.needs_seal = replay_.has_read() && replay_.last_had_records();
    return {};
  }

  void take_groups() {
    log_.places = std::move(replay_.places());
    log_.with_large_entries = std::move(replay_.with_large_entries());
    for (auto& [id, group] : replay_.groups()) {
      std::set<raft::LogIndex>& damaged = group.damaged;
      damaged.erase(damaged.begin(), damaged.upper_bound(group.log.start().index));
      log_.groups[id] = {group.log.summary().hard_state, group.log.start(),
                         std::move(group.entries), std::move(damaged)};
      log_.group_logs[id] = std::move(group.log);
    }
  }

  // Replays batches up to the first that neither the segment nor its outline has; log_.position is
  // where that is.
  Result<void> read_batches(const StoredSegment& stored, const Outline& outline) {
    Bytes whole_outline;
    whole_outline.reserve(stored.outline.size());
    append_to_outline(whole_outline, 0, last_written_);
    last_position_ = 0;
    log_.position = kSegmentHeaderBytes;
    BytesView last = stored.content.starts_with(last_written_) ? last_written_ : BytesView();
    while (true) {
      const std::uint64_t at = log_.position;
      if (const auto batch = wal_format::read_batch(stored.from(at), place())) {
        if (batch->sequence != log_.next_sequence) {
          return corrupt_at(
              log_.segment, at,
              fmt::format("batch {} where {} is expected", batch->sequence, log_.next_sequence));
        }
        TRY(replay(batch->payload, {}));
        last = stored.content.substr(at, log_.position - at);
        if (outline.describes(at, last)) {
          whole_outline += outline.record_at(at);
        } else if (options_.keeps_outlines) {
          append_to_outline(whole_outline, at, last, options_.summarize);
        }
      } else if (!outline.record_at(at).empty()) {
        TRY(replay_restored(outline.restore(at, stored.content), stored.file.get()));
        last = {};
        whole_outline += outline.record_at(at);
      } else {
        break;
      }
    }
    last_written_ = Bytes(last);
    const std::size_t kept =
        whole_outline.starts_with(stored.outline) && outline.is_whole() ? stored.outline.size() : 0;
    log_.outlines[log_.segment] = {kept, whole_outline.substr(kept)};
    return {};
  }

  Result<void> replay_restored(const RestoredBatch& batch, File* file) {
    SOMETIMES(env_.marks, "wal: batch restored from its outline");
    log_.damaged_segments.insert(log_.segment);
    // Rows of the state may refer to the corrected byte.
    if (batch.corrected && file != nullptr) {
      const BytesView byte = BytesView(batch.frame).substr(*batch.corrected - log_.position, 1);
      TRY(file->pwrite(byte, *batch.corrected, deadline_));
      TRY(file->sync(deadline_));
    }
    return replay(BytesView(batch.frame).substr(kBatchHeaderBytes), batch.damaged);
  }

  Result<void> replay(BytesView payload, const std::map<std::uint64_t, Bytes>& damaged) {
    const EntryPlace at{log_.segment, log_.position + kBatchHeaderBytes};
    if (auto replayed = replay_.read_batch(payload, at, damaged); !replayed) {
      return corrupt_at(log_.segment, log_.position, replayed.error().message);
    }
    last_position_ = log_.position;
    log_.position = at.position + payload.size();
    ++log_.next_sequence;
    return {};
  }

  // There are octets at log_.position that are no batch: a torn tail, or corruption?
  Result<void> check_torn(BytesView content, bool is_last) const {
    if (!is_last) {
      return corrupt_at(log_.segment, log_.position, "a batch fails its checksum, and a later "
                                                     "segment exists");
    }
    if (has_batch_from(content, place(), log_.position + 1, log_.next_sequence)) {
      return corrupt_at(log_.segment, log_.position, "a batch fails its checksum, and a whole one "
                                                     "comes after it");
    }
    return {};
  }

  // Everything has been read and is as it may be.
  Result<void> repair() {
    if (is_torn_) TRY(cut_torn_tail());
    if (unfinished_) TRY(remove_unfinished(*unfinished_));
    return {};
  }

  Result<void> cut_torn_tail() {
    SOMETIMES(env_.marks, "wal: torn tail cut");
    env_.log.event("wal", fmt::format("torn tail cut: segment {} offset {}, {} bytes", log_.segment,
                                      log_.position, log_.filled_to - log_.position));
    log_.filled_to = log_.position;
    return log_.file->truncate(log_.position, deadline_);
  }

  // The segment holds nothing, and the one before it will be written again only if this one is
  // durably gone: what is before the last segment is never torn.
  Result<void> remove_unfinished(std::uint32_t segment) {
    SOMETIMES(env_.marks, "wal: unfinished segment removed");
    TRY(env_.disk.remove(wal_format::segment_path(segment), deadline_));
    return env_.disk.sync_directory("wal", deadline_);
  }

  // Only the last thing written, a batch or the header, may be in the page cache alone. A sync is
  // not enough: after one that failed, what it covered counts as clean and is not written again.
  Result<void> make_durable() {
    if (log_.file == nullptr) {
      const std::string path = wal_format::segment_path(log_.segment);
      TRY(log_.file, env_.disk.open(path, OpenMode::create, deadline_));
    }
    TRY(log_.file->pwrite(last_written_, last_position_, deadline_));
    TRY(log_.file->sync(deadline_));
    TRY(env_.disk.sync_directory("wal", deadline_));
    return env_.disk.sync_directory("", deadline_);
  }

  BatchPlace place() const { return {log_.salt, log_.segment, log_.position}; }

  Env& env_;
  const WalOptions& options_;
  const Deadline deadline_;
  RecoveredLog log_;
  Replay replay_;
  bool is_torn_ = false;  // The last segment, after log_.position.
  std::optional<std::uint32_t> unfinished_;
  std::uint32_t missing_begin_ = 0;
  Result<void> lost_end_;
  Result<void> outline_error_;  // An outline could not be read. That matters only beside damage.
  Result<void> unexplained_end_;  // Says what is wrong behind the batches that were read last.

  // The last batch of the segment that was read last, or its header when it has none.
  std::uint64_t last_position_ = 0;
  Bytes last_written_;
};

// A loss of power may undo the removal of the oldest segment, but not that of its outline. If the
// later segments do not need it, its damage is no reason to refuse. Otherwise this returns
// `refusal`.
Result<std::optional<RecoveredLog>> read_without_oldest(Env& env, const WalOptions& options,
                                                        std::uint32_t oldest, std::uint32_t newest,
                                                        const Error& refusal, Deadline deadline) {
  LogReader reader(env, options, deadline);
  auto log = reader.read(oldest + 1, newest);
  if (!log) TRY(reader.outline_error());
  if (!log && log.error().code != ErrorCode::corrupt) return log;
  if (!log || !*log) return refusal;
  // The state may refer to large values in it.
  TRY(env.disk.rename(wal_format::segment_path(oldest), wal_format::kept_segment_path(oldest),
                      deadline));
  TRY(env.disk.sync_directory("wal", deadline));
  env.log.event("wal", fmt::format("segment {} is damaged, and no longer needed", oldest));
  return log;
}

}  // namespace

Result<std::optional<RecoveredLog>> recover_log(Env& env, const WalOptions& options,
                                                Deadline deadline) {
  TRY(std::set<std::uint32_t> segments, list_segments(env.disk, deadline));
  // Only its outline shows that the newest segment is missing. In a directory that need not have a
  // log, outlines are left from an earlier one.
  if (options.keeps_outlines && options.must_exist) {
    const auto outlined = list_outlines(env.disk, deadline);
    const std::uint32_t newest = !outlined || outlined->empty() ? 0 : *outlined->rbegin();
    if (newest > (segments.empty() ? 0 : *segments.rbegin())) segments.insert(newest);
  }
  if (segments.empty()) return std::optional<RecoveredLog>();
  const std::uint32_t oldest = *segments.begin();
  const std::uint32_t newest = *segments.rbegin();
  LogReader reader(env, options, deadline);
  auto log = reader.read(oldest, newest);
  if (!log) TRY(reader.outline_error());
  if (log || log.error().code != ErrorCode::corrupt || !options.keeps_outlines) return log;
  if (reader.missing_begin() != 0) {
    return LogReader(env, options, deadline).read(reader.missing_begin(), newest);
  }
  if (oldest == newest || !reader.has_found_damage_in(oldest)) return log;
  return read_without_oldest(env, options, oldest, newest, log.error(), deadline);
}

}  // namespace keelson::storage
