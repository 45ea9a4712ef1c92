// Tested by tests/sim/kernel/ext4_test.cc.
#include "sim/disk/ext4_file.h"

#include <algorithm>

#include "sim/disk/ext4_survivors.h"

namespace keelson::sim {

namespace {

bool has_data(const FileImage& file, std::uint64_t page) {
  const std::uint64_t offset = page * kDiskPageBytes;
  return file.attributes->allocated.contains(offset) && !file.attributes->reserved.contains(offset);
}

}  // namespace

bool Ext4File::has_block(std::uint64_t page) const {
  const auto first_write = first_writes_.find(page);
  if (first_write != first_writes_.end()) return first_write->second < written_back_until_;
  return has_data(*image(), page);
}

void Ext4File::before_write(ByteRange range) {
  dirty_again(range);
  const auto file = image();
  const ByteRange pages = page_numbers(range);
  for (std::uint64_t page = pages.begin; page < pages.end; ++page) {
    if (!has_data(*file, page)) first_writes_[page] = file->change_count();
  }
}

// A page is written as a whole, so the next write-back also saves what a failed one has dropped.
void Ext4File::dirty_again(ByteRange range) {
  const auto file = image();
  for (const ByteRange part : unsaved_.within(whole_pages(range))) {
    file->write(file->visible().read(part.begin, part.size()), part.begin);
    unsaved_.remove(part);
  }
}

void Ext4File::before_resize(std::uint64_t size) {
  const auto file = image();
  const std::uint64_t block_end = whole_pages({0, size}).end;
  unsaved_.remove({block_end, UINT64_MAX});
  // The rest of the last block is cleared in place, which may reach the disk before the new size.
  const ByteRange rest{size, std::min(block_end, file->visible().size())};
  if (rest.begin >= rest.end || !has_block(size / kDiskPageBytes)) return;
  dirty_again(rest);
  file->write(Bytes(rest.size(), '\0'), rest.begin);
}

std::optional<std::uint64_t> Ext4File::size_ahead_of_data(ByteRange range) const {
  const std::uint64_t size = image()->visible().size();
  const std::uint64_t block_end = whole_pages({0, size}).end;
  if (range.end <= size || size == block_end || range.begin >= block_end) return std::nullopt;
  if (!has_block(size / kDiskPageBytes)) return std::nullopt;
  return std::min(range.end, block_end);
}

bool Ext4File::has_delayed_blocks(ByteRange range) const {
  const ByteRange pages =
      page_numbers({range.begin, std::min(range.end, image()->visible().size())});
  for (auto each = first_writes_.lower_bound(pages.begin);
       each != first_writes_.end() && each->first < pages.end; ++each) {
    if (each->second >= written_back_until_) return true;
  }
  return false;
}

void Ext4File::written_back(std::uint64_t until) {
  written_back_until_ = std::max(written_back_until_, until);
  if (written_back_until_ == image()->change_count()) write_back_at.reset();
}

void Ext4File::synced(std::uint64_t until, ByteRange range) {
  if (range == kAllBytes) written_back(until);
  forget_first_writes(until, range);
}

void Ext4File::forget_first_writes(std::uint64_t until, ByteRange range) {
  const ByteRange pages = page_numbers(range);
  auto each = first_writes_.lower_bound(pages.begin);
  while (each != first_writes_.end() && each->first < pages.end) {
    each = each->second < until ? first_writes_.erase(each) : std::next(each);
  }
}

void Ext4File::sync_failed(std::uint64_t until) {
  const auto file = image();
  const std::vector<PendingChange> changes = file->pending();
  for (const PendingChange& change : changes) {
    if (change.number < until && change.is_write && !change.is_dropped && !change.is_synced) {
      unsaved_.add(whole_pages(change.range));
    }
  }
  unsaved_.remove({whole_pages({0, file->visible().size()}).end, UINT64_MAX});
  file->drop_writes(until);
  for (const PendingChange& change : changes) {
    if (change.number >= until && change.is_write) dirty_again(change.range);
  }
}

void Ext4File::commit_size(std::uint64_t size_ahead_of_data) {
  least_size_ = std::max(least_size_, size_ahead_of_data);
}

void Ext4File::commit_write_back(std::optional<std::uint64_t> from, std::uint64_t until,
                                 ByteRange range) {
  const auto file = image();
  if (!file) return;
  if (from) {
    file->make_range_durable(*from, until);
  } else {
    file->make_durable(until);
  }
  forget_first_writes(until, range);
}

void Ext4File::lose_power(std::uint64_t journaled_until, const LossShares& shares,
                          ChoiceStream& choices, Losses& losses) {
  const auto file = image();
  if (!file || !file->has_unsynced()) return;
  const Ext4Pending pending{.changes = file->pending(),
                            .first_writes = first_writes_,
                            .journaled_until = journaled_until,
                            .least_size = least_size_};
  file->lose_power(draw_survivors(pending, shares, choices, losses), losses);
}

}  // namespace keelson::sim
