// Stands in front of the C library's locks, waits and ids. A fiber of ordinary code then waits in
// simulated time, and the other fibers go on. Tested by tests/tools/gtest/test_ordinary_code.py.
#include <linux/futex.h>
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <climits>
#include <cstdarg>

#include "core/base/check.h"
#include "sim/tripwire/interposing.h"
#include "sim/tripwire/real_ids.h"
#include "sim/tripwire/system_calls.h"

namespace keelson::sim {

namespace {

using Holder = StandIn::Holder;
using Limit = StandIn::Limit;

// A static with a guard would not do, because that guard waits by syscall().
template <auto kOurs>
auto real(const char* name) {
  static constinit std::atomic<void*> found = nullptr;
  if (found.load(std::memory_order_relaxed) == nullptr) found = hidden_function(name);
  return reinterpret_cast<decltype(kOurs)>(found.load(std::memory_order_relaxed));
}

#define KEELSON_REAL(function) keelson::sim::real<&::function>(#function)

Limit limit_by(clockid_t clock, const timespec* until) {
  if (until == nullptr) return std::nullopt;
  return limit_at(simulated_clock(clock).value_or(StandIn::ClockKind::monotonic), *until);
}

void wake(const void* address, int most = INT_MAX) {
  if (StandIn* const stand_in = any_stand_in()) stand_in->wake(address, most);
}

// --- mutexes ---

bool is_locked(const pthread_mutex_t* mutex) {
  return __atomic_load_n(&mutex->__data.__lock, __ATOMIC_RELAXED) != 0;
}

bool is_held_by_this_thread(const pthread_mutex_t* mutex) {
  return is_locked(mutex) &&
         __atomic_load_n(&mutex->__data.__owner, __ATOMIC_RELAXED) == real_thread_id();
}

int kind_of(const pthread_mutex_t* mutex) {
  return mutex->__data.__kind & 3;
}

// A real process takes its locks with it, but all simulated ones share the program's globals.
int try_mutex(StandIn& stand_in, pthread_mutex_t* mutex) {
  const Holder holder = stand_in.holder_of(mutex);
  if (holder == Holder::other_fiber) {
    stand_in.check_sharing(mutex);
    return EBUSY;
  }
  while (holder == Holder::dead_process && is_held_by_this_thread(mutex))
    CHECK(KEELSON_REAL(pthread_mutex_unlock)(mutex) == 0);
  const int error = KEELSON_REAL(pthread_mutex_trylock)(mutex);
  if (error == 0) stand_in.take_lock(mutex);
  return error;
}

int lock_mutex(StandIn& stand_in, pthread_mutex_t* mutex, const Limit& limit) {
  while (true) {
    if (const int error = try_mutex(stand_in, mutex); error != EBUSY) return error;
    if (stand_in.holder_of(mutex) == Holder::this_fiber) {
      if (kind_of(mutex) == PTHREAD_MUTEX_ERRORCHECK) return EDEADLK;
      if (!limit) trip_if_armed("pthread_mutex_lock of a mutex that the caller holds");
    }
    if (stand_in.wait_for_lock(mutex, limit)) continue;
    CHECK(limit.has_value());  // A caller without a limit would go on as if it had the mutex.
    return ETIMEDOUT;
  }
}

int wait_for_signal(StandIn& stand_in, pthread_cond_t* condition, pthread_mutex_t* mutex,
                    const Limit& limit) {
  if (const int error = pthread_mutex_unlock(mutex)) return error;
  const bool is_woken = stand_in.wait(condition, limit);
  if (const int error = lock_mutex(stand_in, mutex, std::nullopt)) return error;
  CHECK(is_woken || limit);
  return is_woken ? 0 : ETIMEDOUT;
}

// --- other locks ---

using TryToShare = int (*)(pthread_rwlock_t*);

int try_share(StandIn& stand_in, pthread_rwlock_t* lock, TryToShare attempt) {
  int error = attempt(lock);
  for (; error == EBUSY && stand_in.drop_dead_share(lock); error = attempt(lock))
    CHECK(KEELSON_REAL(pthread_rwlock_unlock)(lock) == 0);
  if (error == 0) stand_in.take_share(lock);
  if (error == EBUSY) stand_in.check_sharing(lock);
  return error;
}

int lock_share(StandIn& stand_in, pthread_rwlock_t* lock, const Limit& limit, TryToShare attempt) {
  while (true) {
    if (const int error = try_share(stand_in, lock, attempt); error != EBUSY) return error;
    if (!stand_in.wait_for_lock(lock, limit)) return ETIMEDOUT;
  }
}

int lock_to_read(StandIn& stand_in, pthread_rwlock_t* lock, const Limit& limit) {
  return lock_share(stand_in, lock, limit, KEELSON_REAL(pthread_rwlock_tryrdlock));
}

int lock_to_write(StandIn& stand_in, pthread_rwlock_t* lock, const Limit& limit) {
  return lock_share(stand_in, lock, limit, KEELSON_REAL(pthread_rwlock_trywrlock));
}

int as_errno(int error) {
  if (error == 0) return 0;
  errno = error;
  return -1;
}

int take_from(StandIn& stand_in, sem_t* semaphore, const Limit& limit) {
  while (sem_trywait(semaphore) != 0) {
    if (errno != EAGAIN) return -1;
    if (!stand_in.wait(semaphore, limit)) return as_errno(ETIMEDOUT);
  }
  return 0;
}

class HeldLock {
 public:
  HeldLock(StandIn& stand_in, const void* address) : stand_in_(stand_in), address_(address) {
    while (stand_in.holder_of(address) == Holder::other_fiber)
      CHECK(stand_in.wait_for_lock(address, std::nullopt));
    stand_in.take_lock(address);
  }
  ~HeldLock() { (void)stand_in_.give_up_lock(address_); }
  HeldLock(const HeldLock&) = delete;
  HeldLock& operator=(const HeldLock&) = delete;

