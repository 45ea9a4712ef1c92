// ClockPage: what the clocks of packaged programs say. The simulator fills it before a thread runs,
// and the functions that a program finds in the place of the kernel's vDSO read it.
#pragma once

#include <cstdint>

namespace keelson::packaged {

struct ClockPage {
  std::int64_t now;         // Nanoseconds of CLOCK_MONOTONIC.
  std::int64_t to_wall;     // CLOCK_REALTIME is so much ahead of it.
  std::int64_t per_read;    // Each look at a clock takes so long, so a loop that waits for it ends.
  std::int64_t turn_end;    // After this time a look is a system call, so that other threads run.
  char scratch[4000];       // Holds arguments of the simulator's own calls in the program.
  std::int64_t reads;       // The running thread has read a clock this often since its last call.
  bool may_read_slowly;     // Its process has not had the slow reads for a while.
  std::uint32_t processor;  // getcpu() returns this.
};

// Computing takes no time here, so a loop that doubles its work until the clock has moved would
// never end. Instead, reads in a row take longer and longer: up to 2.5 us, and now and then up to 3
// ms.
inline constexpr std::int64_t kLastQuickRead = 26;
[[gnu::always_inline]] inline void read_clock(ClockPage& page) {
  constexpr std::int64_t kFirstGrowingRead = 14, kLastSlowRead = 47, kSteadyNs = 2500;
  const std::int64_t nth = ++page.reads;
  if (nth < kFirstGrowingRead) {
    page.now += page.per_read;
  } else if (nth < kLastQuickRead || (page.may_read_slowly && nth <= kLastSlowRead)) {
    page.now += page.per_read << (nth - kFirstGrowingRead) / 2;
  } else {
    page.now += kSteadyNs;
  }
}

// Where each process has its own vDSO and this page: see tracing/memory.h.
inline constexpr std::uint64_t kVdsoAddress = 0x7ffff7f00000;
inline constexpr std::uint64_t kClockPageAddress = 0x7ffff7f10000;

}  // namespace keelson::packaged
