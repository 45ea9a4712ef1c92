// BatchSendings: decides how a node may send one batch next, so that the batch acts at most once.
//
// A *dated* sending says when the batch was first sent. A leader runs it only if its ring of tokens
// reaches back to that time. The first sending is dated too, because it may arrive last. An undated
// sending may act whenever it arrives, so if its answer is lost, the node only asks for the
// outcome.
#pragma once

#include <cstdint>

#include "core/base/result.h"
#include "core/kv/hlc.h"

namespace keelson::kv {

// A leader refuses a dated sending with this code. That sending has done nothing.
inline constexpr ErrorCode kTokenIsForgotten = ErrorCode::unsupported;

class BatchSendings {
 public:
  enum class Leader : std::uint8_t { self, peer };

  struct Sending {
    bool only_asks = false;
    Timestamp first_sent = {};  // It is 0 in an undated sending.

    bool operator==(const Sending&) const = default;
  };

  // REQUIRES: no leader stamps a batch that is sent now with a time before `now`, which is not 0.
  Sending next(Leader leader, Timestamp now);
  // The last sending has failed. Returns true if the next one should follow at once.
  bool on_failure(ErrorCode code);

 private:
  Timestamp first_sent_;
  bool may_have_acted_ = false;
  bool may_act_at_any_time_ = false;
  int dates_refused_ = 0;
};

}  // namespace keelson::kv
