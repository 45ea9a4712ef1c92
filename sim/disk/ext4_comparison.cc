// Tested by tests/sim/kernel/ext4_test.cc.
#include "sim/disk/ext4_comparison.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "sim/disk/range_set.h"

namespace keelson::sim {

namespace {

bool covers(const Ext4Comparison::Coverage& coverage, std::uint64_t number, bool is_resize) {
  return number < coverage.changes || (is_resize && number < coverage.resizes);
}

ByteRange whole_sectors(ByteRange range) {
  return {range.begin / kSectorBytes * kSectorBytes,
          (range.end + kSectorBytes - 1) / kSectorBytes * kSectorBytes};
}

// Says how a file differs from all that its page cache can have left.
std::optional<std::string_view> find_mixture(const std::vector<PendingChange>& changes,
                                             const Survivors& survivors) {
  RangeSet lost;
  RangeSet lost_appends;
  std::uint64_t lost_cut = UINT64_MAX;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const PendingChange& change = changes[i];
    if (!change.is_write) {
      const bool is_cut = change.size_after < change.size_before;
      if (is_cut && survivors.kept[i].empty()) lost_cut = std::min(lost_cut, change.size_after);
      if (survivors.kept[i].empty()) continue;
      lost.remove(change.range);
      lost_appends.remove(change.range);
      continue;
    }
    lost.add(change.range);
    if (!change.is_dropped) {
      lost_appends.add({std::max(change.range.begin, change.size_before), change.range.end});
    }
    for (const ByteRange kept : survivors.kept[i]) {
      lost.remove(kept);
      lost_appends.remove(kept);
      if (kept.end > lost_cut) return "kept a write, but lost the truncation before it";
      if (!lost.within(whole_sectors(kept)).empty()) return "has a mixture of writes in one sector";
      if (!lost_appends.within({0, kept.begin}).empty()) return "has a hole between appends";
    }
  }
  return std::nullopt;
}

}  // namespace

void Ext4Comparison::note_committed(const Coverage& coverage) {
  Coverage& known = committed_[coverage.inode];
  known.changes = std::max(known.changes, coverage.changes);
  known.resizes = std::max(known.resizes, coverage.resizes);
}

void Ext4Comparison::note_uncommitted(const std::vector<Coverage>& record) {
  for (const Coverage& coverage : record) {
    uncommitted_[coverage.inode].push_back({coverage, records_});
  }
  ++records_;
}

bool Ext4Comparison::is_committed(std::uint64_t inode, std::uint64_t number, bool is_resize) const {
  const auto known = committed_.find(inode);
  return known != committed_.end() && covers(known->second, number, is_resize);
}

std::optional<std::size_t> Ext4Comparison::position_of(std::uint64_t inode, std::uint64_t number,
                                                       bool is_resize) const {
  const auto records = uncommitted_.find(inode);
  if (records == uncommitted_.end()) return std::nullopt;
  for (const Uncommitted& record : records->second) {
    if (covers(record.coverage, number, is_resize)) return record.position;
  }
  return std::nullopt;
}

void Ext4Comparison::note_loss(std::optional<std::size_t> position, const std::string& path) {
  if (position && (!first_lost_ || *position < first_lost_->position)) {
    first_lost_ = Operation{*position, path};
  }
}

void Ext4Comparison::on_names(const DirectoryImage& directory, std::uint64_t number,
                              const std::string& path, bool is_lost) {
  if (!directory.attributes) return;
  const std::uint64_t inode = directory.attributes->number;
  if (is_committed(inode, number, false)) {
    if (is_lost) find(fmt::format("a change of the name /{} was lost after its commit", path));
    return;
  }
  const std::optional<std::size_t> position = position_of(inode, number, false);
  if (is_lost) {
    note_loss(position, path);
  } else if (position && (!last_kept_ || *position > last_kept_->position)) {
    last_kept_ = Operation{*position, path};
  }
}

void Ext4Comparison::on_file(const FileImage& file, const std::string& path,
                             const Survivors& survivors) {
  if (!file.attributes) return;
  const std::uint64_t inode = file.attributes->number;
  const std::vector<PendingChange> changes = file.pending();
  for (std::size_t i = 0; i < changes.size(); ++i) {
    const PendingChange& change = changes[i];
    if (change.is_dropped || survivors.kept[i] == std::vector{change.range}) continue;
    if (is_committed(inode, change.number, !change.is_write)) {
      find(fmt::format("/{} lost a change that Linux would have written back", path));
      return;
    }
    note_loss(position_of(inode, change.number, !change.is_write), path);
  }
  if (const auto mixture = find_mixture(changes, survivors)) {
    find(fmt::format("/{} {}", path, *mixture));
  }
}

void Ext4Comparison::find(std::string sentence) {
  if (!found_) found_ = std::move(sentence);
}

std::optional<std::string> Ext4Comparison::finding() {
  if (first_lost_ && last_kept_ && first_lost_->position <= last_kept_->position) {
    find(fmt::format("a change of /{} was lost, but a later change of the name /{} was kept",
                     first_lost_->path, last_kept_->path));
  }
  return found_;
}

}  // namespace keelson::sim
