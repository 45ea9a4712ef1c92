// Tested by tests/admin/sessions_test.cc.
#include "admin/login/revoked_sessions.h"

#include <algorithm>

#include "core/kv/key_range.h"
#include "core/kv/spread.h"

namespace keelson::admin {

namespace {

constexpr std::string_view kRows = "sessions/revoked/";
constexpr std::size_t kSeenMax = 1024;
constexpr std::size_t kExpiredAtOnce = 100;

Bytes row_key(std::string_view id) {
  return kv::spread("sessions/revoked") + Bytes(kRows) + Bytes(id);
}

}  // namespace

SessionState RevokedSessions::look_up(const std::string& id, Deadline deadline) {
  const auto seen = seen_.find(id);
  if (seen != seen_.end()) {
    const bool is_fresh = clock_.now() < seen->second.at + kLookInterval;
    const SessionState state = seen->second.state;
    if (state == SessionState::revoked || (state == SessionState::valid && is_fresh)) return state;
  }
  const Instant begun = clock_.now();
  const auto rows = store_.get({row_key(id)}, deadline);
  const SessionState state = !rows           ? SessionState::unknown
                             : rows->front() ? SessionState::revoked
                                             : SessionState::valid;
  if (seen_.size() >= kSeenMax) seen_.clear();
  Seen& now = seen_[id];
  // Somebody may have logged out here while this call was waiting.
  if (now.state != SessionState::revoked) now = {begun, state};
  return now.state;
}

Result<void> RevokedSessions::revoke(const std::string& id, std::int64_t expires_at,
                                     Deadline deadline) {
  Bytes value;
  append_u64(value, static_cast<std::uint64_t>(expires_at));
  kv::Batch batch{.token = random_.identifier()};
  batch.mutations.push_back({row_key(id), std::move(value)});
  const Bytes first = row_key("");
  const auto rows =
      store_.scan({.from = first, .to = kv::end_of(first), .rows_limit = kExpiredAtOnce}, deadline);
  for (const kv::ScannedRow& row : rows ? rows->rows : std::vector<kv::ScannedRow>()) {
    const bool is_ours = row.key != row_key(id) && row.value.value.size() == sizeof(std::uint64_t);
    const auto now = static_cast<std::uint64_t>(clock_.wall_ms() / 1000);
    // A day more, in case a clock goes wrong.
    if (is_ours && read_u64(row.value.value) + 86'400 < now) {
      batch.mutations.push_back({row.key, std::nullopt});
    }
  }
  const auto done = store_.execute(std::move(batch), deadline);
  if (!done) return done.error();
  if (seen_.size() >= kSeenMax) seen_.clear();
  seen_[id] = {clock_.now(), SessionState::revoked};
  return {};
}

}  // namespace keelson::admin
