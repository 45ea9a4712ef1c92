// Tested by tests/core/coordinator/leader_patience_test.cc and the scenario watched_cluster.
#include "core/coordinator/leader_patience.h"

#include <algorithm>

#include "core/base/check.h"

namespace keelson::kv {

Deadline LeaderPatience::on_no_leader(GroupId group, const View& view, Instant begun, Instant now) {
  CHECK(begun <= now);
  if (election_timeout_ == Duration::zero()) return Deadline::never();
  // A silent leader loses its session within this time, and an election begins within it.
  const Duration round = 2 * election_timeout_;
  const Outage fresh{.view = view, .since = now, .seen_at = now};
  Outage& outage = outages_.try_emplace(group, fresh).first->second;
  CHECK(outage.since <= outage.seen_at);
  // The group may have had a leader while no request looked.
  if (now - outage.seen_at > round) outage = fresh;
  if (view.term > outage.view.term || view.connected > outage.view.connected) {
    outage.since = now;
    outage.had_news = true;
  }
  // An attempt that has taken more than a round began with a leader that was only slow.
  if (!outage.had_news) outage.since = std::min(outage.since, std::max(begun, now - round));
  outage.view = view;
  outage.seen_at = now;
  // A quorum may need a second round, after a split vote. Without one, all nodes may be apart for
  // some seconds, and no other would serve the request. But its retry must still have time.
  return {outage.since + round + (view.has_quorum ? round : round * 7 / 8)};
}

}  // namespace keelson::kv
