// The shared object that packaged programs find in the place of the kernel's vDSO. It stands alone:
// no C library, no relocations.
#include <sys/syscall.h>
#include <sys/time.h>

#include <ctime>

#include "sim/kernel/vdso/clock_page.h"

namespace {

constexpr std::int64_t kSecond = 1'000'000'000;

long system_call(long number, long first, void* second) {
  long result = number;
  __asm__ volatile("syscall" : "+a"(result) : "D"(first), "S"(second) : "rcx", "r11", "memory");
  return result;
}

std::int64_t now(bool is_wall) {
  auto* const page = reinterpret_cast<keelson::packaged::ClockPage*>(  // NOLINT: a fixed address.
      keelson::packaged::kClockPageAddress);
  if (page->now > page->turn_end) system_call(SYS_sched_yield, 0, nullptr);
  keelson::packaged::read_clock(*page);
  return page->now + (is_wall ? page->to_wall : 0);
}

}  // namespace

extern "C" {

int __vdso_clock_gettime(clockid_t clock, struct timespec* time) {
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
  const bool is_monotonic = clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_RAW ||
                            clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_BOOTTIME;
  if (!is_wall && !is_monotonic)
    return static_cast<int>(system_call(SYS_clock_gettime, clock, time));
  const std::int64_t ns = now(is_wall);
  time->tv_sec = ns / kSecond;
  time->tv_nsec = ns % kSecond;
  return 0;
}

int __vdso_gettimeofday(struct timeval* time, void* /*zone*/) {
  if (time == nullptr) return 0;
  const std::int64_t ns = now(true);
  time->tv_sec = ns / kSecond;
  time->tv_usec = ns % kSecond / 1000;
  return 0;
}

long __vdso_time(long* time) {
  const long seconds = now(true) / kSecond;
  if (time != nullptr) *time = seconds;
  return seconds;
}

int __vdso_clock_getres(clockid_t clock, struct timespec* grain) {
  return static_cast<int>(system_call(SYS_clock_getres, clock, grain));
}

long __vdso_getcpu(unsigned* processor, unsigned* node, void* /*cache*/) {
  const auto* const page = reinterpret_cast<keelson::packaged::ClockPage*>(  // NOLINT: as above.
      keelson::packaged::kClockPageAddress);
  if (processor != nullptr) *processor = page->processor;
  if (node != nullptr) *node = 0;
  return 0;
}

// The simulator has a thread make its own calls here.
__asm__(
    ".globl __vdso_system_call\n"
    ".type __vdso_system_call, @function\n"
    "__vdso_system_call:\n"
    "  syscall\n"
    "  ud2\n"
    ".size __vdso_system_call, .-__vdso_system_call\n");
}
