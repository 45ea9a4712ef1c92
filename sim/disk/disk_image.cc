// Tested by tests/sim/disk_test.cc and disk_image_test.cc.
#include "sim/disk/disk_image.h"

#include <algorithm>
#include <array>
#include <utility>

#include "core/base/check.h"
#include "sim/disk/range_set.h"

namespace keelson::sim {

namespace {

// A kernel does not keep written data in memory for ever: beyond this much, what has waited longest
// goes to the disk by itself. It bounds the memory of files that are never synced.
constexpr std::size_t kUnsyncedChangesLimit = 64 * 1024;

// A torn write is torn into at most so many parts, each of whole sectors.
constexpr std::uint64_t kTornPartsLimit = 32;

std::uint64_t sector_of(std::uint64_t offset) { return offset / kSectorBytes; }

// From the first to the last place where they differ, to the sector. The file has the whole range.
ByteRange difference(const FileBytes& file, std::uint64_t offset, BytesView after) {
  ByteRange range{0, after.size()};
  std::array<char, kSectorBytes> before;
  const auto differs = [&](std::uint64_t begin, std::uint64_t end) {
    file.read_into(std::span(before).first(end - begin), offset + begin);
    return BytesView(before.data(), end - begin) != after.substr(begin, end - begin);
  };
  while (range.begin < range.end) {
    const std::uint64_t end = std::min(range.begin + kSectorBytes, range.end);
    if (differs(range.begin, end)) break;
    range.begin = end;
  }
  while (range.begin < range.end) {
    const std::uint64_t begin = range.end - std::min(kSectorBytes, range.end - range.begin);
    if (differs(begin, range.end)) break;
    range.end = begin;
  }
  return range;
}

void lose_file(FileImage& file, const std::string& path, const LossShares& shares,
               ChoiceStream& choices, Losses& losses) {
  if (losses.watcher != nullptr && file.has_unsynced()) {
    const Survivors survivors = file.draw_survivors(shares, choices, losses);
    losses.watcher->on_file(file, path, survivors);
    file.lose_power(survivors, losses);
  }
  file.lose_power(shares, choices, losses);
}

}  // namespace

ByteRange page_numbers(ByteRange range) {
  if (range.begin >= range.end) return {};
  return {range.begin / kDiskPageBytes, (range.end - 1) / kDiskPageBytes + 1};
}

ByteRange whole_pages(ByteRange range) {
  const ByteRange pages = page_numbers(range);
  const bool is_endless = pages.end > UINT64_MAX / kDiskPageBytes;
  return {pages.begin * kDiskPageBytes, is_endless ? UINT64_MAX : pages.end * kDiskPageBytes};
}

FileImage::FileImage(std::shared_ptr<std::uint64_t> used_bytes)
    : used_bytes_(std::move(used_bytes)) {}

FileImage::~FileImage() {
  *used_bytes_ -= counted_bytes_;
}

void FileImage::count_space() {
  std::uint64_t bytes = content_.size() - holes_.size() * kDiskPageBytes;
  // A file with an origin has its bytes elsewhere.
  if (attributes) bytes = attributes->origin.empty() ? attributes->allocated.total() : 0;
  *used_bytes_ += bytes - std::exchange(counted_bytes_, bytes);
}

Bytes FileImage::durable() const {
  std::vector<LostParts> lost;
  lost.reserve(changes_.size());
  for (const Change& change : changes_) lost.push_back(change.is_synced ? 0 : kAllParts);
  return after_power_loss(lost).all();
}

void FileImage::write(BytesView bytes, std::uint64_t offset) {
  if (bytes.empty()) return;
  if (!holes_.empty()) holes_.clear();
  Change change{.offset = offset, .written = bytes.size(), .size_before = content_.size()};
  const std::uint64_t end = offset + bytes.size();
  change.size_after = std::max<std::uint64_t>(content_.size(), end);
  if (offset < content_.size()) {
    const ByteRange changed =
        difference(content_, offset, bytes.substr(0, content_.size() - offset));
    change.saved_at = offset + changed.begin;
    change.saved = content_.read(change.saved_at, changed.size());
  }
  // After a restart, a program may write a whole log again as it is.
  const bool is_same = change.saved.empty() && end <= content_.size();
  note(std::move(change));
  if (!is_same) content_.write(bytes, offset);
  CHECK(content_.size() == changes_.back().size_after);
  count_space();
}

void FileImage::truncate(std::uint64_t size) {
  holes_.clear();
  Change change{.offset = std::min<std::uint64_t>(size, content_.size()),
                .size_before = content_.size(),
                .size_after = size};
  if (size < content_.size()) change.before_cut = std::make_shared<FileBytes>(content_);
  note(std::move(change));
  content_.resize(size);
  count_space();
}

void FileImage::discard(std::uint64_t offset, std::uint64_t length) {
  CHECK(offset + length <= content_.size());
  std::set<std::uint64_t> holes = std::move(holes_);
  holes_.clear();
  write(Bytes(length, '\0'), offset);
  for (std::uint64_t page = (offset + kDiskPageBytes - 1) / kDiskPageBytes;
       (page + 1) * kDiskPageBytes <= offset + length; ++page) {
    holes.insert(page);
  }
  holes_ = std::move(holes);
  count_space();
}

void FileImage::note(Change change) {
  if (changes_.size() >= kUnsyncedChangesLimit) write_back_oldest();
  changes_.push_back(std::move(change));
}

void FileImage::write_back_oldest() {
  make_durable(first_change_ + changes_.size() / 2);
}

std::vector<Bytes> FileImage::undo_all(FileBytes& content) const {
  std::vector<Bytes> written(changes_.size());
  for (std::size_t i = changes_.size(); i-- > 0;) {
    const Change& change = changes_[i];
    CHECK(content.size() == change.size_after);
    if (change.is_whole_file) {
      remains_->put_into(content);
      continue;
    }
    if (!change.is_dropped) written[i] = content.read(change.offset, change.written);
    if (change.before_cut != nullptr) {
      content.append_rest_of(*change.before_cut);
    } else {
      content.resize(change.size_before);
      content.write(change.saved, change.saved_at);
    }
  }
  return written;
}

std::uint64_t FileImage::Change::sectors() const {
  return written == 0 ? 0 : sector_of(offset + written - 1) - sector_of(offset) + 1;
}

ByteRange FileImage::Change::range() const {
  if (written > 0) return {offset, offset + written};
  return {size_after, UINT64_MAX};
}

std::vector<ByteRange> FileImage::Change::kept(LostParts lost) const {
  if (lost == 0) return {range()};
  std::vector<ByteRange> ranges;
  const std::uint64_t first = sector_of(offset);
  const std::uint64_t parts = std::min(sectors(), kTornPartsLimit);
  for (std::uint64_t sector = 0; lost != kAllParts && sector < sectors(); ++sector) {
    if (lost >> (sector * parts / sectors()) & 1) continue;
    ranges.push_back({std::max((first + sector) * kSectorBytes, offset),
                      std::min((first + sector + 1) * kSectorBytes, offset + written)});
  }
  return ranges;
}

void FileImage::forget_changes(std::uint64_t until) {
  if (until <= first_change_) return;
  CHECK(until <= change_count());
  const auto count = static_cast<std::ptrdiff_t>(until - first_change_);
  for (std::ptrdiff_t i = 0; i < count && !harms_.empty(); ++i) {
    harms_.overwritten(changes_[static_cast<std::size_t>(i)].range(), first_change_ + i);
  }
  changes_.erase(changes_.begin(), changes_.begin() + count);
  first_change_ = until;
}

void FileImage::make_durable(std::uint64_t until) {
  if (!harms_.empty()) harms_.promised(until);
  if (until <= first_change_) return;
  if (!has_dropped_) {
    forget_changes(until);
    return;
  }
  part_for_good(until);
}

// Some of these changes were dropped by a failed sync, so what is visible and what is durable part
// for good. The difference becomes one dropped change of the whole file, of the number before
// `until`.
void FileImage::part_for_good(std::uint64_t until) {
  CHECK(until <= change_count());
  const std::size_t covered = static_cast<std::size_t>(until - first_change_);
  if (!remains_) remains_.emplace(changes_.front().size_before);
  for (std::size_t i = 0; i < covered; ++i) {
    const Change& change = changes_[i];
    if (change.is_whole_file) continue;
    if (change.is_dropped) {
      if (change.before_cut != nullptr) {
        remains_->dropped_cut(*change.before_cut, change.size_after);
      } else {
        remains_->dropped(change.saved_at, change.saved, change.size_after);
      }
      continue;
    }
    if (change.written > 0) {
      remains_->saved_write(change.range());
    } else {
      remains_->saved_size(change.size_after);
    }
    if (!harms_.empty()) harms_.overwritten(change.range(), first_change_ + i);
  }
  changes_.erase(changes_.begin(), changes_.begin() + static_cast<std::ptrdiff_t>(covered - 1));
  first_change_ = until - 1;
  changes_.front() = {.offset = 0,
                      .written = remains_->seen_size(),
                      .size_before = remains_->durable_size(),
                      .size_after = remains_->seen_size(),
                      .is_dropped = true,
                      .is_whole_file = true};
}

void FileImage::drop(std::uint64_t until) {
  drop(until, true);
}

void FileImage::drop_writes(std::uint64_t until) {
  drop(until, false);
}

void FileImage::drop(std::uint64_t until, bool drops_resizes) {
  CHECK(until <= change_count());
  for (std::uint64_t i = first_change_; i < until; ++i) {
    Change& change = changes_[static_cast<std::size_t>(i - first_change_)];
    if (change.is_synced || (change.written == 0 && !drops_resizes)) continue;
    change.is_dropped = true;
    has_dropped_ = true;
  }
}

std::optional<std::uint64_t> FileImage::set_apart(ByteRange range) {
  if (range == kAllBytes) return std::nullopt;
  const ByteRange pages = whole_pages(range);
  RangeSet dirty;
  bool has_others = false;
  for (const Change& change : changes_) {
    if (change.written == 0 || change.is_dropped || change.is_synced) continue;
    const ByteRange written = change.range();
    has_others |= written.begin < pages.begin || written.end > pages.end;
    if (written.overlaps(pages)) dirty.add(whole_pages(written));
  }
  if (!has_others) return std::nullopt;
  const std::uint64_t first = change_count();
  for (const ByteRange part : dirty.within(pages)) {
    write(content_.read(part.begin, part.size()), part.begin);
  }
  return first;
}

void FileImage::make_range_durable(std::uint64_t from, std::uint64_t until) {
  CHECK(from <= until && until <= change_count());
  RangeSet saved;
  for (std::uint64_t i = until; i-- > first_change_;) {
    Change& change = changes_[static_cast<std::size_t>(i - first_change_)];
    if (change.is_dropped || change.is_synced) continue;
    if (i >= from) saved.add(change.range());
    // An earlier write is saved too if its pages are, and need not be set apart again.
    const std::vector<ByteRange> parts = saved.within(change.range());
    change.is_synced = change.written == 0 || (!parts.empty() && parts.front() == change.range());
  }
}

std::vector<PendingChange> FileImage::pending() const {
  std::vector<PendingChange> pending;
  pending.reserve(changes_.size());
  for (const Change& change : changes_) {
    pending.push_back({.number = first_change_ + pending.size(),
                       .is_write = change.written > 0,
                       .range = change.range(),
                       .size_before = change.size_before,
                       .size_after = change.size_after,
                       .is_dropped = change.is_dropped,
                       .is_synced = change.is_synced});
  }
  return pending;
}

std::uint64_t FileImage::parts(std::uint64_t change) const {
  CHECK(change >= first_change_ && change < change_count());
  const Change& pending = changes_[static_cast<std::size_t>(change - first_change_)];
  return std::clamp<std::uint64_t>(pending.sectors(), 1, kTornPartsLimit);
}

Survivors FileImage::survivors_of(const std::vector<LostParts>& lost) const {
  CHECK(lost.size() == changes_.size());
  Survivors survivors;
  survivors.kept.reserve(lost.size());
  for (std::size_t i = 0; i < lost.size(); ++i) survivors.kept.push_back(changes_[i].kept(lost[i]));
  return survivors;
}

FileBytes FileImage::content_of(const Survivors& survivors) const {
  CHECK(survivors.kept.size() == changes_.size());
  FileBytes content = content_;
  const std::vector<Bytes> written = undo_all(content);
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    for (const ByteRange& range : survivors.kept[i]) {
      if (change.written == 0) {
        content.resize(change.size_after);
      } else {
        content.write(BytesView(written[i]).substr(range.begin - change.offset, range.size()),
                      range.begin);
      }
    }
  }
  if (survivors.size) content.resize(*survivors.size);
  return content;
}

