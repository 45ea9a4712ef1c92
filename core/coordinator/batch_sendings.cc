// Tested by tests/core/coordinator/batch_sendings_test.cc.
#include "core/coordinator/batch_sendings.h"

#include "core/base/check.h"
#include "core/coordinator/ask_leader.h"

namespace keelson::kv {

namespace {

// The first refusal corrects a clock that is behind. After the second, the way to the leader takes
// longer than its ring lasts, and only an undated sending can get through.
constexpr int kDatesRefusedMax = 2;

}  // namespace

BatchSendings::Sending BatchSendings::next(Leader leader, Timestamp now) {
  CHECK(now != Timestamp());
  if (may_have_acted_) {
    if (may_act_at_any_time_) return {.only_asks = true};
    CHECK(first_sent_ != Timestamp());
    return {.first_sent = first_sent_};
  }
  first_sent_ = now;
  const bool is_dated = leader == Leader::peer && dates_refused_ < kDatesRefusedMax;
  // This node's own proposal is in the log before any later sending, or never.
  may_act_at_any_time_ = !is_dated && leader != Leader::self;
  return {.first_sent = is_dated ? first_sent_ : Timestamp()};
}

bool BatchSendings::on_failure(ErrorCode code) {
  may_have_acted_ = may_have_acted_ || may_have_happened(code);
  return code == kTokenIsForgotten && !may_have_acted_ && ++dates_refused_ <= kDatesRefusedMax;
}

}  // namespace keelson::kv
