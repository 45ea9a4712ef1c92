// Tested by tests/core/node/damage_merge_test.cc.
#include "core/node/gap_guard.h"

#include <algorithm>

#include "core/kv/accepted_loss.h"
#include "core/kv/lost_value.h"
#include "core/node/key_owner.h"
#include "core/recovery/doubts.h"

namespace keelson {

namespace {

Error reached_gap() {
  return {kv::kValueIsLost, kv::stopped_at_loss("This range of keys")};
}

}  // namespace

// The usual path keeps no copy of the keys.
Result<GapGuard::Values> GapGuard::get(std::vector<Bytes> keys, Deadline deadline) {
  if (losses_.may_have_gaps()) return get_checked(keys, deadline);
  auto values = store_.get(std::move(keys), deadline);
  if (losses_.may_have_gaps()) values = Error{ErrorCode::unavailable, "a recovery has begun"};
  return values;
}

Result<GapGuard::Values> GapGuard::get_checked(const std::vector<Bytes>& keys, Deadline deadline) {
  TRY(Values values, store_.get(keys, deadline));
  for (std::size_t i = 0; i < keys.size(); ++i) {
    if (!holds_client_data(keys[i])) continue;
    TRY(const recovery::Gaps gaps, losses_.gaps_in(recovery::range_of_key(keys[i]), deadline));
    const bool is_rewritten = values[i] && values[i]->version > gaps.version;
    if (!gaps.ranges.empty() && !is_rewritten) return reached_gap();
  }
  return values;
}

Result<kv::ScanReply> GapGuard::scan(kv::ScanRequest request, Deadline deadline) {
  const Bytes from = request.from;
  // A write that replaces a lost row asks only for its version (core/aws/lost_rows.h).
  const bool is_for_version = request.value_octets == 0 && request.to == from + '\0';
  TRY(kv::ScanReply reply, store_.scan(std::move(request), deadline));
  if (!losses_.may_have_gaps() || is_for_version || owner_of(from).kind == KeyOwner::Kind::none) {
    return reply;
  }
  TRY(const recovery::Gaps gaps, losses_.gaps_in({from, reply.covered_to}, deadline));
  for (const kv::KeyRange& gap : gaps.ranges) {
    const auto fills_it = [&](const kv::ScannedRow& row) {
      return row.value.version > gaps.version && gap == recovery::range_of_key(row.key);
    };
    if (std::ranges::none_of(reply.rows, fills_it)) return reached_gap();
  }
  return reply;
}

}  // namespace keelson