FileBytes FileImage::after_power_loss(const std::vector<LostParts>& lost) const {
  return content_of(survivors_of(lost));
}

void FileImage::lose_power(const LossShares& shares, ChoiceStream& choices, Losses& losses) {
  if (!harms_.empty()) harms_.forget_unpromised();
  sync_errors = {};
  if (!changes_.empty()) lose_power(draw_survivors(shares, choices, losses), losses);
}

Survivors FileImage::draw_survivors(const LossShares& shares, ChoiceStream& choices,
                                    Losses& losses) const {
  std::vector<LostParts> lost;
  const bool all_are_lost = choices.chance(shares.lose_all_per_million);
  for (const Change& change : changes_) {
    if (change.is_synced) {
      lost.push_back(0);
      continue;
    }
    if (change.is_dropped || all_are_lost || choices.chance(shares.lose_write_per_million)) {
      lost.push_back(kAllParts);
      ++losses.lost_changes;
      continue;
    }
    const std::uint64_t patterns = std::uint64_t{1} << std::min(change.sectors(), kTornPartsLimit);
    // The last pattern would lose every part.
    lost.push_back(change.sectors() < 2
                       ? 0
                       : choices.rarely(shares.tear_write_per_million, patterns - 1));
    if (lost.back() != 0) ++losses.torn_writes;
  }
  return survivors_of(lost);
}

