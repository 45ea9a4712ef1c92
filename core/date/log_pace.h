// LogPace: the wall clock that timestamps follow.
//
// Timestamps never go back. If they are a few seconds ahead of the date, as after an election, they
// slow down until it has caught up (core/kv/hlc.h). If a wrong clock has left them days ahead, that
// would stretch every delay for days. This clock then goes on from the ceiling, at nearly the true
// rate.
#pragma once

#include <cstdint>

#include "core/date/dates.h"
#include "core/kv/hlc.h"

namespace keelson::date {

class LogPace final : public Clock {
 public:
  // `date` outlives this object. A ceiling is `ahead` of the time at which it was proposed.
  LogPace(const Clock& date, Duration ahead) : date_(date), ahead_(ahead), since_(date.now()) {}

  Instant now() const override { return date_.now(); }
  std::int64_t wall_ms() const override {
    const std::int64_t date_ms = for_log(date_);
    const kv::Timestamp log = continued();
    return ms_of(log - 2 * ahead_) > date_ms ? ms_of(log) : date_ms;
  }

  void note_ceiling(kv::Timestamp ceiling) {
    if (ceiling - ahead_ <= continued()) return;
    reached_ = ceiling - ahead_;
    since_ = now();
  }

 private:
  // It is a little slow, so that the date catches up in the end, however the clocks drift.
  kv::Timestamp continued() const { return reached_ + (now() - since_) / 128 * 127; }

  const Clock& date_;
  const Duration ahead_;
  kv::Timestamp reached_;
  Instant since_;
};

}  // namespace keelson::date
