// Tested by tests/core/state/snapshot_cut_test.cc and tests/core/node/backup_test.cc.
#include "core/state/snapshot_cut.h"

#include <algorithm>
#include <variant>

#include "core/base/check.h"
#include "core/kv/command.h"
#include "core/kv/history_rows.h"
#include "core/kv/rows.h"
#include "core/state/snapshot_content.h"
#include "core/state/snapshot_format.h"

namespace keelson::kv {

namespace {

using snapshot::malformed;

// A transaction that has only read something here may be left: nothing comes of it. Nor does a
// backup wait for one that writes only its token here.
bool writes_something(BytesView prepared_row, const std::vector<GroupId>& absent) {
  const auto stamped = decode_command(prepared_row);
  const Prepare* const prepare = stamped ? std::get_if<Prepare>(&stamped->command) : nullptr;
  if (prepare == nullptr) return true;
  const auto is_token = [](const Mutation& row) { return row.key.starts_with(kTokenRows); };
  return !std::ranges::all_of(prepare->mutations, is_token) &&
         std::ranges::count(absent, prepare->primary) == 0;
}

}  // namespace

Result<void> SnapshotCut::put(BytesView bytes, Bytes& out) {
  rest_.append(bytes);
  BytesView left = rest_;
  while (!left.empty()) {
    const std::uint64_t checksum_before = checksum_;
    TRY(std::optional<snapshot::Record> record, snapshot::take(left, checksum_));
    if (!record) break;
    if (auto* const end = std::get_if<snapshot::End>(&*record)) {
      if (end->checksum != checksum_before) return malformed("its checksum is wrong");
      while (!old_.empty()) append_old(out);  // Where there are no tokens.
      end->checksum = cut_checksum_;
    }
    TRY(take(*record, out));
  }
  rest_.erase(0, rest_.size() - left.size());
  return {};
}

Result<void> SnapshotCut::take(const snapshot::Record& record, Bytes& out) {
  if (const auto* const key = std::get_if<snapshot::Key>(&record)) return take_key(*key, out);
  if (const auto* const header = std::get_if<snapshot::Header>(&record)) {
    const Bytes origin = SnapshotOrigin::encode(cluster_);
    snapshot::Header named = *header;
    if (cluster_.value != 0) named.configuration = origin;
    snapshot::append(out, named, cut_checksum_);
    return {};
  }
  // After the header come the keys, and after these the tokens.
  while (!old_.empty()) append_old(out);
  snapshot::append(out, record, cut_checksum_);
  return {};
}

Result<void> SnapshotCut::take_key(const snapshot::Key& key, Bytes& out) {
  if (key.key.starts_with(kHistoryRows)) return remember(key);
  if (key.key.starts_with(kRecordRows)) return {};
  const bool is_later = Timestamp(key.version) > at_;
  if (key.key.starts_with(kPreparedRows)) {
    if (is_later || !writes_something(key.value, absent_)) return {};
    return malformed("a transaction was under way when it was cut");
  }
  append_old_before(key.key, out);
  if (!is_user_key(key.key) || !is_later) {
    snapshot::append(out, key, cut_checksum_);
  } else if (!old_.empty() && old_.begin()->first == key.key) {
    append_old(out);
  }
  return {};
}

Result<void> SnapshotCut::remember(const snapshot::Key& row) {
  if (Timestamp(row.version) > at_) return {};
  auto old = parse_history_row(row.key);
  if (!old) return malformed("an old version's row");
  // Mirrors have old versions too, but no restored cluster reads them.
  if (old->end <= at_ || !is_user_key(old->key)) return {};
  Row kept{{}, {Bytes(row.value), row.version}, row.is_lost};
  const bool is_only_one = old_.emplace(std::move(old->key), std::move(kept)).second;
  CHECK(is_only_one);  // A version begins when the one before it ends.
  return {};
}

// Keys that were removed since.
void SnapshotCut::append_old_before(BytesView key, Bytes& out) {
  while (!old_.empty() && old_.begin()->first < key) append_old(out);
}

void SnapshotCut::append_old(Bytes& out) {
  CHECK(!old_.empty());
  const auto& [key, old] = *old_.begin();
  CHECK(Timestamp(old.value.version) <= at_);
  snapshot::append(out, snapshot::Key{old.value.version, key, old.value.value, old.is_lost},
                   cut_checksum_);
  old_.erase(old_.begin());
}

}  // namespace keelson::kv