void FileImage::lose_power(const Survivors& survivors, Losses& losses) {
  if (!harms_.empty()) harms_.forget_unpromised();
  FileBytes content = content_of(survivors);
  for (std::size_t i = 0; i < changes_.size() && !harms_.empty(); ++i) {
    for (const ByteRange& range : survivors.kept[i]) {
      harms_.overwritten(range, first_change_ + i);
    }
  }
  first_change_ += changes_.size();
  changes_.clear();
  has_dropped_ = false;
  remains_.reset();
  if (!harms_.empty()) lose_harms(content, losses);
  content_ = std::move(content);
  holes_.clear();
  count_space();
}

std::shared_ptr<FileImage> FileImage::copy(std::shared_ptr<std::uint64_t> used_bytes) const {
  std::shared_ptr<FileImage> other(new FileImage(*this));
  *used_bytes += counted_bytes_;
  other->used_bytes_ = std::move(used_bytes);
  return other;
}

// Lost syncs come to light where what is left differs from what was seen.
void FileImage::lose_harms(const FileBytes& content, Losses& losses) {
  std::erase_if(harms_.all(), [&](FileHarm& harm) {
    if (harm.kind != HarmKind::lost_sync || harm.was_noticed) return false;
    const auto end_in = [&](const FileBytes& whole) {
      return std::clamp(whole.size(), harm.range.begin, harm.range.end);
    };
    if (end_in(content) == end_in(content_) &&
        content.has_bytes_of(content_, harm.range.begin, harm.range.size())) {
      return true;
    }
    harm.was_noticed = true;
    ++losses.broken_syncs;
    return false;
  });
}

