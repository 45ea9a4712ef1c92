// Tested by tests/core/storage/wal_outline_test.cc.
#include "core/storage/wal_outline.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/base/number.h"
#include "core/runtime/bad_sectors.h"
#include "core/storage/byte_reader.h"
#include "core/storage/wal_format.h"

namespace keelson::storage {

namespace {

constexpr std::size_t kOutlineHeadBytes = 8 + 4 + 8;
constexpr std::size_t kSummedWordBytes = 4;

struct FletcherSums {
  std::uint64_t plain = 0;
  std::uint64_t weighted = 0;  // The last word counts once, the one before it twice, and so on.
};

// The last word is filled up with zeros, and may have nothing else.
FletcherSums sums_of(BytesView bytes) {
  static_assert(std::endian::native == std::endian::little);
  FletcherSums sums;
  const auto add = [&](std::size_t at, std::size_t size) {
    std::uint32_t word = 0;
    std::memcpy(&word, bytes.data() + at, size);
    sums.plain += word;
    sums.weighted += sums.plain;
  };
  std::size_t at = 0;
  for (; at + kSummedWordBytes <= bytes.size(); at += kSummedWordBytes) add(at, kSummedWordBytes);
  add(at, bytes.size() - at);
  return sums;
}

// Returns the number of the bit that would explain the difference in the sums.
std::optional<std::uint64_t> find_wrong_bit(BytesView bytes, const FletcherSums& expected) {
  const FletcherSums found = sums_of(bytes);
  const auto [low, high] = std::ranges::minmax(found, expected, {}, &FletcherSums::plain);
  const std::uint64_t value = high.plain - low.plain;
  if (!std::has_single_bit(value)) return std::nullopt;
  const std::uint64_t weight = (high.weighted - low.weighted) / value;
  const std::uint64_t word = bytes.size() / kSummedWordBytes + 1 - weight;
  const std::uint64_t bit = word * 32 + static_cast<std::uint64_t>(std::countr_zero(value));
  return bit / 8 < bytes.size() ? std::optional(bit) : std::nullopt;
}

std::size_t bytes_of_fields(wal_format::RecordKind kind) {
  using Kind = wal_format::RecordKind;
  if (kind == Kind::entries || kind == Kind::oldest_segment) return 4;
  return kind == Kind::group_state ? 48 : 16;
}

// Copies a batch or a skeleton, but leaves the data of each command to on_command(size).
template <typename OnCommand>
void copy_structure(ByteReader& from, Bytes& to, const OnCommand& on_command) {
  const auto copy = [&](std::size_t size) {
    const BytesView bytes = from.take(size);
    CHECK(!from.failed());  // It has passed its checksum.
    to += bytes;
    return bytes;
  };
  copy(wal_format::kBatchHeaderBytes);
  while (!from.at_end()) {
    const auto kind = static_cast<wal_format::RecordKind>(copy(8 + 1).back());
    const BytesView fields = copy(bytes_of_fields(kind));
    if (kind != wal_format::RecordKind::entries) continue;
    for (std::uint32_t left = read_u32(fields); left > 0; --left) {
      ByteReader head(copy(wal_format::kEntryHeadBytes).substr(8 + 8));
      if (static_cast<raft::EntryKind>(head.u8()) == raft::EntryKind::command) {
        on_command(head.u32());
      } else {
        copy(head.u32());
      }
    }
  }
}

// A loss of power takes the records of about this time.
constexpr Duration kOutlineSyncDelay = std::chrono::milliseconds(100);
constexpr Duration kOutlineRetryPause = std::chrono::seconds(1);

std::string outline_path(std::uint32_t segment) {
  return fmt::format("{}/{:08}.outline", kCopiesFolder, segment);
}

}  // namespace

void append_to_outline(Bytes& outline, std::uint64_t position, BytesView bytes,
                       Summarize summarize) {
  const std::size_t begin = outline.size();
  outline.resize(begin + kOutlineHeadBytes);
  if (position == 0) {
    outline += bytes;
  } else {
    const FletcherSums sums = sums_of(bytes);
    outline += FixedInts(sums.plain, sums.weighted).view();
    ByteReader batch(bytes);
    copy_structure(batch, outline, [&](std::uint32_t size) {
      const BytesView command = batch.take(size);
      outline += FixedInts(hash64(command), std::uint32_t{0}).view();
      const std::size_t at = outline.size();
      if (summarize != nullptr) summarize(outline, command);
      FixedInts(static_cast<std::uint32_t>(outline.size() - at)).view().copy(&outline[at - 4], 4);
    });
  }
  const BytesView body = BytesView(outline).substr(begin + kOutlineHeadBytes);
  const FixedInts head(hash64(body, position), static_cast<std::uint32_t>(body.size()), position);
  head.view().copy(&outline[begin], kOutlineHeadBytes);
}

Outline::Outline(BytesView stored) {
  for (ByteReader reader(stored); !reader.at_end() && !reader.failed();) {
    const BytesView rest = stored.substr(stored.size() - reader.left());
    const std::uint64_t checksum = reader.u64();
    const std::uint32_t length = reader.u32();
    const std::uint64_t position = reader.u64();
    if (hash64(reader.take(length), position) == checksum && !reader.failed()) {
      records_[position] = rest.substr(0, kOutlineHeadBytes + length);
    } else {
      is_whole_ = false;
    }
  }
}

BytesView Outline::record_at(std::uint64_t position) const {
  const auto found = records_.find(position);
  return found == records_.end() ? BytesView() : found->second;
}

BytesView Outline::header() const {
  return records_.contains(0) ? record_at(0).substr(kOutlineHeadBytes) : BytesView();
}

// The skeleton begins with the batch's header, whose checksum covers the whole batch.
bool Outline::describes(std::uint64_t position, BytesView batch) const {
  constexpr std::size_t kSkeletonAt = kOutlineHeadBytes + sizeof(FletcherSums);
  const BytesView record = record_at(position);
  return record.size() > kSkeletonAt &&
         record.substr(kSkeletonAt).starts_with(batch.substr(0, wal_format::kBatchHeaderBytes));
}

RestoredBatch Outline::restore(std::uint64_t position, BytesView segment) const {
  struct Data {
    std::size_t at, size;
    std::uint64_t checksum;
    BytesView summary;
  };
  ByteReader record(records_.at(position).substr(kOutlineHeadBytes));
  const FletcherSums sums{record.u64(), record.u64()};
  RestoredBatch batch;
  Bytes& frame = batch.frame;
  const auto is_right = [&frame](const Data& data) {
    return hash64(BytesView(frame).substr(data.at, data.size)) == data.checksum;
  };
  std::vector<Data> wrong;
  copy_structure(record, frame, [&](std::uint32_t size) {
    const Data data{frame.size(), size, record.u64(), record.take(record.u32())};
    frame +=
        hash64(data.summary) == data.checksum
            ? data.summary
            : segment.substr(std::min<std::uint64_t>(position + data.at, segment.size()), size);
    frame.resize(data.at + size);
    if (!is_right(data)) wrong.push_back(data);
  });
  if (const auto bit = wrong.size() == 1 ? find_wrong_bit(frame, sums) : std::nullopt) {
    const char stored = frame[*bit / 8];
    frame[*bit / 8] = static_cast<char>(stored ^ (1 << (*bit % 8)));
    if (is_right(wrong.front())) {
      batch.corrected = position + *bit / 8;
      return batch;
    }
    frame[*bit / 8] = stored;
  }
  for (const Data& data : wrong) batch.damaged[position + data.at] = data.summary;
  return batch;
}

Result<std::set<std::uint32_t>> list_outlines(Disk& disk, Deadline deadline) {
  std::set<std::uint32_t> segments;
  const auto names = disk.list(kCopiesFolder, deadline);
  if (!names && names.error().code == ErrorCode::not_found) return segments;
  if (!names) return names.error();
  for (const std::string& name : *names) {
    const auto segment = static_cast<std::uint32_t>(parse_number(name.substr(0, 8)).value_or(0));
    if (outline_path(segment).ends_with("/" + name)) segments.insert(segment);
  }
  return segments;
}

Result<Bytes> read_outline(Disk& disk, std::uint32_t segment, Deadline deadline) {
  auto opened = disk.open(outline_path(segment), OpenMode::existing, deadline);
  if (!opened && opened.error().code == ErrorCode::not_found) return Bytes();
  TRY(const auto file, std::move(opened));
  TRY(const std::uint64_t size, file->size());
  Bytes bytes(size, '\0');
  std::vector<std::uint64_t> bad;
  TRY(read_around_bad_sectors(*file, bytes, 0, bad, deadline));
  return bytes;
}

OutlineFiles::OutlineFiles(Env& env, Summarize summarize,
                           std::map<std::uint32_t, OutlineProgress> found)
    : env_(env), summarize_(summarize), changed_(env.scheduler), fiber_(env.scheduler) {
  for (auto& [segment, progress] : found) outputs_[segment].progress = std::move(progress);
  fiber_.spawn("wal outlines", [this] { run(); });
}

void OutlineFiles::add(std::uint32_t segment, std::uint64_t position, BytesView bytes) {
  append_to_outline(outputs_[segment].progress.pending, position, bytes, summarize_);
  has_work_ = true;
  changed_.notify_one();
}

void OutlineFiles::remove_before(std::uint32_t segment) {
  oldest_ = segment;
  has_work_ = has_others_ = true;
  changed_.notify_one();
}

Result<void> OutlineFiles::check(std::uint32_t segment) {
  if (!outputs_.contains(segment)) return {};
  const std::uint64_t written = outputs_.at(segment).progress.written;
  TRY(const Bytes stored, read_outline(env_.disk, segment, Deadline::never()));
  if (stored.size() >= written && Outline(BytesView(stored).substr(0, written)).is_whole())
    return {};
  return Error{ErrorCode::corrupt, outline_path(segment) + " is damaged"};
}

void OutlineFiles::run() {
  while (true) {
    if (!has_work_) (void)changed_.wait(sync_at_);
    has_work_ = false;
    bool has_failed = std::exchange(has_others_, false) && !remove_others();
    for (auto& [segment, output] : outputs_) has_failed = has_failed || !write(segment, output);
    if (env_.clock.now() >= sync_at_.at) sync();
    if (!has_failed) continue;
    // On a full disk, a removal must not wait.
    const Deadline retry = Deadline::in(env_.clock, kOutlineRetryPause);
    while (!has_others_ && changed_.wait(retry)) {
    }
    has_work_ = has_others_ = true;
  }
}

Result<void> OutlineFiles::remove_others() {
  const Deadline never = Deadline::never();
  outputs_.erase(outputs_.begin(), outputs_.lower_bound(oldest_));
  TRY(env_.disk.create_directory(kCopiesFolder, never));
  TRY(const std::set<std::uint32_t> segments, list_outlines(env_.disk, never));
  bool has_removed = false;
  for (const std::uint32_t segment : segments) {
    if (outputs_.contains(segment)) continue;
    TRY(env_.disk.remove(outline_path(segment), never));
    has_removed = true;
  }
  return has_removed ? env_.disk.sync_directory(kCopiesFolder, never) : Result<void>();
}

Result<void> OutlineFiles::write(std::uint32_t segment, Output& output) {
  const Deadline never = Deadline::never();
  auto& [written, pending] = output.progress;
  if (pending.empty() && (output.is_synced || output.file != nullptr)) return {};
  if (output.file == nullptr) {
    TRY(auto file, env_.disk.open(outline_path(segment), OpenMode::create, never));
    TRY(const std::uint64_t size, file->size());
    if (size > written + pending.size()) TRY(file->truncate(written + pending.size(), never));
    output.file = std::move(file);
    has_new_name_ = true;
  }
  const Bytes bytes = pending;  // More may be added during the write.
  TRY(output.file->pwrite(bytes, written, never));
  written += bytes.size();
  pending.erase(0, bytes.size());
  output.is_synced = false;
  sync_at_ = std::min(sync_at_, Deadline::in(env_.clock, kOutlineSyncDelay));
  return {};
}

// The scrub or the next start finds what a failed sync has dropped.
void OutlineFiles::sync() {
  const Deadline never = sync_at_ = Deadline::never();
  for (auto& [segment, output] : outputs_) {
    if (output.file == nullptr) continue;
    if (!std::exchange(output.is_synced, true)) (void)output.file->sync(never);
    if (segment == outputs_.rbegin()->first) continue;
    output.file.reset();
    output.progress.pending.shrink_to_fit();
  }
  if (!std::exchange(has_new_name_, false)) return;
  (void)env_.disk.sync_directory(kCopiesFolder, never);
  (void)env_.disk.sync_directory("", never);
}

}  // namespace keelson::storage
