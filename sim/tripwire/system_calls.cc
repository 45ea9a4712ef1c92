// Tested by tests/tools/gtest/test_macros.py.
#include "sim/tripwire/system_calls.h"

#include <fcntl.h>
#include <link.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <ucontext.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "core/base/check.h"

namespace keelson::sim {

namespace {

// Which uses of a call are harmless.
enum class Spare : std::uint8_t {
  none,
  output,   // It writes to the standard output or error.
  lookup,   // Its second argument is a file that the C library needs.
  reading,  // The same, and its third argument opens that file only to read it.
};

struct WatchedCall {
  std::uint32_t number;
  const char* name;
  Spare spare = Spare::none;
};

// clang-format off
constexpr WatchedCall kWatchedCalls[] = {
    {SYS_openat, "openat", Spare::reading}, {SYS_openat2, "openat2"},
    {SYS_newfstatat, "newfstatat", Spare::lookup}, {SYS_statx, "statx", Spare::lookup},
    {SYS_faccessat, "faccessat"}, {SYS_faccessat2, "faccessat2"}, {SYS_readlinkat, "readlinkat"},
    {SYS_statfs, "statfs"}, {SYS_chdir, "chdir"}, {SYS_fchdir, "fchdir"},
    {SYS_write, "write", Spare::output}, {SYS_writev, "writev", Spare::output},
    {SYS_pwrite64, "pwrite64"}, {SYS_pwritev, "pwritev"}, {SYS_pwritev2, "pwritev2"},
    {SYS_sendfile, "sendfile"}, {SYS_splice, "splice"}, {SYS_copy_file_range, "copy_file_range"},
    {SYS_truncate, "truncate"}, {SYS_ftruncate, "ftruncate"}, {SYS_fallocate, "fallocate"},
    {SYS_fsync, "fsync", Spare::output}, {SYS_fdatasync, "fdatasync"}, {SYS_sync, "sync"},
    {SYS_syncfs, "syncfs"}, {SYS_msync, "msync"}, {SYS_flock, "flock"}, {SYS_unlinkat, "unlinkat"},
    {SYS_renameat, "renameat"}, {SYS_renameat2, "renameat2"}, {SYS_mkdirat, "mkdirat"},
    {SYS_mknodat, "mknodat"}, {SYS_linkat, "linkat"}, {SYS_symlinkat, "symlinkat"},
    {SYS_fchmod, "fchmod"}, {SYS_fchmodat, "fchmodat"}, {SYS_fchown, "fchown"},
    {SYS_fchownat, "fchownat"}, {SYS_utimensat, "utimensat"}, {SYS_setxattr, "setxattr"},
    {SYS_lsetxattr, "lsetxattr"}, {SYS_fsetxattr, "fsetxattr"}, {SYS_removexattr, "removexattr"},
    {SYS_lremovexattr, "lremovexattr"}, {SYS_fremovexattr, "fremovexattr"}, {SYS_socket, "socket"},
    {SYS_socketpair, "socketpair"}, {SYS_connect, "connect"}, {SYS_bind, "bind"},
    {SYS_listen, "listen"}, {SYS_accept, "accept"}, {SYS_accept4, "accept4"},
    {SYS_shutdown, "shutdown"}, {SYS_sendto, "sendto"}, {SYS_sendmsg, "sendmsg"},
    {SYS_sendmmsg, "sendmmsg"}, {SYS_recvfrom, "recvfrom"}, {SYS_recvmsg, "recvmsg"},
    {SYS_recvmmsg, "recvmmsg"}, {SYS_io_setup, "io_setup"}, {SYS_io_uring_setup, "io_uring_setup"},
    {SYS_io_uring_enter, "io_uring_enter"}, {SYS_shmget, "shmget"}, {SYS_semget, "semget"},
    {SYS_msgget, "msgget"}, {SYS_mq_open, "mq_open"}, {SYS_mq_unlink, "mq_unlink"},
    {SYS_kill, "kill"}, {SYS_getrandom, "getrandom"}, {SYS_nanosleep, "nanosleep"},
    {SYS_clock_nanosleep, "clock_nanosleep"}, {SYS_timerfd_create, "timerfd_create"},
    {SYS_timer_create, "timer_create"}, {SYS_ppoll, "ppoll"}, {SYS_pselect6, "pselect6"},
    {SYS_epoll_pwait, "epoll_pwait"},
#if defined(__x86_64__)
    {SYS_open, "open"}, {SYS_creat, "creat"}, {SYS_stat, "stat"}, {SYS_lstat, "lstat"},
    {SYS_access, "access"}, {SYS_readlink, "readlink"}, {SYS_unlink, "unlink"},
    {SYS_rename, "rename"}, {SYS_mkdir, "mkdir"}, {SYS_rmdir, "rmdir"}, {SYS_mknod, "mknod"},
    {SYS_link, "link"}, {SYS_symlink, "symlink"}, {SYS_chmod, "chmod"}, {SYS_chown, "chown"},
    {SYS_lchown, "lchown"}, {SYS_utime, "utime"}, {SYS_utimes, "utimes"},
#endif
};
// clang-format on

// These watched calls change nothing, so they are made even under ChangesPretended.
// clang-format off
constexpr long kCallsWithoutChange[] = {
    SYS_newfstatat, SYS_statx, SYS_faccessat, SYS_faccessat2, SYS_readlinkat, SYS_statfs, SYS_chdir,
    SYS_fchdir, SYS_getrandom, SYS_nanosleep, SYS_clock_nanosleep, SYS_timerfd_create,
    SYS_timer_create, SYS_ppoll, SYS_pselect6, SYS_epoll_pwait,
#if defined(__x86_64__)
    SYS_stat, SYS_lstat, SYS_access, SYS_readlink,
#endif
};
// These remove, rename or stop something. Their success is a plain 0.
constexpr long kCallsOfCleanUp[] = {
    SYS_unlinkat, SYS_renameat, SYS_renameat2, SYS_mkdirat, SYS_truncate, SYS_ftruncate, SYS_fsync,
    SYS_fdatasync, SYS_fchmod, SYS_fchmodat, SYS_flock, SYS_shutdown, SYS_kill,
#if defined(__x86_64__)
    SYS_unlink, SYS_rename, SYS_mkdir, SYS_rmdir, SYS_chmod,
#endif
};
// clang-format on

constinit bool is_watching = false;
constinit int pretences = 0;

// The C library loads time zones, locales and its allocator's settings when it first needs them.
// An empty path asks about a descriptor, as printf() does.
bool is_needed_by_library(const char* path) {
  constexpr std::string_view kPlaces[] = {
      "/etc/localtime",    "/usr/share/zoneinfo/",   "/usr/lib/", "/usr/lib64/", "/proc/sys/",
      "/usr/share/locale", "/sys/devices/system/cpu"};
  const std::string_view name = path == nullptr ? "" : path;
  return name.empty() ||
         std::ranges::any_of(kPlaces, [&](auto place) { return name.starts_with(place); });
}

bool is_spared(Spare spare, const long (&arguments)[6]) {
  const bool only_reads = (arguments[2] & (O_ACCMODE | O_CREAT | O_TRUNC)) == O_RDONLY;
  return (spare == Spare::lookup || (spare == Spare::reading && only_reads)) &&
         is_needed_by_library(reinterpret_cast<const char*>(arguments[1]));  // NOLINT
}

void check_call(int number, const long (&arguments)[6]) {
  const auto* const call =
      std::ranges::find(kWatchedCalls, static_cast<std::uint32_t>(number), &WatchedCall::number);
  CHECK(call != std::end(kWatchedCalls));  // Otherwise the signal is not from our filter.
  const int output = call->spare == Spare::output ? static_cast<int>(arguments[0]) : -1;
  if (!is_spared(call->spare, arguments)) trip_if_armed(call->name, output);
}

// Returns the call's result, or nothing if it is to be made. It may change the arguments for that.
std::optional<long> pretend_call(long number, long (&arguments)[6]) {
  if (pretences == 0 || std::ranges::count(kCallsWithoutChange, number) > 0) return std::nullopt;
  if (std::ranges::count(kCallsOfCleanUp, number) > 0) return 0;
  if (number == SYS_write || number == SYS_pwrite64) return arguments[2];
  if (number == SYS_writev) {
    long bytes = 0;
    const auto* const first = reinterpret_cast<const iovec*>(arguments[1]);  // NOLINT
    for (const iovec& piece : std::span(first, arguments[2])) bytes += piece.iov_len;
    return bytes;
  }
  if (number != SYS_openat) return -EROFS;
  if ((arguments[2] & (O_ACCMODE | O_CREAT | O_TRUNC)) == O_RDONLY) return std::nullopt;
  arguments[1] = reinterpret_cast<long>("/dev/null");
  arguments[2] &= O_ACCMODE | O_CLOEXEC;
  return std::nullopt;
}

void on_trapped_call(int /*signal*/, siginfo_t* about, void* context) {
  mcontext_t& saved = static_cast<ucontext_t*>(context)->uc_mcontext;
  const long number = about->si_syscall;
#if defined(__x86_64__)
  long arguments[] = {saved.gregs[REG_RDI], saved.gregs[REG_RSI], saved.gregs[REG_RDX],
                      saved.gregs[REG_R10], saved.gregs[REG_R8],  saved.gregs[REG_R9]};
  check_call(about->si_syscall, arguments);
  if (const auto result = pretend_call(number, arguments)) {
    saved.gregs[REG_RAX] = *result;
    return;
  }
  asm volatile("mov 24(%5), %%r10; mov 32(%5), %%r8; mov 40(%5), %%r9; syscall"
               : "=a"(saved.gregs[REG_RAX])
               : "a"(number), "D"(arguments[0]), "S"(arguments[1]), "d"(arguments[2]),
                 "r"(arguments)
               : "r8", "r9", "r10", "rcx", "r11", "memory");
#else
  long arguments[6];
  std::copy_n(saved.regs, 6, arguments);
  check_call(about->si_syscall, arguments);
  if (const auto result = pretend_call(number, arguments)) {
    saved.regs[0] = *result;
    return;
  }
  asm volatile(
      "mov x8, %1; ldp x0, x1, [%2]; ldp x2, x3, [%2, 16]; ldp x4, x5, [%2, 32]; svc 0; mov %0, x0"
      : "=r"(saved.regs[0])
      : "r"(number), "r"(arguments)
      : "x0", "x1", "x2", "x3", "x4", "x5", "x8", "memory");
#endif
}

struct CodeRange {
  std::uint64_t begin = 0;
  std::uint64_t end = 0;
};

CodeRange code_of_c_library() {
  const auto look_at = [](dl_phdr_info* object, std::size_t, void* range) {
    if (!std::string_view(object->dlpi_name).contains("/libc.so")) return 0;
    for (int i = 0; i < object->dlpi_phnum; ++i) {
      const auto& segment = object->dlpi_phdr[i];
      if (segment.p_type != PT_LOAD || (segment.p_flags & PF_X) == 0) continue;
      const std::uint64_t begin = object->dlpi_addr + segment.p_vaddr;
      *static_cast<CodeRange*>(range) = {begin, begin + segment.p_memsz};
    }
    return 1;
  };
  CodeRange range;
  dl_iterate_phdr(look_at, &range);
  return range;
}

// REQUIRES: the range lies within one block of 4 GiB, since a filter compares only 32 bits.
void install_filter(CodeRange code) {
  CHECK(code.begin >> 32 == (code.end - 1) >> 32);
  constexpr sock_filter kAllow = BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW);
  constexpr std::uint32_t kPlace = offsetof(seccomp_data, instruction_pointer);
  std::vector<sock_filter> steps;
  const auto load = [&](std::uint32_t field) {
    steps.push_back(BPF_STMT(BPF_LD | BPF_W | BPF_ABS, field));
  };
  const auto allow_unless = [&](std::uint16_t test, std::uint64_t value, bool holds) {
    steps.push_back(BPF_JUMP(BPF_JMP | test, static_cast<std::uint32_t>(value), holds, !holds));
    steps.push_back(kAllow);
  };
  // A watched call jumps past the end of this list, and mostly past the test of its descriptor.
  load(offsetof(seccomp_data, nr));
  std::size_t left = std::size(kWatchedCalls);
  CHECK(left + 3 <= UINT8_MAX);  // A jump has one byte.
  for (const WatchedCall& call : kWatchedCalls) {
    const auto skipped = static_cast<std::uint8_t>(left-- + (call.spare == Spare::output ? 0 : 3));
    steps.push_back(BPF_JUMP(BPF_JMP | BPF_JEQ, call.number, skipped, 0));
  }
  steps.push_back(kAllow);
  load(offsetof(seccomp_data, args));
  allow_unless(BPF_JGT, STDERR_FILENO, true);
  load(kPlace + 4);
  allow_unless(BPF_JEQ, code.begin >> 32, true);
  load(kPlace);
  allow_unless(BPF_JGE, code.begin, true);
  allow_unless(BPF_JGT, code.end - 1, false);
  steps.push_back(BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_TRAP));
  const sock_fprog filter{static_cast<std::uint16_t>(steps.size()), steps.data()};
  syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_SPEC_ALLOW, &filter);
}

}  // namespace

