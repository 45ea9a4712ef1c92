// KeptSegments: what the log has written, for those who refer to it. A segment that the log has
// given up stays, under another name, as long as somebody refers to a part of it: so what is large
// is written once and never copied (value separation, with the log itself as the log of values).
// What nobody refers to any more gives back its space in place.
//
// Whoever refers to a part says so himself (core/state/state_bodies.h): here is no book of it.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "core/base/result.h"
#include "core/runtime/disk.h"
#include "core/storage/entry_places.h"

namespace keelson::storage {

class KeptSegments {
 public:
  // A part of a segment's file.
  struct Part {
    std::uint64_t position = 0;
    std::uint64_t size = 0;
  };

  explicit KeptSegments(Disk& disk) : disk_(disk) {}

  // So many octets from this place on, whether the log has given up the segment or not. Suspends.
  // Errors: corrupt (the segment is missing or shorter, or has a bad sector), unavailable (it
  // cannot be opened now), io_error.
  Result<Bytes> read(const EntryPlace& place, std::uint64_t size);
  // Writes bytes that belong at this place once more, and creates the file if it is missing.
  // Returns the file, which the caller must sync. Suspends. Errors: no_space, io_error.
  Result<std::unique_ptr<File>> rewrite(const EntryPlace& place, BytesView bytes);

  // The segments that the log has given up, in order. Suspends. Errors: io_error.
  Result<std::vector<std::uint32_t>> list();

  // Of one of these only the parts are needed from now on, which are in order and do not overlap;
  // without any it goes, for good after sync_names(). Suspends. Errors: corrupt (it is shorter),
  // unavailable, io_error.
  Result<void> keep(std::uint32_t segment, const std::vector<Part>& parts);
  // Suspends. Errors: io_error.
  Result<void> sync_names();

 private:
  Result<std::unique_ptr<File>> open(std::uint32_t segment);

  Disk& disk_;
  std::map<std::uint32_t, std::uint64_t> needed_;  // Octets, when it was last looked at.
};

}  // namespace keelson::storage
