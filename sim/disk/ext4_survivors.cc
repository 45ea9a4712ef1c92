// Tested by tests/sim/kernel/ext4_test.cc and tests/sim/kernel/ext4/test_real_outcomes.py.
#include "sim/disk/ext4_survivors.h"

#include <algorithm>
#include <array>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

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

Survivors draw_survivors(const Ext4Pending& pending, const LossShares& shares,
                         ChoiceStream& choices, Losses& losses) {
  CHECK(!pending.changes.empty());
  return SurvivorDraw(pending, shares, choices).draw(losses);
}

}  // namespace keelson::sim
