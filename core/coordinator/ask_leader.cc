// Tested by tests/core/coordinator/ask_leader_test.cc.
#include "core/coordinator/ask_leader.h"

namespace keelson::kv {

bool may_have_happened(ErrorCode code) {
  return code == ErrorCode::timed_out || code == ErrorCode::connection_lost;
}

std::optional<ErrorCode> ask_leader(LeaderView& view, GroupId group, Effect effect,
                                    const Attempt& attempt, Deadline deadline,
                                    Correction correction) {
  bool is_unknown = false;
  while (true) {
    const std::optional<NodeId> leader = view.leader_of(group);
    const std::optional<ErrorCode> refused = attempt(leader);
    if (!refused) return std::nullopt;
    const bool was_lost = may_have_happened(*refused);
    // A later refusal says nothing about what an earlier attempt may have done.
    is_unknown = is_unknown || (was_lost && effect != Effect::none);
    const bool is_over =
        was_lost ? effect == Effect::each_time
                 : *refused != ErrorCode::not_leader && *refused != ErrorCode::unavailable;
    if (leader && (was_lost || !is_over) && correction == Correction::by_view) {
      view.correct(group, *leader, *refused, deadline);
    }
    if (!is_over && view.wait_for_leader(group, deadline)) continue;
    if (is_unknown) return ErrorCode::timed_out;
    return is_over ? *refused : ErrorCode::unavailable;
  }
}

}  // namespace keelson::kv
