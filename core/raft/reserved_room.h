// ReservedRoom: a file of zeros that holds room on the disk for what frees space. When a disk is
// full to the last octet, the log and the state need a little more of it to write down what was
// deleted, before that gives back its space: then this file is made shorter.
#pragma once

#include <cstdint>

#include "core/runtime/disk.h"

namespace keelson::raft {

class ReservedRoom {
 public:
  static constexpr const char* kPath = "RESERVED";

  // REQUIRES: `disk` outlives this object.
  ReservedRoom(Disk& disk, std::uint64_t bytes) : disk_(disk), bytes_(bytes) {}

  // Finds what an earlier run has reserved. Suspends. To be called once, before the others.
  void open();

  // Returns how much of the free space others may use. The rest will be reserved again.
  std::uint64_t usable_of(std::uint64_t free) const {
    const std::uint64_t missing = bytes_ - held_;
    return free > missing ? free - missing : 0;
  }

  // Reserves what is missing, but at most 1 MiB if nothing is held yet, and nothing if that fails.
  // Suspends. REQUIRES: there is more free space than what is missing.
  void reserve();
  // Gives back half of what is held, so that some is left for the next who needs it. Suspends.
  void give_back();

 private:
  Result<void> write_zeros();

  Disk& disk_;
  const std::uint64_t bytes_;
  std::uint64_t held_ = 0;
  bool is_changing_ = false;  // A fiber is inside reserve() or give_back().
};

}  // namespace keelson::raft
