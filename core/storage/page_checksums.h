// PageChecksums: the checksum that each page of a database had when it was last written.
//
// A page whose write the disk has dropped is an older version, and passes its own checksum. It does
// not match this table. The table is saved in two files, PAGES.0 and PAGES.1, which take turns, so
// that a power loss during a save leaves the other one intact:
//   file = run*
//   run  = checksum:u32[1024]     little-endian, in the order of pages; 0 is unknown
// A save returns a root: a hash of the runs that it saved, whose lowest bit names the file. The
// caller stores the root elsewhere, so a dropped write to these files is detected, too.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/base/bytes.h"
#include "core/base/result.h"
#include "core/runtime/disk.h"

namespace keelson {

class PageChecksums {
 public:
  static constexpr int kRootBits = 56;

  // Pages count from 0. Returns 0 if the checksum is unknown. Neither call suspends.
  std::uint32_t get(std::uint64_t page) const;
  void set(std::uint64_t page, std::uint32_t checksum);

  // Creates the files that `folder` lacks. The caller syncs the folder. Errors: io_error, no_space.
  static Result<void> create_files(Disk& disk, const std::string& folder, Deadline deadline);

  // Opens the files, and reads the table that `root` names. Without a root, all pages are unknown.
  // Errors: corrupt (the file does not match the root), io_error.
  Result<void> load(Disk& disk, const std::string& folder, std::optional<std::uint64_t> root,
                    Deadline deadline);

  // Saves the table durably, and leaves intact the one that `stored_root` names. Returns the new
  // root. On a full disk it saves the runs that fit. Errors: io_error.
  // REQUIRES: load() has succeeded, and set() is not called meanwhile.
  Result<std::uint64_t> save(std::optional<std::uint64_t> stored_root, Deadline deadline);

 private:
  struct Run {
    Bytes bytes;
    std::optional<std::uint64_t> hash;  // Reset by each change.
  };
  struct Copy {
    std::string path;
    std::unique_ptr<File> file;
    std::vector<std::optional<std::uint64_t>> hashes;  // Only durable runs have a hash.
  };

  Result<void> read(std::uint64_t root, Deadline deadline);
  Result<std::size_t> write_changed_runs(Copy& copy, Deadline deadline);
  std::uint64_t hash_of(std::size_t run);
  std::uint64_t root_of(std::size_t copy, std::size_t runs);

  std::vector<Run> runs_;
  std::array<Copy, 2> copies_;
};

}  // namespace keelson
