// Tested by tests/sim/kernel/ext4_test.cc and tests/sim/kernel/ext4/test_real_outcomes.py.
#include "sim/disk/ext4_file.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <vector>

#include "core/base/check.h"
#include "sim/disk/disk_image.h"

namespace keelson::sim {

namespace {

bool has_data(const FileImage& file, std::uint64_t page) {
  const std::uint64_t offset = page * kDiskPageBytes;
  return file.attributes->allocated.contains(offset) && !file.attributes->reserved.contains(offset);
}

// What a power loss leaves of one file's pending changes on ext4.
//
// A "moment" is a number of changes: the file as it was before the change of that number.
// * Each sector holds what the page cache held at one moment.
// * A page that has a block may be from any moment, sector by sector.
// * Delayed pages and the size are from one write-back, at a moment that the journal has kept. The
//   write-back may have stopped at a page's end, and may have skipped pages that fill holes.
// * A resize is kept if the journal has it. If not, the blocks that it freed are as before.

struct Ext4Pending {
  std::vector<PendingChange> changes;  // Not empty.
  // For each delayed page, the change that first wrote to it.
  const std::map<std::uint64_t, std::uint64_t>& first_writes;
  std::uint64_t journaled_until = 0;  // The last moment that the journal has kept.
  std::uint64_t least_size = 0;
};

constexpr std::uint64_t kSectorsPerPage = kDiskPageBytes / kSectorBytes;

// One power loss of one file.
class SurvivorDraw {
 public:
  SurvivorDraw(const Ext4Pending& pending, const LossShares& shares, ChoiceStream& choices)
      : pending_(pending),
        shares_(shares),
        choices_(choices),
        first_(pending.changes.front().number),
        journaled_(std::clamp(pending.journaled_until, first_, first_ + pending.changes.size())) {}

  Survivors draw(Losses& losses) {
    is_all_lost_ = choices_.chance(shares_.lose_all_per_million);
    draw_write_back();
    collect_pages();
    for (auto& [number, page] : pages_) draw_moments(number, page);
    Survivors survivors{.kept = {}, .size = size_};
    for (const PendingChange& change : pending_.changes) {
      survivors.kept.push_back(kept_of(change));
      count_loss(change, survivors.kept.back(), losses);
    }
    return survivors;
  }

 private:
  struct Page {
    std::vector<std::uint64_t> writes;  // The numbers of those that touch it.
    std::uint64_t earliest = 0;         // The moments that it can be from,
    std::uint64_t latest = UINT64_MAX;  // both included.
    std::array<std::uint64_t, kSectorsPerPage> moments = {};
  };

  bool is_kept_resize(const PendingChange& change) const {
    return !change.is_write && !change.is_dropped &&
           (change.is_synced || change.number < journaled_);
  }

  std::uint64_t size_after_write_back(std::uint64_t moment) const {
    std::uint64_t size = pending_.changes.front().size_before;
    for (const PendingChange& change : pending_.changes) {
      if (is_kept_resize(change)) size = change.size_after;
      if (change.is_write && !change.is_dropped && (change.is_synced || change.number < moment)) {
        size = std::max(size, change.range.end);
      }
    }
    return std::max(size, pending_.least_size);
  }

  void draw_write_back() {
    written_back_ = is_all_lost_ ? first_
                                 : journaled_ - choices_.rarely(shares_.lose_write_per_million,
                                                                journaled_ - first_ + 1);
    certain_size_ = size_after_write_back(first_);
    size_ = size_after_write_back(written_back_);
    if (size_ <= certain_size_) return;
    const std::uint64_t last_page = (size_ - 1) / kDiskPageBytes;
    const std::uint64_t pages_lost = choices_.rarely(
        shares_.tear_write_per_million, last_page - certain_size_ / kDiskPageBytes + 1);
    if (pages_lost > 0) size_ = (last_page + 1 - pages_lost) * kDiskPageBytes;
  }