// --- harm ---

std::vector<ByteRange> FileImage::at_rest() const {
  std::vector<ByteRange> ranges;
  if (attributes && attributes->origin.empty()) {
    ranges = attributes->allocated.within({0, content_.size()});  // A hole has no sectors.
  } else if (!content_.empty()) {
    ranges.push_back({0, content_.size()});
  }
  for (const Change& change : changes_) {
    subtract(ranges, change.range());
    // What lies beyond an earlier end is zeros that were never written.
    if (change.size_after > change.size_before) {
      subtract(ranges, {change.size_before, change.size_after});
    }
  }
  return ranges;
}

void FileImage::replace_at_rest(BytesView bytes, std::uint64_t offset) {
  CHECK(offset + bytes.size() <= content_.size());
  content_.write(bytes, offset);
}

void FileImage::note_harm(HarmKind kind, ByteRange range) {
  CHECK(range.begin < range.end);
  harms_.add({.kind = kind, .range = range, .since = change_count()});
}

bool FileImage::lose_sync(std::uint64_t until) {
  // What an earlier failed or lost sync has dropped is nobody's promise of now.
  std::vector<ByteRange> lost;
  for (std::uint64_t i = first_change_; i < until; ++i) {
    const Change& change = changes_[static_cast<std::size_t>(i - first_change_)];
    if (change.is_dropped) continue;
    ByteRange range = change.range();
    if (change.written == 0) {
      range.end = std::max(change.size_before, change.size_after);
      range.begin = std::min(change.size_before, change.size_after);
    }
    if (range.begin < range.end) lost.push_back(range);
  }
  if (lost.empty()) return false;
  drop(until);
  harms_.promised(until);
  for (const ByteRange& range : lost) {
    harms_.add({.kind = HarmKind::lost_sync, .range = range, .since = until, .is_promised = true});
  }
  return true;
}

