// Tested by tests/sim/kernel/program_test.cc and tests/sim/kernel/both/signal_checks.py.
#include "sim/kernel/core/clocks.h"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/tracing/tracee.h"

// The shared object of sim/kernel/vdso, which lies in this library.
extern "C" const char _binary_vdso_so_start[];
extern "C" const char _binary_vdso_so_end[];

namespace keelson::packaged {

namespace {

constexpr Duration kTimeOfRead = std::chrono::nanoseconds(50);
// So far ahead of the machine's clock a thread may run before it sleeps.
constexpr Duration kMostAhead = std::chrono::microseconds(200);

}  // namespace

Clocks::Clocks(Env& env) : env_(env), file_(memfd_create("clocks", MFD_CLOEXEC)) {
  const auto size = static_cast<std::size_t>(_binary_vdso_so_end - _binary_vdso_so_start);
  CHECK(file_ >= 0 && size <= kPageBytes);
  CHECK(ftruncate(file_, 2 * kPageBytes) == 0);
  CHECK(pwrite(file_, _binary_vdso_so_start, size, 0) == static_cast<ssize_t>(size));
  void* const place =
      mmap(nullptr, kPageBytes, PROT_READ | PROT_WRITE, MAP_SHARED, file_, kPageBytes);
  CHECK(place != MAP_FAILED);
  page_ = static_cast<ClockPage*>(place);
  page_->now = env.clock.now().ns;
  page_->per_read = kTimeOfRead.count();
  begin_turn();
}

Clocks::~Clocks() {
  munmap(page_, kPageBytes);
  close(file_);
}

Instant Clocks::now() const {
  return {std::max(page_->now, env_.clock.now().ns)};
}

Duration Clocks::now_by(clockid_t clock) const {
  const bool is_wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE ||
                       clock == CLOCK_REALTIME_ALARM || clock == CLOCK_TAI;
  return Duration(now().ns + (is_wall ? page_->to_wall : 0));
}

Deadline Clocks::in(Duration span) const {
  if (span.count() > INT64_MAX - now().ns) return Deadline::never();
  return {now() + std::max(span, Duration::zero())};
}

Deadline Clocks::when(clockid_t clock, Duration at) const {
  return at == Duration::max() ? Deadline::never() : in(at - now_by(clock));
}

void Clocks::begin_turn() {
  page_->now = now().ns;
  page_->turn_end = page_->now + kMostAhead.count();
  // The machine's wall clock counts milliseconds. Within one of them the old difference holds.
  constexpr std::int64_t kGrainNs = 1'000'000;
  const std::int64_t to_wall = env_.clock.wall_ms() * kGrainNs - env_.clock.now().ns;
  if (std::max(to_wall, page_->to_wall) - std::min(to_wall, page_->to_wall) > kGrainNs) {
    page_->to_wall = to_wall;
  }
}

void Clocks::end_turn() {
  const Instant present = {page_->now};
  if (present - env_.clock.now() > kMostAhead) env_.scheduler.sleep_until(present);
}

ProcessorClock processor_clock(const Thread& caller, clockid_t clock) {
  if (clock >= 0 && clock != CLOCK_PROCESS_CPUTIME_ID && clock != CLOCK_THREAD_CPUTIME_ID) {
    return nullptr;
  }
  constexpr int kOfThread = 4;
  const bool is_of_thread = clock < 0 ? (clock & kOfThread) != 0 : clock == CLOCK_THREAD_CPUTIME_ID;
  const int named = clock < 0 ? ~(clock >> 3) : 0;
  const int own = is_of_thread ? caller.id : caller.process.id;
  const int id = named != 0 ? named : own;
  return [kernel = &caller.kernel, is_of_thread, id]() -> std::optional<Duration> {
    if (const Thread* const thread = kernel->find_thread(id)) {
      return is_of_thread ? thread->processor_time : thread->process.processor_time;
    }
    // The first thread of a process may end before the others.
    const Process* const process = is_of_thread ? nullptr : kernel->find_process(id);
    if (process == nullptr) return std::nullopt;
    return process->processor_time;
  };
}

}  // namespace keelson::packaged
