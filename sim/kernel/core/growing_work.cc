// Tested by tests/tools/test_self_timing.py.
#include "sim/kernel/core/growing_work.h"

#include <algorithm>
#include <ctime>
#include <utility>

#include "sim/tripwire/tripwire.h"

namespace keelson::packaged {

Duration real_processor_time(pid_t process) {
  const sim::TripwireLifted lifted;
  clockid_t clock = 0;
  timespec time = {};
  if (clock_getcpuclockid(process, &clock) == 0) (void)clock_gettime(clock, &time);
  return std::chrono::seconds(time.tv_sec) + Duration(time.tv_nsec);
}

Duration GrowingWork::on_look(Duration total, Instant now) {
  using namespace std::chrono_literals;
  constexpr Duration kLongestBetweenLooks = 400ms;
  const Duration used =
      std::clamp<Duration>(total - std::exchange(total_, total), 0s, kLongestBetweenLooks);
  if (now - began_ > 200ms) {
    began_ = now;
    computed_ = round_ = longest_round_ = {};
    rounds_ = records_ = 0;
  }
  if (std::exchange(has_read_clock_, false)) {
    ++rounds_;
    if (round_ > longest_round_) ++records_;
    longest_round_ = std::max(longest_round_, std::exchange(round_, 0s));
  }
  round_ += used;
  computed_ += used;
  return rounds_ > 0 ? used : 0s;
}

bool GrowingWork::seems_endless() const {
  using namespace std::chrono_literals;
  constexpr int kLeastRecords = 6;
  return computed_ >= 20s && records_ >= kLeastRecords &&
         round_ > std::max<Duration>(longest_round_, 1s);
}

}  // namespace keelson::packaged
