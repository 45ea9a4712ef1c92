// What a power loss leaves of one file's pending changes on ext4.
//
// A "moment" is a number of changes: the file as it was before the change of that number.
// * Each sector holds what the page cache held at one moment.
// * A page that has a block may be from any moment, sector by sector.
// * Delayed pages and the size are from one write-back, at a moment that the journal has kept. The
//   write-back may have stopped at a page's end, and may have skipped pages that fill holes.
// * A resize is kept if the journal has it. If not, the blocks that it freed are as before.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "sim/disk/disk_image.h"

namespace keelson::sim {

struct Ext4Pending {
  std::vector<PendingChange> changes;  // Not empty.
  // For each delayed page, the change that first wrote to it.
  const std::map<std::uint64_t, std::uint64_t>& first_writes;
  std::uint64_t journaled_until = 0;  // The last moment that the journal has kept.
  std::uint64_t least_size = 0;
};

Survivors draw_survivors(const Ext4Pending& pending, const LossShares& shares,
                         ChoiceStream& choices, Losses& losses);

}  // namespace keelson::sim
