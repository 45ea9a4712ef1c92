// Tested by tests/sim/posix/program_test.cc.
#include <fmt/format.h>
#include <linux/futex.h>
#include <sched.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdarg>
#include <cstdint>
#include <cstring>
#include <ctime>

#include "sim/posix/calls.h"
#include "sim/posix/clocks.h"
#include "sim/posix/description.h"
#include "sim/posix/image.h"
#include "sim/posix/process.h"
#include "sim/posix/system_calls.h"

namespace keelson::posix {

namespace {

Deadline futex_deadline(Process& process, int operation, const timespec* time) {
  if (time == nullptr) return Deadline::never();
  if ((operation & FUTEX_CMD_MASK) == FUTEX_WAIT) {
    return Deadline::in(process.env.clock, span_of(*time));
  }
  const bool is_date = (operation & FUTEX_CLOCK_REALTIME) != 0;
  return deadline_by(process, is_date ? CLOCK_REALTIME : CLOCK_MONOTONIC, *time);
}

Outcome wait_at_futex(Process& process, const std::uint32_t* word, std::uint32_t expected,
                      Deadline deadline) {
  process.pass_time();  // A loop of waits that end at once must let other threads run.
  if (*word != expected) return -EAGAIN;
  const std::shared_ptr<Meeting> futex = process.threads.hold(word);
  const bool is_woken = futex->waiters.wait(deadline);
  process.threads.forget_meeting(word);
  return is_woken ? 0 : -ETIMEDOUT;
}

Outcome wake_at_futex(Process& process, const std::uint32_t* word, std::uint32_t most) {
  if (!process.threads.knows_meeting(word)) return 0;
  WaitQueue& waiters = process.threads.meeting(word).waiters;
  std::uint32_t woken = 0;
  for (; woken < most && waiters.has_waiters(); ++woken) waiters.notify_one();
  return woken;
}

// The system call futex, on which C++ builds futures, semaphores, latches, barriers, waits for
// atomics and the guards of local statics.
// Waits or wakes. Any other operation ends the process, because callers retry without looking at
// the error. Suspends.
Outcome call_futex(Process& process, const std::uint32_t* word, int operation, std::uint32_t value,
                   const timespec* time, std::uint32_t bits) {
  const int command = operation & FUTEX_CMD_MASK;
  const bool has_bits = command == FUTEX_WAIT_BITSET || command == FUTEX_WAKE_BITSET;
  if (has_bits && bits != FUTEX_BITSET_MATCH_ANY) {
    process.end(127, "futex() with a partial bitset is not supported");
  }
  if (command == FUTEX_WAIT || command == FUTEX_WAIT_BITSET) {
    return wait_at_futex(process, word, value, futex_deadline(process, operation, time));
  }
  if (command == FUTEX_WAKE || command == FUTEX_WAKE_BITSET) {
    return wake_at_futex(process, word, value);
  }
  process.end(127, fmt::format("futex() with the operation {} is not supported", command));
}

constexpr int kProcessors = 2;
constexpr rlimit kLimit = {.rlim_cur = 1024, .rlim_max = 1024};

// ~0 leaves it as it is.
int take_id(unsigned& id, unsigned wanted) {
  if (wanted != ~0u) id = wanted;
  return 0;
}

int sysconf_of(int name) {
  switch (name) {
    case _SC_NPROCESSORS_CONF:
    case _SC_NPROCESSORS_ONLN:
      return kProcessors;
    case _SC_PAGESIZE:
      return 4096;
    case _SC_OPEN_MAX:
      return 1024;
    case _SC_CLK_TCK:
      return 100;
    case _SC_IOV_MAX:
      return 1024;
    default:
      return -1;
  }
}

// Into the machine's log, with what is written to standard error.
void log_line(const char* format, va_list arguments) {
  Call call;
  const auto function = [&call](const char* name) { return call.process().image.find(name); };
  char line[1024];
  const int size = reinterpret_cast<int (*)(char*, size_t, const char*, va_list)>(
      function("vsnprintf"))(line, sizeof line, format, arguments);
  Bytes text(line,
             std::min<std::size_t>(static_cast<std::size_t>(std::max(size, 0)), sizeof line - 1));
  if (!text.ends_with('\n')) text += '\n';
  const auto console = call.process().find(2);
  if (console) (void)console->write(text);
}

void call_syslog(int, const char* format, ...) {
  va_list arguments;
  va_start(arguments, format);
  log_line(format, arguments);
  va_end(arguments);
}

void call_syslog_checked(int, int, const char* format, ...) {
  va_list arguments;
  va_start(arguments, format);
  log_line(format, arguments);
  va_end(arguments);
}
int call_uname(Process& process, utsname* about) {
  std::memset(about, 0, sizeof *about);
  std::strcpy(about->sysname, "Linux");
  std::strcpy(about->release, "6.1.0");
  std::strcpy(about->machine, "x86_64");
  std::strncpy(about->nodename, process.surroundings.host.c_str(), sizeof about->nodename - 1);
  return 0;
}

void fill_by_chance(Process& process, std::span<char> into) {
  for (char& octet : into) octet = static_cast<char>(process.chance->below(256));
}

Outcome call_syscall(Process& process, long number, long a, long b, long c, long d, long e,
                     long f) {
  if (number == SYS_futex) {
    return call_futex(process, reinterpret_cast<const std::uint32_t*>(a), static_cast<int>(b),
                      static_cast<std::uint32_t>(c), reinterpret_cast<const timespec*>(d),
                      static_cast<std::uint32_t>(f));
  }
  const Outcome outcome = call_by_number(process, number, {a, b, c, d, e, f});
  if (outcome != -ENOSYS) return outcome;
  if (is_answered(number)) return answer_system_call(number, {a, b, c, d, e, f});
  return process.refuse(fmt::format("syscall({})", number), ENOSYS);
}

}  // namespace

void add_calls_of_processes(Calls& calls) {
  calls.answer({"exit"}, [](Process& process, int status) { process.exit(status); });
  calls.answer({"_exit", "_Exit"}, [](Process& process, int status) { process.end(status, {}); });
  calls.answer({"abort"}, [](Process& process) { process.end(128 + SIGABRT, "abort()"); });
  calls.answer({"__assert_fail"}, [](Process& process, const char* what, const char* file,
                                     unsigned line, const char* function) {
    process.end(128 + SIGABRT, fmt::format("{}:{}: {}: Assertion `{}' failed.", file, line,
                                           function == nullptr ? "" : function, what));
  });
  calls.answer({"atexit"}, [](Process& process, void (*handler)()) {
    process.at_exit(handler);
    return 0;
  });
  calls.answer({"__cxa_atexit"},
               [](Process& process, void (*handler)(void*), void* argument, void*) {
                 process.at_exit([handler, argument] { handler(argument); });
                 return 0;
               });
  // A process in the background is one as others are: it goes on as its own child.
  calls.answer({"daemon"}, [](Process& process, int stays_in_directory, int) {
    if (stays_in_directory == 0) (void)process.files.change_directory("/");
    return 0;
  });
  // A simulated process may take any user id.
  calls.answer({"getuid", "geteuid"}, [](Process& process) { return process.user; });
  calls.answer({"getgid", "getegid"}, [](Process& process) { return process.group; });
  calls.answer({"setuid", "seteuid"},
               [](Process& process, unsigned user) { return take_id(process.user, user); });
  calls.answer({"setgid", "setegid"},
               [](Process& process, unsigned group) { return take_id(process.group, group); });
  calls.answer({"setreuid", "setresuid"}, [](Process& process, unsigned, unsigned user) {
    return take_id(process.user, user);
  });
  calls.answer({"setregid", "setresgid"}, [](Process& process, unsigned, unsigned group) {
    return take_id(process.group, group);
  });
  calls.answer({"getpid", "getpgrp", "setsid", "getsid", "getpgid"},
               [](Process&) { return kProcessNumber; });
  calls.answer({"getppid"}, [](Process&) { return 1; });
  calls.answer<&call_syscall>({"syscall"});
  calls.ignore({"__cxa_finalize", "__register_atfork", "prctl", "setgroups", "initgroups",
                "setpgid", "setpriority", "nice"});
}

void add_calls_of_surroundings(Calls& calls) {
  calls.add({"syslog"}, reinterpret_cast<void*>(&call_syslog));
  calls.add({"__syslog_chk"}, reinterpret_cast<void*>(&call_syslog_checked));
  calls.answer({"vsyslog"}, [](Process&, int, const char* format, va_list arguments) {
    log_line(format, arguments);
  });
  calls.ignore({"openlog", "closelog", "setlogmask"});
  calls.answer({"getpagesize"}, [](Process&) { return 4096; });
  calls.answer({"sysconf", "__sysconf"}, [](Process&, int name) { return sysconf_of(name); });
  calls.answer({"getrlimit", "getrlimit64"}, [](Process&, int, rlimit* limit) {
    *limit = kLimit;
    return 0;
  });
  calls.answer({"prlimit", "prlimit64"}, [](Process&, pid_t, int, const rlimit*, rlimit* limit) {
    if (limit != nullptr) *limit = kLimit;
    return 0;
  });
  calls.ignore({"setrlimit", "setrlimit64"});
  calls.answer({"getrusage"}, [](Process&, int, rusage* usage) {
    std::memset(usage, 0, sizeof *usage);
    return 0;
  });
  calls.answer({"times"}, [](Process& process, tms* used) {
    process.pass_time();
    std::memset(used, 0, sizeof *used);
    constexpr Duration kTick = std::chrono::milliseconds(10);
    return Duration(process.env.clock.now().ns) / kTick;
  });
  calls.answer<&call_uname>({"uname"});
  calls.answer({"sysinfo"}, [](Process&, struct sysinfo* about) {
    std::memset(about, 0, sizeof *about);
    about->totalram = about->freeram = std::size_t{4} << 30;
    about->mem_unit = 1;
    return 0;
  });
  calls.answer({"sched_getaffinity"}, [](Process&, pid_t, size_t size, cpu_set_t* processors) {
    std::memset(processors, 0, size);
    for (int i = 0; i < kProcessors; ++i) CPU_SET(i, processors);
    return 0;
  });
  calls.answer({"getrandom"}, [](Process& process, char* into, size_t size, unsigned) {
    fill_by_chance(process, {into, size});
    return size;
  });
  calls.answer({"getentropy"}, [](Process& process, char* into, size_t size) {
    fill_by_chance(process, {into, size});
    return 0;
  });
}

}  // namespace keelson::posix
