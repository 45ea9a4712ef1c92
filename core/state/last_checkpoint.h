// The file state/CHECKPOINT: the last moment at which the database file was whole without its -wal
// file. Only a recovery reads it (damaged_pages.h). For the state store alone.
//
//   file  = "KELCHK1\n" wal_salt:u64 wal_frames:u64 pages_root:u64 pages:u32 count:u64 free:u32*
//           count:u64 group* checksum:u64        little-endian; XXH3 of all before it
//   group = id:u64 store:u64 index:u64 term:u64 configuration digest:u64
//
// It is overwritten in place, and an older content stays true. Releases up to 0.8.0 neither write
// nor read it. Their directories get it with the next checkpoint.
#pragma once

#include <map>
#include <optional>

#include "core/state/state_unsaved.h"
#include "core/storage/sqlite_pages.h"
#include "core/storage/sqlite_wal.h"

namespace keelson::kv {

struct LastCheckpoint {
  static constexpr const char* kName = "CHECKPOINT";

  // Returns nothing if the bytes are damaged, or of another format.
  static std::optional<LastCheckpoint> decode(BytesView file);
  Bytes encode() const;

  WalExtent wal;  // These frames were copied.
  std::uint64_t pages_root = 0;
  PageUse use;
  std::map<GroupId, GroupRow> groups;  // No page is older than these labels.
};

}  // namespace keelson::kv