 private:
  StandIn& stand_in_;
  const void* const address_;
};

// libstdc++ builds futures, latches, semaphores and the waits of atomics on this call. Returns
// nothing if the kernel is to get it.
std::optional<long> use_futex(const long (&arguments)[6]) {
  // NOLINTBEGIN(performance-no-int-to-ptr)
  const auto* const word = reinterpret_cast<const std::uint32_t*>(arguments[0]);
  const auto* const time = reinterpret_cast<const timespec*>(arguments[3]);
  // NOLINTEND(performance-no-int-to-ptr)
  const auto flags = static_cast<int>(arguments[1]);
  const int command = flags & FUTEX_CMD_MASK;
  if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET)
    wake(word, static_cast<int>(arguments[2]));
  StandIn* const stand_in = acting_stand_in();
  if (stand_in == nullptr || (command != FUTEX_WAIT && command != FUTEX_WAIT_BITSET))
    return std::nullopt;
  if (*word != static_cast<std::uint32_t>(arguments[2])) return as_errno(EAGAIN);
  const clockid_t clock = (flags & FUTEX_CLOCK_REALTIME) != 0 ? CLOCK_REALTIME : CLOCK_MONOTONIC;
  const bool is_relative = command == FUTEX_WAIT && time != nullptr;
  const Limit limit = is_relative ? limit_in(*stand_in, *time) : limit_by(clock, time);
  return as_errno(stand_in->wait(word, limit) ? 0 : ETIMEDOUT);
}

// A real id is an address, and so far above any simulated one.
pthread_t real_thread(pthread_t thread) {
  return thread > UINT16_MAX ? thread : KEELSON_REAL(pthread_self)();
}

}  // namespace

void intercept_waits() {
  (void)KEELSON_REAL(pthread_mutex_lock);
  (void)KEELSON_REAL(pthread_mutex_unlock);
  (void)KEELSON_REAL(syscall);
}

}  // namespace keelson::sim

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name, cert-dcl50-cpp)
extern "C" {

using namespace keelson::sim;  // NOLINT(google-build-using-namespace)

int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  if (StandIn* const stand_in = acting_stand_in()) return lock_mutex(*stand_in, mutex, {});
  // Other code cannot wait here, and the real function would never return.
  if (is_held_by_this_thread(mutex) && kind_of(mutex) == PTHREAD_MUTEX_NORMAL)
    trip_if_armed("pthread_mutex_lock of a mutex that a waiting fiber holds");
  return KEELSON_REAL(pthread_mutex_lock)(mutex);
}

int pthread_mutex_trylock(pthread_mutex_t* mutex) noexcept {
  if (StandIn* const stand_in = acting_stand_in()) return try_mutex(*stand_in, mutex);
  return KEELSON_REAL(pthread_mutex_trylock)(mutex);
}

int pthread_mutex_clocklock(pthread_mutex_t* mutex, clockid_t clock,
                            const timespec* until) noexcept {
  if (StandIn* const stand_in = acting_stand_in())
    return lock_mutex(*stand_in, mutex, limit_by(clock, until));
  return KEELSON_REAL(pthread_mutex_clocklock)(mutex, clock, until);
}

int pthread_mutex_timedlock(pthread_mutex_t* mutex, const timespec* until) noexcept {
  return pthread_mutex_clocklock(mutex, CLOCK_REALTIME, until);
}

int pthread_mutex_unlock(pthread_mutex_t* mutex) noexcept {
  StandIn* const stand_in = any_stand_in();
  if (stand_in != nullptr && (!is_locked(mutex) || !stand_in->give_up_lock(mutex))) return EPERM;
  return KEELSON_REAL(pthread_mutex_unlock)(mutex);
}

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  if (StandIn* const stand_in = acting_stand_in())
    return wait_for_signal(*stand_in, condition, mutex, {});
  return KEELSON_REAL(pthread_cond_wait)(condition, mutex);
}

