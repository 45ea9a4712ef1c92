// Tested by tests/sim/disk_test.cc and disk_image_test.cc.
#include "sim/disk_image.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

// A kernel does not keep written data in memory for ever: beyond this much, what has waited longest
// goes to the disk by itself. It bounds the memory of files that are never synced.
constexpr std::size_t kUnsyncedChangesLimit = 64 * 1024;

constexpr std::uint64_t kPageBytes = 4096;

// A torn write is torn into at most so many parts, each of whole sectors.
constexpr std::uint64_t kTornPartsLimit = 32;

std::uint64_t sector_of(std::uint64_t offset) { return offset / kSectorBytes; }

// From the first to the last place where they differ, to the sector. REQUIRES: equal sizes.
ByteRange difference(BytesView before, BytesView after) {
  ByteRange range{0, before.size()};
  const auto differs = [&](std::uint64_t begin, std::uint64_t end) {
    return before.substr(begin, end - begin) != after.substr(begin, end - begin);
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

}  // namespace

FileImage::FileImage(std::shared_ptr<std::uint64_t> used_bytes)
    : used_bytes_(std::move(used_bytes)) {}

FileImage::~FileImage() {
  fill_holes();
  *used_bytes_ -= content_.size();
}

void FileImage::fill_holes() {
  *used_bytes_ += holes_.size() * kPageBytes;
  holes_.clear();
}

void FileImage::replace_content(FileBytes content) {
  fill_holes();
  *used_bytes_ += content.size();
  *used_bytes_ -= content_.size();
  content_ = std::move(content);
}

Bytes FileImage::durable() const {
  FileBytes content = content_;
  undo_all(content);
  return content.all();
}

void FileImage::write(BytesView bytes, std::uint64_t offset) {
  if (bytes.empty()) return;
  fill_holes();
  Change change{.offset = offset, .written = bytes.size(), .size_before = content_.size()};
  const std::uint64_t end = offset + bytes.size();
  change.size_after = std::max<std::uint64_t>(content_.size(), end);
  if (offset < content_.size()) {
    Bytes before = content_.read(offset, bytes.size());
    const ByteRange changed = difference(before, bytes.substr(0, before.size()));
    change.saved_at = offset + changed.begin;
    change.saved = changed.size() == before.size() ? std::move(before)
                                                   : before.substr(changed.begin, changed.size());
  }
  if (end > content_.size()) *used_bytes_ += end - content_.size();
  note(std::move(change));
  content_.write(bytes, offset);
  CHECK(content_.size() == changes_.back().size_after);
}

void FileImage::truncate(std::uint64_t size) {
  fill_holes();
  Change change{.offset = std::min<std::uint64_t>(size, content_.size()),
                .size_before = content_.size(),
                .size_after = size};
  if (size < content_.size()) change.before_cut = std::make_shared<FileBytes>(content_);
  note(std::move(change));
  *used_bytes_ += size;
  *used_bytes_ -= content_.size();
  content_.resize(size);
}

void FileImage::discard(std::uint64_t offset, std::uint64_t length) {
  CHECK(offset + length <= content_.size());
  std::set<std::uint64_t> holes = std::move(holes_);
  holes_.clear();
  write(Bytes(length, '\0'), offset);
  const std::uint64_t before = holes.size();
  for (std::uint64_t page = (offset + kPageBytes - 1) / kPageBytes;
       (page + 1) * kPageBytes <= offset + length; ++page) {
    holes.insert(page);
  }
  *used_bytes_ -= (holes.size() - before) * kPageBytes;
  holes_ = std::move(holes);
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
        remains_->dropped(change.offset, change.before_cut->read(change.offset, UINT64_MAX),
                          change.size_after);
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
  CHECK(until <= change_count());
  for (std::uint64_t i = first_change_; i < until; ++i) {
    changes_[static_cast<std::size_t>(i - first_change_)].is_dropped = true;
    has_dropped_ = true;
  }
}

std::uint64_t FileImage::parts(std::uint64_t change) const {
  CHECK(change >= first_change_ && change < change_count());
  const Change& pending = changes_[static_cast<std::size_t>(change - first_change_)];
  return std::clamp<std::uint64_t>(pending.sectors(), 1, kTornPartsLimit);
}

FileBytes FileImage::after_power_loss(const std::vector<LostParts>& lost) const {
  CHECK(lost.size() == changes_.size());
  FileBytes content = content_;
  const std::vector<Bytes> written = undo_all(content);
  for (std::size_t i = 0; i < changes_.size(); ++i) {
    const Change& change = changes_[i];
    if (lost[i] == kAllParts) continue;
    if (change.written == 0) {
      content.resize(change.size_after);
      continue;
    }
    for (const ByteRange& range : change.kept(lost[i])) {
      content.write(BytesView(written[i]).substr(range.begin - change.offset, range.size()),
                    range.begin);
    }
  }
  return content;
}

void FileImage::lose_power(const LossShares& shares, ChoiceStream& choices, Losses& losses) {
  if (!harms_.empty()) harms_.forget_unpromised();
  if (changes_.empty()) return;
  std::vector<LostParts> lost;
  const bool all_are_lost = choices.chance(shares.lose_all_per_million);
  for (const Change& change : changes_) {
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
  FileBytes content = after_power_loss(lost);
  for (std::size_t i = 0; i < changes_.size() && !harms_.empty(); ++i) {
    for (const ByteRange& range : changes_[i].kept(lost[i])) {
      harms_.overwritten(range, first_change_ + i);
    }
  }
  first_change_ += changes_.size();
  changes_.clear();
  has_dropped_ = false;
  remains_.reset();
  if (!harms_.empty()) lose_harms(content, losses);
  replace_content(std::move(content));
}

std::shared_ptr<FileImage> FileImage::copy(std::shared_ptr<std::uint64_t> used_bytes) const {
  std::shared_ptr<FileImage> other(new FileImage(*this));
  *used_bytes += content_.size() - holes_.size() * kPageBytes;
  other->used_bytes_ = std::move(used_bytes);
  return other;
}

// Lost syncs come to light where what is left differs from what was seen.
void FileImage::lose_harms(const FileBytes& content, Losses& losses) {
  std::erase_if(harms_.all(), [&](FileHarm& harm) {
    if (harm.kind != HarmKind::lost_sync || harm.was_noticed) return false;
    const auto part = [&](const FileBytes& whole) {
      return whole.read(harm.range.begin, harm.range.size());
    };
    if (part(content) == part(content_)) return true;
    harm.was_noticed = true;
    ++losses.broken_syncs;
    return false;
  });
}

// --- harm ---

std::vector<ByteRange> FileImage::at_rest() const {
  std::vector<ByteRange> ranges;
  if (!content_.empty()) ranges.push_back({0, content_.size()});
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
    if (entry.file != nullptr) entry.file->lose_power(losses_of(inner), choices, losses);
    if (entry.directory != nullptr) {
      entry.directory->lose_power(losses_of, inner + "/", choices, losses);
    }
  }
  is_losing_power_ = false;
}

}  // namespace keelson::sim
