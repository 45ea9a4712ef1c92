// Tested by tests/core/state/state_mark_test.cc and state_crash_points_test.cc.
#include "core/state/state_mark.h"

#include <fmt/format.h>

#include <optional>
#include <span>
#include <utility>

#include "core/base/check.h"
#include "core/base/packed.h"
#include "core/runtime/bad_sectors.h"

namespace keelson::kv {

auto members_of(Any<DurabilityMark::Group> auto& group) {
  return members(group.label.index, group.label.term, group.digest);
}

namespace {

constexpr std::uint64_t kMagic = 0x0a31'5255'444c'454b;  // "KELDUR1\n" on disk.
constexpr std::uint64_t kSlotBytes = 64 << 10;
constexpr std::size_t kAllocated = 4096;
constexpr std::size_t kNotesMax = 3;
static_assert(5 * 8 + 4 * 8 * (MarkFile::kGroupsMost + kNotesMax) + 8 <= kSlotBytes);

enum class Note : std::uint64_t { pages_root = 0x81, previous_salt = 0x82, previous_frames = 0x83 };
constexpr int kNoteBits = PageChecksums::kRootBits;
constexpr std::uint64_t kNoteMask = (std::uint64_t{1} << kNoteBits) - 1;

GroupId id_of(Note kind, std::uint64_t value) {
  return GroupId(static_cast<std::uint64_t>(kind) << kNoteBits | (value & kNoteMask));
}

std::map<GroupId, MarkedGroup> groups_and_notes(const DurabilityMark& mark) {
  std::map<GroupId, MarkedGroup> entries = mark.groups;
  CHECK(entries.empty() || entries.rbegin()->first < id_of(Note::pages_root, 0));
  if (!mark.pages_root) return entries;
  CHECK(*mark.pages_root <= kNoteMask);
  entries[id_of(Note::pages_root, *mark.pages_root)];
  entries[id_of(Note::previous_salt, mark.previous_wal.salt)];
  entries[id_of(Note::previous_frames, mark.previous_wal.frames)];
  return entries;
}

// Moves the notes out of the mark's groups. Notes of later releases are dropped.
void take_notes(DurabilityMark& mark) {
  const auto first = mark.groups.lower_bound(id_of(Note::pages_root, 0));
  for (auto note = first; note != mark.groups.end(); ++note) {
    const std::uint64_t value = note->first.value & kNoteMask;
    if (note->first == id_of(Note::pages_root, value)) mark.pages_root = value;
    if (note->first == id_of(Note::previous_salt, value)) mark.previous_wal.salt = value;
    if (note->first == id_of(Note::previous_frames, value)) mark.previous_wal.frames = value;
  }
  mark.groups.erase(first, mark.groups.end());
}

// Each salt is marked before the -wal file gets it. Frames under any other salt, or a part of the
// previous file, would be laid over pages to which they do not belong.
bool is_marked_wal(const DurabilityMark& mark, const WalExtent& found) {
  if (!mark.pages_root || found.salt == mark.wal.salt) return true;
  if (mark.wal.frames > 0) return false;
  const bool is_previous = ((found.salt ^ mark.previous_wal.salt) & kNoteMask) == 0;
  return found.frames == 0 || (is_previous && found.frames >= mark.previous_wal.frames);
}

Bytes slot_of(std::uint64_t sequence, const DurabilityMark& mark) {
  Bytes bytes = packed(kMagic, sequence, mark.wal.salt, mark.wal.frames, groups_and_notes(mark));
  append_u64(bytes, hash64(bytes));
  return bytes;
}

struct Slot {
  std::uint64_t sequence = 0;
  DurabilityMark mark;
};

// Nothing if it is not whole.
std::optional<Slot> decode(BytesView bytes) {
  std::uint64_t magic = 0, checksum = 0;
  Slot slot;
  BytesView rest = bytes;
  const bool is_whole = take_packed(rest, magic, slot.sequence, slot.mark.wal.salt,
                                    slot.mark.wal.frames, slot.mark.groups);
  const BytesView checked = bytes.substr(0, bytes.size() - rest.size());
  if (!is_whole || magic != kMagic || !take_packed(rest, checksum)) return std::nullopt;
  take_notes(slot.mark);
  return checksum == hash64(checked) ? std::optional(std::move(slot)) : std::nullopt;
}

}  // namespace

Result<void> MarkFile::make(Disk& disk, const std::string& path, Deadline deadline) {
  TRY(const auto file, disk.open(path, OpenMode::create, deadline));
  TRY(file->truncate(0, deadline));
  for (const std::uint64_t sequence : {0, 1}) {
    Bytes slot = slot_of(sequence, {});
    slot.resize(kAllocated);
    TRY(file->pwrite(slot, sequence * kSlotBytes, deadline));
  }
  return file->sync(deadline);
}

Result<std::unique_ptr<MarkFile>> MarkFile::open(Disk& disk, const std::string& path,
                                                 Deadline deadline) {
  auto opened = disk.open(path, OpenMode::existing, deadline);
  if (!opened && opened.error().code == ErrorCode::not_found) {
    return Error{ErrorCode::corrupt, fmt::format("{}: it is missing, from offset 0", path)};
  }
  if (!opened) return std::move(opened).error();
  std::unique_ptr<MarkFile> marks(new MarkFile(*std::move(opened), path));
  bool is_any_whole = false;
  for (const std::uint64_t slot : {0, 1}) {
    TRY(const bool is_whole, marks->read_slot(slot, deadline));
    is_any_whole = is_any_whole || is_whole;
  }
  if (!is_any_whole) {
    return Error{ErrorCode::corrupt,
                 fmt::format("{}: both slots, at offsets 0 and {}, fail their checksums", path,
                             kSlotBytes)};
  }
  TRY(marks->put(marks->sequence_, marks->mark_, deadline));
  return marks;
}

Result<bool> MarkFile::read_slot(std::uint64_t slot, Deadline deadline) {
  const auto bytes = std::make_unique_for_overwrite<char[]>(kSlotBytes);
  TRY(const std::size_t count,
      read_stored(*file_, std::span(bytes.get(), kSlotBytes), slot * kSlotBytes, deadline));
  auto found = decode(BytesView(bytes.get(), count));
  if (!found || found->sequence % 2 != slot) return false;
  if (found->sequence >= sequence_) {
    sequence_ = found->sequence;
    mark_ = std::move(found->mark);
  }
  return true;
}

Result<void> MarkFile::check_wal(SqliteFiles& files) const {
  if (!is_marked_wal(mark_, wal_extent(files))) {
    return Error{ErrorCode::corrupt,
                 fmt::format("{}: {}-wal, from offset 0, is not the one that was marked: the disk "
                             "has lost or damaged a write", path_, files.path())};
  }
  if (mark_.wal.frames == 0) return {};
  TRY(const bool has_header, has_wal_header(files));
  if (!has_header) {
    return Error{ErrorCode::corrupt,
                 fmt::format("{}: {} frames were durable in {}-wal, whose header at offset 0 fails "
                             "its checksum", path_, mark_.wal.frames, files.path())};
  }
  // Under another salt it was begun anew, for all of it had been copied.
  const WalExtent found = wal_extent(files);
  if (found.salt == mark_.wal.salt && found.frames < mark_.wal.frames) {
    return Error{ErrorCode::corrupt,
                 fmt::format("{}: {} frames were durable in {}-wal, and {} are whole", path_,
                             mark_.wal.frames, files.path(), found.frames)};
  }
  return {};
}

Result<void> MarkFile::check_groups(const std::map<GroupId, DurabilityMark::Group>& found,
                                    const std::string& database) const {
  for (const auto& [id, durable] : mark_.groups) {
    const auto at = found.find(id);
    const DurabilityMark::Group has = at == found.end() ? DurabilityMark::Group{} : at->second;
    if (has.label.index > durable.label.index || has == durable) continue;
    return Error{ErrorCode::corrupt,
                 fmt::format("{}: {} was durable at index {} term {} with digest {:016x}, and {} "
                             "has it at index {} term {} with digest {:016x}", path_, to_string(id),
                             durable.label.index.value, durable.label.term.value, durable.digest,
                             database, has.label.index.value, has.label.term.value, has.digest)};
  }
  return {};
}

Result<void> MarkFile::write(const DurabilityMark& mark) {
  TRY(put(sequence_ + 1, mark, Deadline::never()));
  ++sequence_;
  mark_ = mark;
  return {};
}

Result<void> MarkFile::put(std::uint64_t sequence, const DurabilityMark& mark,
                           Deadline deadline) {
  CHECK(mark.groups.size() <= kGroupsMost);
  if (has_failed_) return Error{ErrorCode::io_error, path_ + ": no longer in use"};
  TRY(file_->pwrite(slot_of(sequence, mark), sequence % 2 * kSlotBytes, deadline));
  if (const auto synced = file_->sync(deadline); !synced) {
    has_failed_ = true;
    return Error{ErrorCode::io_error, fmt::format("{}: sync: {}", path_, synced.error().message)};
  }
  return {};
}

}  // namespace keelson::kv
