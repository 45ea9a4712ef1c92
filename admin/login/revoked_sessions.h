// RevokedSessions: which sessions were ended by a logout, on all nodes of the cluster.
//
//   key   = spread("sessions/revoked") "sessions/revoked/" id
//   value = u64: the second since 1970 when it expires
//
// The row is there until the session would have expired anyway. Nodes remember what they read: a
// session that was ended elsewhere is refused within kLookInterval.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "core/kv/store.h"
#include "core/runtime/random.h"

namespace keelson::admin {

enum class SessionState {
  valid,
  revoked,
  unknown,  // The store cannot be read now, and this node has not heard of a logout.
};

class RevokedSessions {
 public:
  static constexpr Duration kLookInterval = std::chrono::seconds(1);

  // The references outlive this object.
  RevokedSessions(const Clock& clock, RandomSource& random, kv::Store& store)
      : clock_(clock), random_(random), store_(store) {}

  SessionState look_up(const std::string& id, Deadline deadline);

  // Takes rows of expired sessions away, too. Errors: unavailable (the session goes on), timed_out
  // (nobody knows).
  Result<void> revoke(const std::string& id, std::int64_t expires_at, Deadline deadline);

 private:
  struct Seen {
    Instant at;
    SessionState state = SessionState::valid;
  };

  const Clock& clock_;
  RandomSource& random_;
  kv::Store& store_;
  std::map<std::string, Seen> seen_;  // Bounded; a revoked session stays revoked.
};

}  // namespace keelson::admin
