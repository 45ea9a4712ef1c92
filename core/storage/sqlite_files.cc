// Tested by tests/core/storage/sqlite_vfs_test.cc.
#include "core/storage/sqlite_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/runtime/bad_sectors.h"
#include "core/runtime/knob.h"

namespace keelson {

namespace {

constexpr std::size_t kContent = SqliteFiles::kPageSize - SqliteFiles::kPageReserved;
constexpr std::size_t kChecked = kContent + 8;  // Content and salt.
constexpr std::uint64_t kWalHeader = 32;
constexpr std::uint64_t kFrameHeader = 24;
constexpr std::uint64_t kFrame = kFrameHeader + SqliteFiles::kPageSize;
// Longer runs of frames are written before their commit.
constexpr Knob<std::size_t> kGatheredMost{"storage.sqlite_files.gathered_most", 256 * 1024, 8192};
constexpr Knob<std::uint64_t> kPauseBytes{"storage.sqlite_files.pause_bytes", 256 * 1024, 8192};

std::uint64_t page_number(std::uint64_t offset) { return offset / SqliteFiles::kPageSize + 1; }

BytesView view(std::span<const char> bytes) { return {bytes.data(), bytes.size()}; }

std::uint64_t checksum_of(std::span<const char> page, std::uint64_t offset) {
  return hash64(view(page.first(kChecked)), page_number(offset));
}

std::uint64_t checksum_of_frame(BytesView page) {
  return std::max<std::uint64_t>(1, hash64(page));  // 0 stands for "not known".
}

std::uint32_t short_checksum(std::span<const char> page) {
  const auto low = static_cast<std::uint32_t>(read_u64(view(page).substr(kChecked)));
  return std::max<std::uint32_t>(1, low);  // 0 stands for "not written".
}

std::uint64_t salt_in_header(BytesView wal_header) {
  constexpr std::size_t kSaltAt = 16;
  std::uint64_t salt = 0;
  CHECK(wal_header.size() >= kWalHeader);
  std::memcpy(&salt, wal_header.data() + kSaltAt, sizeof salt);
  return salt;
}

// What SQLite looks for in the header before it opens the -wal file: the size of pages, the bytes
// reserved in each, and that there is a -wal file.
void put_constant_header(std::span<char> page) {
  constexpr char kMagic[] = "SQLite format 3";
  static_assert(sizeof kMagic == 16);
  std::fill(page.begin(), page.end(), '\0');
  std::memcpy(page.data(), kMagic, sizeof kMagic);
  page[16] = SqliteFiles::kPageSize >> 8;
  page[18] = page[19] = 2;
  page[20] = SqliteFiles::kPageReserved;
  page[21] = 64;
  page[22] = page[23] = 32;
}

}  // namespace

SqliteFiles::SqliteFiles(std::string path, BytesView unique)
    : path_(std::move(path)), own_salt_(hash64(unique)), chance_(hash64(unique, own_salt_)) {
  database_.path = path_;
  wal_.path = path_ + "-wal";
}

Result<std::unique_ptr<SqliteFiles>> SqliteFiles::open(Disk& disk, std::string path,
                                                       Purpose purpose, BytesView unique,
                                                       Deadline deadline) {
  std::unique_ptr<SqliteFiles> files(new SqliteFiles(std::move(path), unique));
  files->deadline_ = deadline;
  if (purpose == Purpose::make) {
    TRY(files->database_.file, disk.open(files->path_, OpenMode::create, deadline));
    TRY(files->database_.file->truncate(0, deadline));
    files->salt_ = files->own_salt_;
  } else {
    TRY(files->database_.file, disk.open(files->path_, OpenMode::existing, deadline));
    TRY(files->wal_.file, disk.open(files->wal_.path, OpenMode::existing, deadline));
    TRY(files->learn_salt());
    TRY(files->write_wal_again());
  }
  files->deadline_ = Deadline::never();
  return files;
}

Result<void> SqliteFiles::write_wal_again() {
  TRY(const std::uint64_t size, wal_.file->size());
  Bytes part(std::min<std::uint64_t>(size, 1 << 20), '\0');
  for (std::uint64_t offset = 0; offset < size; offset += part.size()) {
    TRY(const std::size_t count, read_stored(*wal_.file, part, offset, deadline_));
    TRY(wal_.file->pwrite(BytesView(part).substr(0, count), offset, deadline_));
  }
  return wal_.file->sync(deadline_);
}

// From the first page that is whole: a checkpoint may have left any of them torn.
Result<void> SqliteFiles::learn_salt() {
  TRY(const std::uint64_t size, database_.file->size());
  std::array<char, kPageSize> page;
  for (std::uint64_t offset = 0; offset + kPageSize <= size; offset += kPageSize) {
    TRY(const std::size_t count, read_stored(*database_.file, page, offset, deadline_));
    if (count == kPageSize && is_whole(page, offset)) {
      salt_ = read_u64(view(page).substr(kContent));
      return {};
    }
  }
  return Error{ErrorCode::corrupt, fmt::format("{}: no page of it is whole, from offset 0 to {}",
                                               path_, size)};
}

bool SqliteFiles::is_whole(std::span<const char> page, std::uint64_t offset) const {
  CHECK(page.size() == kPageSize);
  if (read_u64(view(page).substr(kChecked)) != checksum_of(page, offset)) return false;
  return !salt_ || read_u64(view(page).substr(kContent)) == *salt_;
}

Result<void> SqliteFiles::check_page(std::span<const char> page, std::uint64_t offset) {
  const auto damaged = [&](std::string_view how) {
    return Error{ErrorCode::corrupt, fmt::format("{}: page {} at offset {} {}", path_,
                                                 page_number(offset), offset, how)};
  };
  if (!is_whole(page, offset)) return damaged("fails its checksum");
  const std::uint32_t written = page_checksums_.get(offset / kPageSize);
  if (written == 0 || written == short_checksum(page)) return {};
  return damaged("is an older version: the disk has lost a write");
}

// --- the database file ---

Result<std::size_t> SqliteFiles::read_header(std::span<char> into, std::uint64_t offset) {
  if (failure_) return *failure_;
  CHECK(offset + into.size() <= kPageSize);
  std::array<char, kPageSize> page;
  TRY(const std::size_t count, read_stored(*database_.file, page, 0, deadline_));
  if (count == 0 && !has_wal()) return std::size_t{0};
  if (count < kPageSize || !is_whole(page, 0)) put_constant_header(page);
  std::copy_n(page.begin() + static_cast<std::ptrdiff_t>(offset), into.size(), into.begin());
  return into.size();
}

Result<void> SqliteFiles::read_page(std::span<char> into, std::uint64_t offset) {
  yield_if_due();  // A statement without rows, such as VACUUM, may read the whole file.
  if (failure_) return *failure_;
  CHECK(into.size() == kPageSize && offset % kPageSize == 0);
  // A checkpoint that did not come to the end has synced nothing, and yet is read from here.
  if (offset >= pages_at_ && offset < pages_at_ + pages_.size()) {
    std::copy_n(pages_.begin() + static_cast<std::ptrdiff_t>(offset - pages_at_), kPageSize,
                into.begin());
    return {};
  }
  TRY(const std::size_t count, read_stored(*database_.file, into, offset, deadline_));
  if (count < kPageSize) {
    return Error{ErrorCode::corrupt, fmt::format("{}: ends at offset {}, within or before page {}",
                                                 path_, offset + count, page_number(offset))};
  }
  auto checked = check_page(into, offset);
  if (checked || !rebuild_) return checked;
  return rescue_page(into, offset, checked.error());
}

Result<Bytes> SqliteFiles::page_if_whole(std::uint32_t number) {
  Bytes page(kPageSize, '\0');
  const auto read = read_page(page, (number - 1) * kPageSize);
  if (read) return page;
  if (read.error().code == ErrorCode::corrupt) return Bytes();
  return read.error();
}

std::uint32_t SqliteFiles::checksum_in(BytesView page) {
  return short_checksum(page);
}

Result<void> SqliteFiles::rescue_page(std::span<char> page, std::uint64_t offset,
                                      const Error& damage) {
  // The entry comes first, because rebuilding reads other pages, which may lead back to this one.
  const auto [known, is_new] = rescued_.try_emplace(offset);
  if (is_new) {
    if (!correct_one_bit(page, offset)) TRY(rebuild_(page, page_number(offset)));
    known->second = view(page);
  }
  if (known->second.empty()) return damage;
  std::ranges::copy(known->second, page.begin());
  return {};
}

// With 2^15 tries at a checksum of 64 bits, a false match has a chance of 2^-49.
bool SqliteFiles::correct_one_bit(std::span<char> page, std::uint64_t offset) {
  if (std::popcount(read_u64(view(page).substr(kContent)) ^ salt_.value_or(0)) > 1) return false;
  for (char& byte : page) {
    const char stored = byte;
    for (int bit = 0; bit < 8; ++bit) {
      byte = static_cast<char>(stored ^ (1 << bit));
      if (is_whole(page, offset)) return check_page(page, offset).has_value();
    }
    byte = stored;
    yield_if_due();
  }
  return false;
}

Result<void> SqliteFiles::read_part_of_page(std::span<char> into, std::uint64_t offset) {
  const std::size_t within = offset % kPageSize;
  CHECK(within + into.size() <= kPageSize);
  std::array<char, kPageSize> page;
  TRY(read_page(page, offset - within));
  std::copy_n(page.data() + within, into.size(), into.begin());
  return {};
}

// Only the checkpointing connection writes here.
Result<void> SqliteFiles::write_page(BytesView page, std::uint64_t offset) {
  if (failure_) return *failure_;
  CHECK(page.size() == kPageSize && offset % kPageSize == 0);
  CHECK(salt_.has_value());
  // A new database must have the reserved bytes that we asked for, or checksums overwrite data.
  CHECK(has_wal() || offset != 0 || page[20] == char{kPageReserved});
  std::copy_n(page.begin(), kContent, page_to_write_.begin());
  Bytes number;
  append_u64(number, *salt_);
  std::copy(number.begin(), number.end(), page_to_write_.begin() + kContent);
  number.clear();
  append_u64(number, checksum_of(page_to_write_, offset));
  std::copy(number.begin(), number.end(), page_to_write_.begin() + kChecked);
  page_checksums_.set(offset / kPageSize, short_checksum(page_to_write_));
  if (pages_together_bytes_ <= kPageSize) return put(database_, view(page_to_write_), offset);
  if (!pages_.empty() && offset != pages_at_ + pages_.size()) TRY(write_pages());
  if (pages_.empty()) pages_at_ = offset;
  pages_.append(view(page_to_write_));
  return pages_.size() < pages_together_bytes_ ? Result<void>() : write_pages();
}

// What cannot be written is kept: SQLite may have been told that the file has it.
Result<void> SqliteFiles::write_pages() {
  if (pages_.empty()) return {};
  TRY(put(database_, pages_, pages_at_));
  pages_.clear();
  return {};
}

Result<void> SqliteFiles::truncate_database(std::uint64_t size) {
  if (failure_) return *failure_;
  TRY(write_pages());
  TRY(const std::uint64_t now, database_.file->size());
  if (now == size) return {};
  ++database_.writes;
  return database_.file->truncate(size, deadline_);
}

Result<void> SqliteFiles::lengthen_database(std::uint64_t size) {
  if (failure_) return *failure_;
  TRY(write_pages());
  TRY(std::uint64_t now, database_.file->size());
  const Bytes zeros(std::min<std::uint64_t>(size - std::min(now, size), kPauseBytes()), '\0');
  while (now < size) {
    const std::uint64_t part = std::min<std::uint64_t>(size - now, zeros.size());
    TRY(put(database_, BytesView(zeros).substr(0, part), now));
    now += part;
  }
  return {};
}

Result<void> SqliteFiles::sync_database() {
  if (failure_) return *failure_;
  TRY(write_pages());
  return sync(database_);
}

Result<std::uint64_t> SqliteFiles::database_size() {
  if (failure_) return *failure_;
  TRY(const std::uint64_t size, database_.file->size());
  return pages_.empty() ? size : std::max<std::uint64_t>(size, pages_at_ + pages_.size());
}

// --- the -wal file ---

Result<std::size_t> SqliteFiles::read_wal(std::span<char> into, std::uint64_t offset) {
  if (failure_) return *failure_;
  if (!gathered_.empty() && offset < gathered_at_ + gathered_.size() &&
      offset + into.size() > gathered_at_) {
    TRY(write_gathered());
  }
  TRY(const std::size_t count, read_stored(*wal_.file, into, offset, deadline_));
  if (offset < kWalHeader || count < into.size()) return count;
  // A page of a frame, or a whole frame, as SQLite reads them when it recovers.
  const std::uint64_t within = (offset - kWalHeader) % kFrame;
  const bool is_page = within == kFrameHeader && into.size() == kPageSize;
  const bool is_frame = within == 0 && into.size() == kFrame;
  if (!is_page && !is_frame) return count;
  const std::uint64_t frame = (offset - kWalHeader) / kFrame + 1;
  const std::uint64_t found = checksum_of_frame(view(into.last(kPageSize)));
  std::uint64_t& known = frame_checksum(frame);
  if (known == 0) known = found;
  if (known != found) {
    return Error{ErrorCode::corrupt, fmt::format("{}: frame {} at offset {} fails its checksum",
                                                 wal_.path, frame, offset - within)};
  }
  return count;
}

Result<void> SqliteFiles::write_wal(BytesView bytes, std::uint64_t offset) {
  if (failure_) return *failure_;
  if (offset >= kWalHeader) {
    const std::uint64_t within = (offset - kWalHeader) % kFrame;
    const bool continues = !gathered_.empty() && offset == gathered_at_ + gathered_.size();
    if (within == 0 && bytes.size() == kFrameHeader && (continues || gathered_.empty())) {
      // SQLite writes numbers big-endian.
      frame_commits_ = read_number<std::uint32_t>(bytes.substr(4)) != 0;
      return gather(bytes, offset);
    }
    if (within == kFrameHeader && bytes.size() == kPageSize) {
      frame_checksum((offset - kWalHeader) / kFrame + 1) = checksum_of_frame(bytes);
      if (continues) {
        TRY(gather(bytes, offset));
        if (frame_commits_ || gathered_.size() >= kGatheredMost()) return write_gathered();
        return {};
      }
    }
  }
  // Its header, or something out of the order of appending.
  TRY(write_gathered());
  if (offset == 0 && before_wal_begins_) TRY(before_wal_begins_(salt_in_header(bytes)));
  return put(wal_, bytes, offset);
}

Result<void> SqliteFiles::gather(BytesView bytes, std::uint64_t offset) {
  if (gathered_.empty()) gathered_at_ = offset;
  gathered_.append(bytes);
  return {};
}

Result<void> SqliteFiles::write_gathered() {
  if (gathered_.empty()) return {};
  // Nothing of a transaction that fails here is needed again.
  Bytes frames = std::exchange(gathered_, {});
  TRY(const std::uint64_t size, wal_.file->size());
  if (auto written = put(wal_, frames, gathered_at_); !written) {
    // What the file has got of the last room would be of no use to it, and is needed elsewhere.
    if (written.error().code == ErrorCode::no_space) TRY(wal_.file->truncate(size, deadline_));
    return written;
  }
  if (gathered_.empty() && frames.capacity() <= 2 * kGatheredMost()) {
    frames.clear();
    gathered_ = std::move(frames);  // Its capacity.
  }
  return {};
}

void SqliteFiles::forget_gathered() { gathered_.clear(); }

Result<void> SqliteFiles::truncate_wal(std::uint64_t size) {
  if (failure_) return *failure_;
  TRY(write_gathered());
  ++wal_.writes;
  return wal_.file->truncate(size, deadline_);
}

Result<void> SqliteFiles::sync_wal() { return sync(wal_); }

Result<std::uint64_t> SqliteFiles::wal_size() {
  if (failure_) return *failure_;
  return wal_.file->size();
}

std::uint64_t& SqliteFiles::frame_checksum(std::uint64_t frame) {
  CHECK(frame > 0);
  if (frame_checksums_.size() < frame) frame_checksums_.resize(frame);
  return frame_checksums_[frame - 1];
}

// --- both ---

Result<void> SqliteFiles::put(OneFile& file, BytesView bytes, std::uint64_t offset) {
  struct Writing {
    SqliteFiles& files;
    bool has_ended = false;
    ~Writing() {
      if (!has_ended) files.abandon();  // The fiber was killed.
    }
  } writing{*this};
  ++file.writes;  // Before: a sync that begins while it is under way does not cover it.
  auto written = file.file->pwrite(bytes, offset, deadline_);
  ++file.writes;
  writing.has_ended = true;
  written_since_pause_ += bytes.size();
  if (written_since_pause_ >= kPauseBytes()) {
    written_since_pause_ = 0;
    if (pause_) pause_();
  }
  return written;
}

Result<void> SqliteFiles::sync(OneFile& file) {
  if (failure_) return *failure_;
  const std::uint64_t covered = file.writes;
  if (file.synced >= covered) return {};
  if (const auto synced = file.file->sync(deadline_); !synced) {
    // What was written may be gone although it is still seen.
    failure_ = Error{ErrorCode::io_error,
                     fmt::format("{}: sync: {}", file.path, synced.error().message)};
    return *failure_;
  }
  file.synced = std::max(file.synced, covered);
  return {};
}

void SqliteFiles::abandon() {
  if (!failure_) failure_ = Error{ErrorCode::io_error, path_ + ": no longer in use"};
}

void SqliteFiles::draw(std::span<char> into) {
  for (char& octet : into) octet = static_cast<char>(hash64({}, chance_ + ++drawn_));
}

std::uint64_t SqliteFiles::spare_seed() { return hash64("spare", chance_ + ++spare_seeds_); }

}  // namespace keelson