int pthread_cond_clockwait(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                           const timespec* until) {
  if (StandIn* const stand_in = acting_stand_in())
    return wait_for_signal(*stand_in, condition, mutex, limit_by(clock, until));
  return KEELSON_REAL(pthread_cond_clockwait)(condition, mutex, clock, until);
}

int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* until) {
  if (acting_stand_in() == nullptr)
    return KEELSON_REAL(pthread_cond_timedwait)(condition, mutex, until);
  // glibc keeps the clock of a condition variable in this bit.
  const bool is_monotonic = (condition->__data.__wrefs & 2) != 0;
  return pthread_cond_clockwait(condition, mutex, is_monotonic ? CLOCK_MONOTONIC : CLOCK_REALTIME,
                                until);
}

int pthread_cond_signal(pthread_cond_t* condition) noexcept {
  wake(condition, 1);
  return KEELSON_REAL(pthread_cond_signal)(condition);
}

int pthread_cond_broadcast(pthread_cond_t* condition) noexcept {
  wake(condition);
  return KEELSON_REAL(pthread_cond_broadcast)(condition);
}

int pthread_rwlock_rdlock(pthread_rwlock_t* lock) noexcept {
  if (StandIn* const stand_in = acting_stand_in()) return lock_to_read(*stand_in, lock, {});
  return KEELSON_REAL(pthread_rwlock_rdlock)(lock);
}

int pthread_rwlock_wrlock(pthread_rwlock_t* lock) noexcept {
  if (StandIn* const stand_in = acting_stand_in()) return lock_to_write(*stand_in, lock, {});
  return KEELSON_REAL(pthread_rwlock_wrlock)(lock);
}

int pthread_rwlock_clockrdlock(pthread_rwlock_t* lock, clockid_t clock,
                               const timespec* until) noexcept {
  if (StandIn* const stand_in = acting_stand_in())
    return lock_to_read(*stand_in, lock, limit_by(clock, until));
  return KEELSON_REAL(pthread_rwlock_clockrdlock)(lock, clock, until);
}

int pthread_rwlock_clockwrlock(pthread_rwlock_t* lock, clockid_t clock,
                               const timespec* until) noexcept {
  if (StandIn* const stand_in = acting_stand_in())
    return lock_to_write(*stand_in, lock, limit_by(clock, until));
  return KEELSON_REAL(pthread_rwlock_clockwrlock)(lock, clock, until);
}

int pthread_rwlock_timedrdlock(pthread_rwlock_t* lock, const timespec* until) noexcept {
  return pthread_rwlock_clockrdlock(lock, CLOCK_REALTIME, until);
}

int pthread_rwlock_timedwrlock(pthread_rwlock_t* lock, const timespec* until) noexcept {
  return pthread_rwlock_clockwrlock(lock, CLOCK_REALTIME, until);
}

int pthread_rwlock_tryrdlock(pthread_rwlock_t* lock) noexcept {
  const TryToShare attempt = KEELSON_REAL(pthread_rwlock_tryrdlock);
  StandIn* const stand_in = acting_stand_in();
  return stand_in != nullptr ? try_share(*stand_in, lock, attempt) : attempt(lock);
}

int pthread_rwlock_trywrlock(pthread_rwlock_t* lock) noexcept {
  const TryToShare attempt = KEELSON_REAL(pthread_rwlock_trywrlock);
  StandIn* const stand_in = acting_stand_in();
  return stand_in != nullptr ? try_share(*stand_in, lock, attempt) : attempt(lock);
}

int pthread_rwlock_unlock(pthread_rwlock_t* lock) noexcept {
  if (StandIn* const stand_in = any_stand_in()) stand_in->give_up_share(lock);
  return KEELSON_REAL(pthread_rwlock_unlock)(lock);
}

int sem_wait(sem_t* semaphore) {
  if (StandIn* const stand_in = acting_stand_in()) return take_from(*stand_in, semaphore, {});
  return KEELSON_REAL(sem_wait)(semaphore);
}

int sem_clockwait(sem_t* semaphore, clockid_t clock, const timespec* until) {
  if (StandIn* const stand_in = acting_stand_in())
    return take_from(*stand_in, semaphore, limit_by(clock, until));
  return KEELSON_REAL(sem_clockwait)(semaphore, clock, until);
}

int sem_timedwait(sem_t* semaphore, const timespec* until) {
  return sem_clockwait(semaphore, CLOCK_REALTIME, until);
}

int sem_post(sem_t* semaphore) noexcept {
  wake(semaphore);
  return KEELSON_REAL(sem_post)(semaphore);
}