std::vector<FileHarm*> FileImage::harms_met(ByteRange range) {
  std::vector<FileHarm*> met;
  for (FileHarm& harm : harms_.all()) {
    if (harm.kind == HarmKind::lost_sync || !harm.range.overlaps(range)) continue;
    std::vector<ByteRange> seen{{std::max(harm.range.begin, range.begin),
                                 std::min(harm.range.end, range.end)}};
    for (std::uint64_t i = std::max(harm.since, first_change_); i < change_count(); ++i) {
      const Change& change = changes_[static_cast<std::size_t>(i - first_change_)];
      if (!change.is_whole_file) subtract(seen, change.range());
    }
    if (!seen.empty()) met.push_back(&harm);
  }
  return met;
}

std::uint64_t Entry::change_count() const {
  return file != nullptr ? file->change_count() : directory->change_count();
}

void Entry::make_durable(std::uint64_t until) const {
  if (file != nullptr) return file->make_durable(until);
  directory->make_durable(until);
}

std::optional<FileAttributes>& Entry::attributes() const {
  return file != nullptr ? file->attributes : directory->attributes;
}

void DirectoryImage::refer_to_copies(const CopyOf& copy_of) {
  for (Entries* const entries : {&visible_, &durable_}) {
    for (auto& [name, entry] : *entries) entry = copy_of(entry);
  }
  for (Change& change : changes_) {
    for (auto& [name, entry] : change) {
      if (entry) entry = copy_of(*entry);
    }
  }
}

std::vector<std::string> DirectoryImage::names() const {
  std::vector<std::string> names;
  for (const auto& [name, entry] : visible_) names.push_back(name);
  return names;
}

const Entry* DirectoryImage::find(const std::string& name) const {
  const auto found = visible_.find(name);
  return found == visible_.end() ? nullptr : &found->second;
}

void DirectoryImage::apply_to(Entries& entries, const Change& change) {
  for (const auto& [name, entry] : change) {
    if (entry) {
      entries[name] = *entry;
    } else {
      entries.erase(name);
    }
  }
}

void DirectoryImage::apply(Change change) {
  apply_to(visible_, change);
  changes_.push_back(std::move(change));
}

void DirectoryImage::install(const Change& change) {
  apply_to(visible_, change);
  apply_to(durable_, change);
}

void DirectoryImage::make_durable(std::uint64_t until) {
  if (until <= first_change_) return;
  CHECK(until <= change_count());
  const auto count = static_cast<std::ptrdiff_t>(until - first_change_);
  for (std::ptrdiff_t i = 0; i < count; ++i) {
    apply_to(durable_, changes_[static_cast<std::size_t>(i)]);
  }
  changes_.erase(changes_.begin(), changes_.begin() + count);
  first_change_ = until;
}

void DirectoryImage::lose_pending() {
  first_change_ += changes_.size();
  changes_.clear();
  visible_ = durable_;
}

DirectoryImage::Entries DirectoryImage::after_power_loss(const std::vector<LostParts>& lost) const {
  CHECK(lost.size() == changes_.size());
  Entries entries = durable_;
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    if (lost[i] == 0) apply_to(entries, changes_[i]);
  }
  return entries;
}

void DirectoryImage::lose_power(const LossesOf& losses_of, const std::string& path,
                                ChoiceStream& choices, Losses& losses) {
  std::vector<LostParts> lost;
  for (const Change& change : changes_) {
    const LossShares& shares = losses_of(path + change.front().first);
    lost.push_back(choices.chance(shares.lose_entry_per_million) ? kAllParts : 0);
    if (lost.back() != 0) ++losses.lost_entries;
    if (losses.watcher != nullptr) {
      losses.watcher->on_names(*this, first_change_ + lost.size() - 1, path + change.front().first,
                               lost.back() != 0);
    }
  }
  durable_ = after_power_loss(lost);
  first_change_ += changes_.size();
  changes_.clear();
  // Half-lost renames of directories may leave one inside itself.
  is_losing_power_ = true;
  std::erase_if(durable_, [](const auto& each) {
    return each.second.directory != nullptr && each.second.directory->is_losing_power_;
  });
  visible_ = durable_;
  for (auto& [name, entry] : visible_) {
    const std::string inner = path + name;
    if (entry.file != nullptr) lose_file(*entry.file, inner, losses_of(inner), choices, losses);
    if (entry.directory != nullptr) {
      entry.directory->lose_power(losses_of, inner + "/", choices, losses);
    }
  }
  is_losing_power_ = false;
}

}  // namespace keelson::sim