void watch_system_calls() {
  if (is_watching) return;
  is_watching = true;
  struct sigaction action = {};
  action.sa_sigaction = on_trapped_call;
  action.sa_flags = SA_SIGINFO | SA_NODEFER;  // The report of a trip makes watched calls, too.
  CHECK(sigaction(SIGSYS, &action, nullptr) == 0);
  sigaddset(&action.sa_mask, SIGSYS);
  CHECK(sigprocmask(SIG_UNBLOCK, &action.sa_mask, nullptr) == 0);
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  for (CodeRange rest = code_of_c_library(); rest.begin < rest.end;) {
    const std::uint64_t end = std::min(rest.end, (rest.begin | UINT32_MAX) + 1);
    install_filter({rest.begin, end});
    rest.begin = end;
  }
}

bool has_seccomp() {
  const std::uint32_t action = SECCOMP_RET_TRAP;
  return syscall(SYS_seccomp, SECCOMP_GET_ACTION_AVAIL, 0, &action) == 0;
}

ChangesPretended::ChangesPretended() {
  CHECK(is_watching);
  ++pretences;
}

ChangesPretended::~ChangesPretended() {
  --pretences;
}

bool are_changes_pretended() {
  return pretences > 0;
}

bool are_system_calls_watched() {
  return is_watching;
}

}  // namespace keelson::sim
