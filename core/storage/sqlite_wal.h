// What SQLite knows of a -wal file (https://www.sqlite.org/walformat.html): how much of it counts,
// and whether that can be believed. For whoever remembers more of it than SQLite does.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/base/result.h"
#include "core/storage/sqlite_files.h"

namespace keelson {

// The frames up to the last commit. A file that begins anew has another salt.
struct WalExtent {
  std::uint64_t salt = 0;
  std::uint64_t frames = 0;

  bool operator==(const WalExtent&) const = default;
};

// As of now: what was recovered, and what was committed since. No frames before a connection has
// looked. Never suspends.
WalExtent wal_extent(SqliteFiles& files);

// Whether the file begins with a header that fits its checksum: SQLite takes a file without one for
// empty. Suspends.
Result<bool> has_wal_header(SqliteFiles& files);

struct WalFrame {
  std::uint32_t page = 0;  // It is 0 for a frame that is damaged, or has another salt.
  bool commits = false;
  std::uint64_t offset = 0;  // The page begins here in the file,
  std::uint64_t hash = 0;    // and has this XXH3.
};

// Checks each frame by itself, whereas SQLite stops at the first bad one. Without a salt, it takes
// that of the header. Suspends. Errors: those of the file.
Result<std::vector<WalFrame>> read_wal_frames(File& file, std::optional<std::uint64_t>& salt,
                                              Pacer& pacer);

}  // namespace keelson
