// Finds the copies of a value on a simulated disk by its bytes, without asking the node.
#pragma once

#include <algorithm>
#include <string>
#include <vector>

#include "sim/disk/sim_disk.h"

namespace keelson::scenarios {

// It looks at the disk once, when it is made.
class GoodCopies {
 public:
  struct Place {
    std::string path;
    std::uint64_t offset = 0;
  };

  explicit GoodCopies(const sim::SimDisk& disk)
      : content_(disk.visible_content()), harms_(disk.harms()) {}

  // Returns where files whose paths begin with the prefix hold the value, whole and readable.
  std::vector<Place> of(BytesView value, std::string_view prefix) const {
    std::vector<Place> places;
    for (const auto& [path, bytes] : content_.files) {
      if (!path.starts_with(prefix)) continue;
      for (auto at = bytes.find(value); at != Bytes::npos; at = bytes.find(value, at + 1)) {
        if (is_readable({path, at}, value.size())) places.push_back({path, at});
      }
    }
    return places;
  }

 private:
  bool is_readable(const Place& place, std::uint64_t size) const {
    return std::ranges::none_of(harms_, [&](const sim::DiskHarm& harm) {
      return harm.kind == sim::HarmKind::unreadable_sector && harm.path == place.path &&
             harm.offset < place.offset + size && place.offset < harm.offset + harm.length;
    });
  }

  const sim::DiskContent content_;
  const std::vector<sim::DiskHarm> harms_;
};

}  // namespace keelson::scenarios