int pthread_once(pthread_once_t* control, void (*initialise)()) {
  constexpr pthread_once_t kDone = 2;  // This is glibc's value.
  std::optional<HeldLock> held;
  StandIn* const stand_in = acting_stand_in();
  if (stand_in != nullptr && *control != kDone) held.emplace(*stand_in, control);
  return KEELSON_REAL(pthread_once)(control, initialise);
}

// Time must pass, or a loop that yields until a timer has fired would never end.
int sched_yield() noexcept {
  StandIn* const stand_in = acting_stand_in();
  if (stand_in == nullptr) return KEELSON_REAL(sched_yield)();
  (void)stand_in->wait_for_lock(nullptr, limit_in(*stand_in, {.tv_sec = 0, .tv_nsec = 100'000}));
  return 0;
}

// The caller may have passed fewer arguments, which is also what the real function ignores.
[[gnu::no_sanitize_address]] long syscall(long number, ...) noexcept {
  long arguments[6];
  va_list list;
  va_start(list, number);
  for (long& each : arguments) each = va_arg(list, long);
  va_end(list);
  if (number == SYS_getrandom && acting_stand_in() != nullptr) {
    // NOLINTNEXTLINE(performance-no-int-to-ptr)
    return getrandom(reinterpret_cast<void*>(arguments[0]), arguments[1], 0);
  }
  if (const auto result = number == SYS_futex ? use_futex(arguments) : std::nullopt) return *result;
  return KEELSON_REAL(syscall)(number, arguments[0], arguments[1], arguments[2], arguments[3],
                               arguments[4], arguments[5]);
}

// The name of a lease's owner often consists of these.
pid_t getpid() noexcept {
  const StandIn* const stand_in = acting_stand_in();
  return stand_in != nullptr ? stand_in->process_id() : KEELSON_REAL(getpid)();
}

pid_t gettid() noexcept {
  const StandIn* const stand_in = acting_stand_in();
  return stand_in != nullptr ? stand_in->process_id() : KEELSON_REAL(gettid)();
}

int gethostname(char* name, size_t size) noexcept {
  const StandIn* const stand_in = acting_stand_in();
  if (stand_in == nullptr) return KEELSON_REAL(gethostname)(name, size);
  if (stand_in->host_name().size() >= size) return as_errno(ENAMETOOLONG);
  name[stand_in->host_name().copy(name, size)] = '\0';
  return 0;
}

int uname(utsname* names) noexcept {
  if (acting_stand_in() == nullptr) return KEELSON_REAL(uname)(names);
  *names = {"Linux", "", "6.1.0", "simulated", "unknown", ""};
  return gethostname(names->nodename, sizeof(names->nodename));
}

// Libraries seed their generators with this id. The functions below it take the id back.
pthread_t pthread_self() noexcept {
  const StandIn* const stand_in = acting_stand_in();
  return stand_in != nullptr ? stand_in->thread_id() : KEELSON_REAL(pthread_self)();
}

int pthread_getattr_np(pthread_t thread, pthread_attr_t* attributes) noexcept {
  return KEELSON_REAL(pthread_getattr_np)(real_thread(thread), attributes);
}

int pthread_getname_np(pthread_t thread, char* name, size_t size) noexcept {
  return KEELSON_REAL(pthread_getname_np)(real_thread(thread), name, size);
}

int pthread_setname_np(pthread_t thread, const char* name) noexcept {
  return KEELSON_REAL(pthread_setname_np)(real_thread(thread), name);
}

int pthread_getschedparam(pthread_t thread, int* policy, sched_param* parameters) noexcept {
  return KEELSON_REAL(pthread_getschedparam)(real_thread(thread), policy, parameters);
}

int pthread_setschedparam(pthread_t thread, int policy, const sched_param* parameters) noexcept {
  return KEELSON_REAL(pthread_setschedparam)(real_thread(thread), policy, parameters);
}

int pthread_getaffinity_np(pthread_t thread, size_t size, cpu_set_t* cores) noexcept {
  return KEELSON_REAL(pthread_getaffinity_np)(real_thread(thread), size, cores);
}

int pthread_setaffinity_np(pthread_t thread, size_t size, const cpu_set_t* cores) noexcept {
  return KEELSON_REAL(pthread_setaffinity_np)(real_thread(thread), size, cores);
}

int pthread_getcpuclockid(pthread_t thread, clockid_t* clock) noexcept {
  return KEELSON_REAL(pthread_getcpuclockid)(real_thread(thread), clock);
}

int pthread_kill(pthread_t thread, int signal) noexcept {
  return KEELSON_REAL(pthread_kill)(real_thread(thread), signal);
}

}  // extern "C"
// NOLINTEND(readability-inconsistent-declaration-parameter-name, cert-dcl50-cpp)
