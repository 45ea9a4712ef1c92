// MessageAges: says which messages a queue may have deleted, in a run in which days pass.
//
// A message's age counts from the true date of its send, whatever the node has stamped it with.
#pragma once

#include <cstdint>
#include <map>

#include "sim/world.h"

namespace keelson::scenarios {

// A queue keeps a message for four days by default.
inline constexpr std::int64_t kDefaultRetentionMs = 4LL * 24 * 3600 * 1000;

class MessageAges {
 public:
  // The caller has seen a replica apply an entry.
  void note_date(const sim::World& world);

  // The message's send began at `sent`. `today_ms` comes from the wall clock of a client.
  bool may_have_expired(sim::TrueTime sent, std::int64_t today_ms) const;

 private:
  // It says for each true date when an entry was first applied at it. It only has leaps.
  std::map<sim::TrueTime, std::int64_t> dates_ms_;
};

}  // namespace keelson::scenarios
