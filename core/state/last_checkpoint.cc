// Tested by tests/core/state/damaged_database_test.cc.
#include "core/state/last_checkpoint.h"

#include "core/base/packed.h"

namespace keelson::kv {

auto members_of(Any<GroupRow> auto& row) {
  return members(row.store, row.label.index, row.label.term, row.configuration, row.digest);
}

auto members_of(Any<LastCheckpoint> auto& last) {
  return members(last.wal.salt, last.wal.frames, last.pages_root, last.use.count, last.use.free,
                 last.groups);
}

constexpr BytesView kCheckpointFormat = "KELCHK1\n";

std::optional<LastCheckpoint> LastCheckpoint::decode(BytesView file) {
  if (!file.starts_with(kCheckpointFormat)) return std::nullopt;
  LastCheckpoint last;
  BytesView rest = file.substr(kCheckpointFormat.size());
  if (!take_packed(rest, last) || !file.starts_with(last.encode())) return std::nullopt;
  return last;
}

Bytes LastCheckpoint::encode() const {
  Bytes bytes = Bytes(kCheckpointFormat) + packed(*this);
  append_u64(bytes, hash64(bytes));
  return bytes;
}

}  // namespace keelson::kv
