// Small files of the data directory that are replaced as a whole.
//
//   file = first_line content checksum
//
// The first line names the format. The checksum is XXH3 of all before it, in 8 bytes,
// little-endian.
#pragma once

#include <optional>
#include <string>

#include "core/runtime/disk.h"

namespace keelson::placement {

struct CheckedFile {
  std::string path;
  Bytes first_line;

  // True if the bytes of such a file pass their checksum.
  static bool is_whole(BytesView bytes);

  // Returns the content, or nothing if there is no file. Errors: corrupt, io_error,
  // invalid_argument (another format).
  Result<std::optional<Bytes>> read(Disk& disk, Deadline deadline) const;
  // Replaces the content, atomically and durably. Errors: io_error, no_space.
  Result<void> write(Disk& disk, BytesView content, Deadline deadline) const;
};

}  // namespace keelson::placement
