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
  if (armed_depth == 0) [[likely]] return;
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
  void* const found = dlsym(RTLD_NEXT, name);
  if (found == nullptr) {
    say("tripwire: the C library has no ");
    say(name);
    say("\n");
    abort();
  }
  return reinterpret_cast<Function*>(found);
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

bool has_mode(int flags) { return (flags & O_CREAT) != 0 || (flags & O_TMPFILE) == O_TMPFILE; }

}  // namespace

namespace keelson::sim {

TripwireArmed::TripwireArmed() { ++armed_depth; }
TripwireArmed::~TripwireArmed() {
  if (--armed_depth == 0) allow_rdtsc();
}
TripwireLifted::TripwireLifted() : depth_(armed_depth) {
  armed_depth = 0;
  allow_rdtsc();
}
TripwireLifted::~TripwireLifted() { armed_depth = depth_; }

void forbid_rdtsc_while_armed() {
  if (__asan_report_present != nullptr) return;  // The sanitizer's allocator reads the clock.
  if (armed_depth == 0 || is_rdtsc_forbidden) return;
  is_rdtsc_forbidden = true;
  prctl(PR_SET_TSC, PR_TSC_SIGSEGV);
}

void trip_if_armed(const char* call, int output) {
  if (armed_depth > 0 && output >= 0) {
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
  return pass<&clock_gettime>("clock_gettime", clock, out);
}

int gettimeofday(struct timeval* __restrict out, void* __restrict zone) noexcept {
  return pass<&gettimeofday>("gettimeofday", out, zone);
}

time_t time(time_t* out) noexcept {
  return pass<&time>("time", out);
}

clock_t clock() noexcept {
  return pass<&clock>("clock");
}

int timespec_get(struct timespec* out, int base) noexcept {
  return pass<&timespec_get>("timespec_get", out, base);
}

ssize_t getrandom(void* into, size_t size, unsigned flags) {
  return pass<&getrandom>("getrandom", into, size, flags);
}

int getentropy(void* into, size_t size) {
  return pass<&getentropy>("getentropy", into, size);
}

int rand() noexcept {
  return pass<&rand>("rand");
}

long random() noexcept {
  return pass<&random>("random");
}

// unsigned std::random_device::_M_getval(), which asks the processor and no function of the C
// library.
unsigned _ZNSt13random_device9_M_getvalEv(void* device) {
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
  return pass<&fopen>("fopen", path, mode);
}

FILE* fopen64(const char* __restrict path, const char* __restrict mode) {
  return pass<&fopen64>("fopen64", path, mode);
}

int nanosleep(const struct timespec* span, struct timespec* left) {
  return pass<&nanosleep>("nanosleep", span, left);
}

int clock_nanosleep(clockid_t clock, int flags, const struct timespec* until,
                    struct timespec* left) {
  return pass<&clock_nanosleep>("clock_nanosleep", clock, flags, until, left);
}

int usleep(useconds_t span) {
  return pass<&usleep>("usleep", span);
}

unsigned sleep(unsigned seconds) {
  return pass<&sleep>("sleep", seconds);
}

int poll(struct pollfd* descriptors, nfds_t count, int timeout_ms) {
  return pass<&poll>("poll", descriptors, count, timeout_ms);
}

int epoll_wait(int epoll, struct epoll_event* events, int events_limit, int timeout_ms) {
  return pass<&epoll_wait>("epoll_wait", epoll, events, events_limit, timeout_ms);
}

int select(int limit, fd_set* __restrict readable, fd_set* __restrict writable,
           fd_set* __restrict failed, struct timeval* __restrict span) {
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
