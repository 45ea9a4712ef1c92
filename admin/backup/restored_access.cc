// Tested by tests/real/access/test_required_keys.py.
#include "admin/backup/restored_access.h"

#include <utility>

#include "core/access/records.h"
#include "core/base/check.h"
#include "core/state/snapshot_format.h"

namespace keelson::admin {

// A record that cannot be read does not stop the restore.
Result<void> RestoredAccess::add(BytesView records, std::int64_t now_ms) {
  const Bytes user_rows = access::user_row({}), session_rows = access::session_row({});
  std::uint64_t checksum = 0;
  while (!records.empty()) {
    TRY(const auto record, kv::snapshot::take(records, checksum));
    CHECK(record.has_value());
    const auto* const row = std::get_if<kv::snapshot::Key>(&*record);
    if (row == nullptr || row->is_lost) continue;
    if (row->key.starts_with(session_rows)) {
      const auto session = access::SessionRecord::decode(row->value);
      if (session && session->ends_ms > now_ms) ++sessions;
    } else if (row->key.starts_with(user_rows)) {
      const auto stored = access::UserRecord::decode(row->value);
      if (!stored) continue;
      User user{stored->name, stored->is_disabled};
      for (const access::AccessKey& key : stored->keys) user.access_keys.push_back(key.id);
      users.push_back(std::move(user));
    }
  }
  return {};
}

}  // namespace keelson::admin