  void collect_pages() {
    std::uint64_t lost_cut = UINT64_MAX;  // From here on, writes went to blocks that are gone.
    for (const PendingChange& change : pending_.changes) {
      if (change.is_dropped) continue;
      if (change.is_write) {
        add_write(change, lost_cut);
      } else if (change.size_after < change.size_before) {
        const std::uint64_t page = change.size_after / kDiskPageBytes;
        if (!is_kept_resize(change)) {
          lost_cut = std::min(lost_cut, page_numbers({0, change.size_after}).end);
          continue;
        }
        last_cut_ = change.number;
        // The commit has waited for the page in which the file now ends.
        if (change.size_after % kDiskPageBytes != 0) pages_[page].earliest = change.number;
      }
    }
  }

  void add_write(const PendingChange& write, std::uint64_t lost_cut) {
    const ByteRange numbers = page_numbers(write.range);
    for (std::uint64_t number = numbers.begin; number < numbers.end; ++number) {
      Page& page = pages_[number];
      if (number >= lost_cut) page.latest = std::min(page.latest, write.number);
      if (write.is_synced) page.earliest = write.number + 1;
      page.writes.push_back(write.number);
    }
  }

  void draw_moments(std::uint64_t number, Page& page) {
    // The size that a write-back has raised covers only pages that it has written.
    const bool is_appended = size_ > certain_size_ && (number + 1) * kDiskPageBytes > certain_size_;
    if (is_appended) page.earliest = std::max(page.earliest, written_back_);
    const auto first_write = pending_.first_writes.find(number);
    if (first_write == pending_.first_writes.end() || first_write->second >= page.latest) {
      draw_moments_in_place(page);
      return;
    }
    const bool is_written = first_write->second < written_back_ &&
                            (is_appended || !choices_.chance(shares_.lose_write_per_million));
    page.moments.fill(is_written ? written_back_ : std::min(first_write->second, written_back_));
  }

  void draw_moments_in_place(Page& page) {
    std::erase_if(page.writes, [&page](std::uint64_t write) {
      return write < page.earliest || write >= page.latest;
    });
    const std::uint64_t count = page.writes.size();
    const auto without_last = [&](std::uint64_t lost) {
      return lost == 0 ? page.latest : page.writes[count - lost];
    };
    if (count == 0 || is_all_lost_) {
      page.moments.fill(without_last(count));
    } else if (choices_.chance(shares_.tear_write_per_million)) {
      for (std::uint64_t& moment : page.moments) moment = without_last(choices_.choose(count + 1));
    } else {
      page.moments.fill(without_last(choices_.rarely(shares_.lose_write_per_million, count + 1)));
    }
  }

  std::vector<ByteRange> kept_of(const PendingChange& change) const {
    if (is_kept_resize(change) || change.is_synced) return {change.range};
    std::vector<ByteRange> kept;
    if (!change.is_write || change.is_dropped) return kept;
    const std::uint64_t end =
        change.number < last_cut_ ? change.range.end : std::min(change.range.end, size_);
    for (std::uint64_t at = change.range.begin; at < end;) {
      const std::uint64_t sector = at / kSectorBytes;
      const ByteRange part{at, std::min(end, (sector + 1) * kSectorBytes)};
      at = part.end;
      const Page& page = pages_.at(sector / kSectorsPerPage);
      if (change.number >= page.moments.at(sector % kSectorsPerPage)) continue;
      if (!kept.empty() && kept.back().end == part.begin) {
        kept.back().end = part.end;
      } else {
        kept.push_back(part);
      }
    }
    return kept;
  }

  static void count_loss(const PendingChange& change, const std::vector<ByteRange>& kept,
                         Losses& losses) {
    if (kept.empty()) {
      ++losses.lost_changes;
    } else if (kept.front() != change.range) {
      ++losses.torn_writes;
    }
  }

  const Ext4Pending& pending_;
  const LossShares& shares_;
  ChoiceStream& choices_;

  bool is_all_lost_ = false;  // The kernel has written nothing of the file by itself.
  // These are moments.
  const std::uint64_t first_;
  const std::uint64_t journaled_;
  std::uint64_t written_back_ = 0;
  std::uint64_t last_cut_ = 0;  // The last resize that is kept and made the file shorter.

  std::uint64_t certain_size_ = 0;  // The size without that write-back.
  std::uint64_t size_ = 0;
  std::map<std::uint64_t, Page> pages_;  // By number.
};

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
  CHECK(!pending.changes.empty());
  file->lose_power(SurvivorDraw(pending, shares, choices).draw(losses), losses);
}

}  // namespace keelson::sim
