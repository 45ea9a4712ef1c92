// Tested by tests/sim/world_test.cc.
#include "sim/tripwire/tripwire.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "core/base/check.h"
#include "sim/tripwire/interposing.h"
#include "sim/tripwire/system_calls.h"

// These are null in a program without AddressSanitizer.
extern "C" {
[[gnu::weak]] int __asan_report_present();
[[gnu::weak]] int __interceptor_pthread_create(pthread_t*, const pthread_attr_t*, void* (*)(void*),
                                               void*);
}

namespace {

// How deep the calling thread is in TripwireArmed. Of the thread and not of an object, because the
// C library's functions take no argument to carry it in; other threads (progress, further worlds)
// are free to look at the clock.
constinit thread_local int armed_depth = 0;

constinit thread_local bool is_rdtsc_forbidden = false;

using keelson::sim::StandIn;

constinit thread_local StandIn* present_stand_in = nullptr;

// Ordinary code may wait while it has lifted the tripwire, so its lift holds only for its own
// fiber. A slot has the number of such a fiber, or 0. Handlers of signals use them too, so nothing
// grows.
constinit thread_local std::uint64_t lifted_fibers[64] = {};
constinit thread_local int lifted_fiber_count = 0;

bool is_armed() {
  if (armed_depth == 0) return false;
  if (lifted_fiber_count == 0 || present_stand_in == nullptr) return true;
  const std::uint64_t fiber = present_stand_in->running_fiber();
  return fiber == 0 || !std::ranges::contains(lifted_fibers, fiber);
}

// Returns the depth that the lift must restore, or -1 minus the slot that it has taken.
int lift() {
  const std::uint64_t fiber = present_stand_in == nullptr ? 0 : present_stand_in->running_fiber();
  std::uint64_t* const slot = fiber == 0 ? nullptr : std::ranges::find(lifted_fibers, 0);
  if (slot == nullptr || slot == std::end(lifted_fibers)) return std::exchange(armed_depth, 0);
  *slot = fiber;
  ++lifted_fiber_count;
  return -1 - static_cast<int>(slot - lifted_fibers);
}

// Real clocks need the instruction, and so does each new process.
void allow_rdtsc() {
  if (is_rdtsc_forbidden) prctl(PR_SET_TSC, PR_TSC_ENABLE);
  is_rdtsc_forbidden = false;
}

void say(const char* text) {
  // Nothing is left to do if even this fails.
  if (write(STDERR_FILENO, text, strlen(text)) < 0) return;
}

// Of the process, which ends by it: whoever reports that can say why.
constinit const char* tripping_call = nullptr;

void trip(const char* name) {
  if (!is_armed()) [[likely]]
    return;
  if (__asan_report_present != nullptr && __asan_report_present() != 0) return;
  armed_depth = 0;
  allow_rdtsc();
  tripping_call = name;
  say("tripwire: ");
  say(name);
  say(" was called while a simulated world was running\n");
  abort();
}

// The function that ours stands in front of.
template <typename Function>
Function* behind(Function* /*ours, for its type*/, const char* name) {
  return reinterpret_cast<Function*>(keelson::sim::hidden_function(name));
}

// Trips, or passes the arguments on to the function that ours stands in front of.
template <auto ours, typename... Arguments>
auto pass(const char* name, Arguments... arguments) {
  trip(name);
  static const auto real = behind(ours, name);
  return real(arguments...);
}

// sim/kernel starts real processes while a world runs, so this trips only where it is not linked.
template <auto ours, typename... Arguments>
auto pass_start(const char* name, Arguments... arguments) {
  if (keelson::sim::are_system_calls_watched()) trip(name);
  static const auto real = behind(ours, name);
  return real(arguments...);
}

// GCC's sanitizers open the program's file to name its functions.
bool is_in_sanitizer(const void* code) {
  Dl_info found = {};
  return dladdr(code, &found) != 0 && strstr(found.dli_fname, "san.so") != nullptr;
}

constexpr std::int64_t kNsOfSecond = 1'000'000'000;

timespec as_timespec(std::int64_t ns) {
  return {.tv_sec = ns / kNsOfSecond, .tv_nsec = ns % kNsOfSecond};
}

// The next three return nothing, or false, unless the stand-in has answered the call.

std::optional<timespec> simulated_time(clockid_t clock) {
  StandIn* const stand_in = keelson::sim::acting_stand_in();
  const auto kind = stand_in == nullptr ? std::nullopt : keelson::sim::simulated_clock(clock);
  return kind ? std::optional(as_timespec(stand_in->now_ns(*kind))) : std::nullopt;
}

bool has_slept(const timespec& span) {
  StandIn* const stand_in = keelson::sim::acting_stand_in();
  if (stand_in != nullptr) (void)stand_in->wait(nullptr, keelson::sim::limit_in(*stand_in, span));
  return stand_in != nullptr;
}

bool has_filled(void* into, size_t size) {
  StandIn* const stand_in = keelson::sim::acting_stand_in();
  if (stand_in != nullptr) stand_in->fill_randomly({static_cast<char*>(into), size});
  return stand_in != nullptr;
}

// A simulated machine has no settings and trusts no certificates. Libraries read those when they
// start, also if they will never need them.
bool is_empty_in_simulation(std::string_view path) {
  constexpr std::string_view kBundles[] = {"/ca-certificates.crt", "/ca-bundle.crt",
                                           "/ca-bundle.pem",       "/tls-ca-bundle.pem",
                                           "/cacert.pem",          "/cert.pem"};
  const bool is_of_system =
      path.starts_with('/') && (path.contains("/ssl/") || path.contains("/pki/"));
  return path == "/dev/null" || (is_of_system && std::ranges::any_of(kBundles, [&](auto name) {
                                   return path.ends_with(name);
                                 }));
}

template <auto ours>
FILE* open_stream(const char* name, const char* path, const char* mode) {
  const bool only_reads = mode[0] == 'r' && strchr(mode, '+') == nullptr;
  if (!only_reads || keelson::sim::acting_stand_in() == nullptr || !is_empty_in_simulation(path))
    return pass<ours>(name, path, mode);
  const keelson::sim::TripwireLifted lifted;
  return pass<ours>(name, "/dev/null", mode);
}

bool has_mode(int flags) { return (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE; }

}  // namespace

namespace keelson::sim {

TripwireArmed::TripwireArmed() { ++armed_depth; }
TripwireArmed::~TripwireArmed() {
  if (--armed_depth == 0) allow_rdtsc();
}
TripwireLifted::TripwireLifted() : depth_(lift()) {
  allow_rdtsc();
}
TripwireLifted::~TripwireLifted() {
  if (depth_ >= 0) {
    armed_depth = depth_;
  } else {
    CHECK(std::exchange(lifted_fibers[-1 - depth_], 0) != 0);
    CHECK(--lifted_fiber_count >= 0);
  }
}

StandIn::StandIn() {
  CHECK(present_stand_in == nullptr);
  present_stand_in = this;
}
StandIn::~StandIn() {
  CHECK(present_stand_in == this);
  present_stand_in = nullptr;
}

StandIn* any_stand_in() {
  return present_stand_in;
}

StandIn* acting_stand_in() {
  StandIn* const stand_in = present_stand_in;
  return stand_in != nullptr && stand_in->is_in_ordinary_code() && is_armed() ? stand_in : nullptr;
}

void* hidden_function(const char* name) {
  if (void* const found = dlsym(RTLD_NEXT, name)) return found;
  say("tripwire: the C library has no ");
  say(name);
  say("\n");
  abort();
}

std::optional<StandIn::ClockKind> simulated_clock(clockid_t clock) {
  constexpr clockid_t kWall[] = {CLOCK_REALTIME, CLOCK_REALTIME_COARSE, CLOCK_TAI};
  constexpr clockid_t kMonotonic[] = {CLOCK_MONOTONIC, CLOCK_MONOTONIC_COARSE, CLOCK_MONOTONIC_RAW,
                                      CLOCK_BOOTTIME};
  if (std::ranges::contains(kWall, clock)) return StandIn::ClockKind::wall;
  if (std::ranges::contains(kMonotonic, clock)) return StandIn::ClockKind::monotonic;
  return std::nullopt;
}

StandIn::Limit limit_at(StandIn::ClockKind clock, const timespec& span, std::int64_t base_ns) {
  CHECK(base_ns >= 0);
  constexpr std::int64_t kSecondsMax = INT64_MAX / kNsOfSecond / 4 * 3;
  if (span.tv_sec > kSecondsMax - base_ns / kNsOfSecond) return std::nullopt;
  return StandIn::Time{clock,
                       base_ns + std::max<time_t>(span.tv_sec, 0) * kNsOfSecond + span.tv_nsec};
}

StandIn::Limit limit_in(StandIn& stand_in, const timespec& span) {
  constexpr auto kClock = StandIn::ClockKind::monotonic;
  return limit_at(kClock, span, stand_in.now_ns(kClock));
}

void forbid_rdtsc_while_armed() {
  if (__asan_report_present != nullptr) return;  // The sanitizer's allocator reads the clock.
  if (armed_depth == 0 || is_rdtsc_forbidden) return;
  is_rdtsc_forbidden = true;
  prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
}

void trip_if_armed(const char* call, int output) {
  if (output >= 0 && is_armed()) {
    // A stream keeps the refused bytes, and a clean-up after the trip would flush them.
    const TripwireLifted lifted;
    dup2(open("/dev/null", O_WRONLY | O_CLOEXEC), output);
  }
  trip(call);
}

const char* tripped_by() { return tripping_call; }

}  // namespace keelson::sim

// Each of these trips, or passes its arguments on. The attributes of the C library's own
// declarations (nonnull, noexcept) are theirs; only the types matter here.
extern "C" {

int clock_gettime(clockid_t clock, struct timespec* out) noexcept {
  if (const auto now = simulated_time(clock)) {
    *out = *now;
    return 0;
  }
  return pass<&clock_gettime>("clock_gettime", clock, out);
}

int gettimeofday(struct timeval* __restrict out, void* __restrict zone) noexcept {
  if (const auto now = simulated_time(CLOCK_REALTIME)) {
    *out = {.tv_sec = now->tv_sec, .tv_usec = now->tv_nsec / 1000};
    return 0;
  }
  return pass<&gettimeofday>("gettimeofday", out, zone);
}

time_t time(time_t* out) noexcept {
  const auto now = simulated_time(CLOCK_REALTIME);
  if (now && out != nullptr) *out = now->tv_sec;
  return now ? now->tv_sec : pass<&time>("time", out);
}

clock_t clock() noexcept {
  return pass<&clock>("clock");
}

int timespec_get(struct timespec* out, int base) noexcept {
  if (const auto now = base == TIME_UTC ? simulated_time(CLOCK_REALTIME) : std::nullopt) {
    *out = *now;
    return base;
  }
  return pass<&timespec_get>("timespec_get", out, base);
}

ssize_t getrandom(void* into, size_t size, unsigned flags) {
  if (has_filled(into, size)) return static_cast<ssize_t>(size);
  return pass<&getrandom>("getrandom", into, size, flags);
}

int getentropy(void* into, size_t size) {
  return has_filled(into, size) ? 0 : pass<&getentropy>("getentropy", into, size);
}

void arc4random_buf(void* into, size_t size) noexcept {
  if (!has_filled(into, size)) pass<&arc4random_buf>("arc4random_buf", into, size);
}

uint32_t arc4random() noexcept {
  uint32_t number = 0;
  return has_filled(&number, sizeof(number)) ? number : pass<&arc4random>("arc4random");
}

uint32_t arc4random_uniform(uint32_t bound) noexcept {
  std::uint64_t number = 0;
  if (has_filled(&number, sizeof(number))) return number % std::max(bound, 1U);
  return pass<&arc4random_uniform>("arc4random_uniform", bound);
}

int rand() noexcept {
  if (StandIn* const stand_in = keelson::sim::acting_stand_in()) return stand_in->next_number();
  return pass<&rand>("rand");
}

long random() noexcept {
  if (StandIn* const stand_in = keelson::sim::acting_stand_in()) return stand_in->next_number();
  return pass<&random>("random");
}

void srandom(unsigned seed) noexcept {
  if (StandIn* const stand_in = keelson::sim::acting_stand_in())
    return stand_in->seed_numbers(seed);
  behind(&srandom, "srandom")(seed);
}

void srand(unsigned seed) noexcept {
  srandom(seed);
}

// unsigned std::random_device::_M_getval(), which asks the processor and no function of the C
// library.
unsigned _ZNSt13random_device9_M_getvalEv(void* device) {
  if (unsigned number = 0; has_filled(&number, sizeof(number))) return number;
  trip("std::random_device");
  return pass<&_ZNSt13random_device9_M_getvalEv>("_ZNSt13random_device9_M_getvalEv", device);
}

int socket(int domain, int type, int protocol) noexcept {
  return pass<&socket>("socket", domain, type, protocol);
}

int connect(int fd, const struct sockaddr* address, socklen_t size) {
  return pass<&connect>("connect", fd, address, size);
}

int bind(int fd, const struct sockaddr* address, socklen_t size) noexcept {
  return pass<&bind>("bind", fd, address, size);
}

int open(const char* path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = has_mode(flags) ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  if (armed_depth > 0 && is_in_sanitizer(__builtin_return_address(0))) {
    const keelson::sim::TripwireLifted lifted;
    return open(path, flags, mode);
  }
  return pass<&open>("open", path, flags, mode);
}

int open64(const char* path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = has_mode(flags) ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  return pass<&open64>("open64", path, flags, mode);
}

int openat(int directory, const char* path, int flags, ...) {
  va_list arguments;
  va_start(arguments, flags);
  const mode_t mode = has_mode(flags) ? va_arg(arguments, mode_t) : 0;
  va_end(arguments);
  return pass<&openat>("openat", directory, path, flags, mode);
}

FILE* fopen(const char* __restrict path, const char* __restrict mode) {
  return open_stream<&fopen>("fopen", path, mode);
}

FILE* fopen64(const char* __restrict path, const char* __restrict mode) {
  return open_stream<&fopen64>("fopen64", path, mode);
}

int nanosleep(const struct timespec* span, struct timespec* left) {
  return has_slept(*span) ? 0 : pass<&nanosleep>("nanosleep", span, left);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec* until,
                    struct timespec* left) {
  StandIn* const stand_in = keelson::sim::acting_stand_in();
  if (const auto kind = keelson::sim::simulated_clock(clock); kind && stand_in != nullptr) {
    (void)stand_in->wait(nullptr, (flags & TIMER_ABSTIME) != 0
                                      ? keelson::sim::limit_at(*kind, *until)
                                      : keelson::sim::limit_in(*stand_in, *until));
    return 0;
  }
  return pass<&clock_nanosleep>("clock_nanosleep", clock, flags, until, left);
}

int usleep(useconds_t span) {
  return has_slept(as_timespec(span * 1000L)) ? 0 : pass<&usleep>("usleep", span);
}

unsigned sleep(unsigned seconds) {
  return has_slept({.tv_sec = seconds, .tv_nsec = 0}) ? 0 : pass<&sleep>("sleep", seconds);
}

int poll(struct pollfd* descriptors, nfds_t count, int timeout_ms) {
  if (count == 0 && timeout_ms >= 0 && has_slept(as_timespec(timeout_ms * 1'000'000L))) return 0;
  return pass<&poll>("poll", descriptors, count, timeout_ms);
}

int epoll_wait(int epoll, struct epoll_event* events, int events_limit, int timeout_ms) {
  return pass<&epoll_wait>("epoll_wait", epoll, events, events_limit, timeout_ms);
}

int select(int limit, fd_set* __restrict readable, fd_set* __restrict writable,
           fd_set* __restrict failed, struct timeval* __restrict span) {
  if (limit == 0 && span != nullptr && has_slept({span->tv_sec, span->tv_usec * 1000})) return 0;
  return pass<&select>("select", limit, readable, writable, failed, span);
}

// AddressSanitizer has to see each thread begin: its own function must not be jumped over, as it
// would be where it is linked statically (Clang).
int pthread_create(pthread_t* __restrict thread, const pthread_attr_t* __restrict attributes,
                   void* (*body)(void*), void* __restrict argument) noexcept {
  if (__interceptor_pthread_create == nullptr) {
    return pass<&pthread_create>("pthread_create", thread, attributes, body, argument);
  }
  trip("pthread_create");
  return __interceptor_pthread_create(thread, attributes, body, argument);
}

// A new process would make real changes, so under ChangesPretended none is started.
pid_t fork() noexcept {
  if (keelson::sim::are_changes_pretended()) {
    errno = EROFS;
    return -1;
  }
  return pass_start<&fork>("fork");
}

int system(const char* command) {
  if (keelson::sim::are_changes_pretended()) return -1;
  return pass_start<&system>("system", command);
}

FILE* popen(const char* command, const char* mode) {
  if (keelson::sim::are_changes_pretended()) return nullptr;
  return pass_start<&popen>("popen", command, mode);
}

int posix_spawn(pid_t* child, const char* path, const posix_spawn_file_actions_t* actions,
                const posix_spawnattr_t* attributes, char* const* words, char* const* variables) {
  if (keelson::sim::are_changes_pretended()) return EROFS;
  return pass_start<&posix_spawn>("posix_spawn", child, path, actions, attributes, words,
                                  variables);
}

int posix_spawnp(pid_t* child, const char* file, const posix_spawn_file_actions_t* actions,
                 const posix_spawnattr_t* attributes, char* const* words, char* const* variables) {
  if (keelson::sim::are_changes_pretended()) return EROFS;
  return pass_start<&posix_spawnp>("posix_spawnp", child, file, actions, attributes, words,
                                   variables);
}

}  // extern "C"
