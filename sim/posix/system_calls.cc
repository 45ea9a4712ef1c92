// Tested by tests/sim/posix/program_test.cc.
#include "sim/posix/system_calls.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <cstdint>
#include <cstring>
#include <map>
#include <string_view>

#include "core/base/check.h"
#include "sim/posix/calls.h"
#include "sim/posix/completion_queue.h"

namespace keelson::posix {

namespace {

struct Numbered {
  long number;
  std::string_view name;  // The function that answers it, with the same arguments.
};

constexpr Numbered kAnswered[] = {
    {SYS_read, "read"},
    {SYS_write, "write"},
    {SYS_open, "open"},
    {SYS_openat, "openat"},
    {SYS_close, "close"},
    {SYS_stat, "stat"},
    {SYS_fstat, "fstat"},
    {SYS_lstat, "lstat"},
    {SYS_newfstatat, "fstatat"},
    {SYS_poll, "poll"},
    {SYS_ppoll, "ppoll"},
    {SYS_lseek, "lseek"},
    {SYS_mmap, "mmap"},
    {SYS_munmap, "munmap"},
    {SYS_mprotect, "mprotect"},
    {SYS_madvise, "madvise"},
    {SYS_msync, "msync"},
    {SYS_mremap, "mremap"},
    {SYS_ioctl, "ioctl"},
    {SYS_pread64, "pread"},
    {SYS_pwrite64, "pwrite"},
    {SYS_readv, "readv"},
    {SYS_writev, "writev"},
    {SYS_access, "access"},
    {SYS_faccessat, "faccessat"},
    {SYS_pipe, "pipe"},
    {SYS_pipe2, "pipe2"},
    {SYS_select, "select"},
    {SYS_sched_yield, "sched_yield"},
    {SYS_dup, "dup"},
    {SYS_dup2, "dup2"},
    {SYS_dup3, "dup3"},
    {SYS_nanosleep, "nanosleep"},
    {SYS_clock_nanosleep, "clock_nanosleep"},
    {SYS_getpid, "getpid"},
    {SYS_gettid, "gettid"},
    {SYS_getppid, "getppid"},
    {SYS_getpgrp, "getpgrp"},
    {SYS_setsid, "setsid"},
    {SYS_socket, "socket"},
    {SYS_socketpair, "socketpair"},
    {SYS_connect, "connect"},
    {SYS_accept, "accept"},
    {SYS_accept4, "accept4"},
    {SYS_sendto, "sendto"},
    {SYS_recvfrom, "recvfrom"},
    {SYS_sendmsg, "sendmsg"},
    {SYS_recvmsg, "recvmsg"},
    {SYS_shutdown, "shutdown"},
    {SYS_bind, "bind"},
    {SYS_listen, "listen"},
    {SYS_getsockname, "getsockname"},
    {SYS_getpeername, "getpeername"},
    {SYS_setsockopt, "setsockopt"},
    {SYS_getsockopt, "getsockopt"},
    {SYS_sendfile, "sendfile"},
    {SYS_uname, "uname"},
    {SYS_fcntl, "fcntl"},
    {SYS_flock, "flock"},
    {SYS_fsync, "fsync"},
    {SYS_fdatasync, "fdatasync"},
    {SYS_ftruncate, "ftruncate"},
    {SYS_truncate, "truncate"},
    {SYS_getdents64, "getdents64"},
    {SYS_chdir, "chdir"},
    {SYS_rename, "rename"},
    {SYS_mkdir, "mkdir"},
    {SYS_rmdir, "rmdir"},
    {SYS_unlink, "unlink"},
    {SYS_readlink, "readlink"},
    {SYS_chmod, "chmod"},
    {SYS_fchmod, "fchmod"},
    {SYS_chown, "chown"},
    {SYS_fchown, "fchown"},
    {SYS_umask, "umask"},
    {SYS_gettimeofday, "gettimeofday"},
    {SYS_clock_gettime, "clock_gettime"},
    {SYS_clock_getres, "clock_getres"},
    {SYS_time, "time"},
    {SYS_sysinfo, "sysinfo"},
    {SYS_getuid, "getuid"},
    {SYS_geteuid, "geteuid"},
    {SYS_getgid, "getgid"},
    {SYS_getegid, "getegid"},
    {SYS_getrusage, "getrusage"},
    {SYS_sched_getaffinity, "sched_getaffinity"},
    {SYS_epoll_create1, "epoll_create1"},
    {SYS_epoll_ctl, "epoll_ctl"},
    {SYS_epoll_wait, "epoll_wait"},
    {SYS_epoll_pwait, "epoll_pwait"},
    {SYS_eventfd2, "eventfd"},
    {SYS_timerfd_create, "timerfd_create"},
    {SYS_timerfd_settime, "timerfd_settime"},
    {SYS_timerfd_gettime, "timerfd_gettime"},
    {SYS_getrandom, "getrandom"},
    {SYS_rt_sigprocmask, "sigprocmask"},
    {SYS_exit_group, "_exit"},
    {SYS_memfd_create, "memfd_create"},
    {SYS_prctl, "prctl"},
};

// Null: no machine answers it.
void* call_of(long number) {
  static const std::map<long, void*> all = [] {
    std::map<long, void*> found;
    for (const auto& [each, name] : kAnswered) {
      CHECK(call_named(name) != nullptr);
      found.emplace(each, call_named(name));
    }
    return found;
  }();
  const auto found = all.find(number);
  return found == all.end() ? nullptr : found->second;
}

// A lock of the C library's own is 1 when it is held, and 2 when somebody waits for it too. Whoever
// asks the kernel about one wants to wait or to wake: other threads run meanwhile in either case.
bool is_of_locks(long number) {
  return number == SYS_futex;
}

}  // namespace

bool is_answered(long number) {
  return is_of_locks(number) || call_of(number) != nullptr;
}

long answer_system_call(long number, const long (&arguments)[6]) {
  void* const call = is_of_locks(number) ? call_named("sched_yield") : call_of(number);
  if (call == nullptr) return -ENOSYS;
  int& error = error_of_program();
  const int before = error;
  const auto [a, b, c, d, e, f] = arguments;
  long result =
      reinterpret_cast<long (*)(long, long, long, long, long, long)>(call)(a, b, c, d, e, f);
  if (result == -1) result = -error;
  error = before;
  return result;
}

}  // namespace keelson::posix

// --- from the C library's code to the answers ---

// The registers as they were, in the order of the kernel's arguments.
struct KeelsonRegisters {
  long arguments[6];
};

extern "C" long keelson_answer(long number, const KeelsonRegisters* registers, const void* place) {
  using namespace keelson::posix;
  if (is_answered(number)) return answer_system_call(number, registers->arguments);
  return guarded([&]() -> long {
    Dl_info about;
    const bool is_known = dladdr(place, &about) != 0 && about.dli_sname != nullptr;
    Call call;
    call.process().end(127, fmt::format("system call {} is not supported; {} made it", number,
                                        is_known ? about.dli_sname : "the C library"));
  });
}

// The kernel leaves all registers but rax, rcx and r11 as they are, and what lies below the stack
// pointer too. rcx has the place to go on from.
asm(R"(
  .text
  .globl keelson_system_call
  .type keelson_system_call, @function
keelson_system_call:
  lea -128(%rsp), %rsp
  push %rcx
  push %rbp
  mov %rsp, %rbp
  push %r9
  push %r8
  push %r10
  push %rdx
  push %rsi
  push %rdi
  mov %rsp, %rsi
  mov %rax, %rdi
  mov %rcx, %rdx
  sub $512, %rsp
  and $-64, %rsp
  fxsave64 (%rsp)
  call keelson_answer
  fxrstor64 (%rsp)
  lea -48(%rbp), %rsp
  pop %rdi
  pop %rsi
  pop %rdx
  pop %r10
  pop %r8
  pop %r9
  pop %rbp
  pop %rcx
  lea 128(%rsp), %rsp
  jmp *%rcx
  .size keelson_system_call, . - keelson_system_call

  .globl keelson_thread_variable
  .type keelson_thread_variable, @function
keelson_thread_variable:
  mov 8(%rax), %rax
  ret
  .size keelson_thread_variable, . - keelson_thread_variable
)");

extern "C" void keelson_system_call();

namespace keelson::posix {

namespace {

constexpr std::size_t kPage = 4096;
constexpr std::size_t kJumpBytes = 5;  // e9, and how far.

// Code of ours that is near enough for such a jump.
class Annex {
 public:
  explicit Annex(std::span<char> code, std::size_t size) {
    constexpr std::uintptr_t kFarthest = std::uintptr_t{1} << 30;
    size = (size + kPage - 1) / kPage * kPage;
    const std::uintptr_t begin = reinterpret_cast<std::uintptr_t>(code.data()) / kPage * kPage;
    void* found = MAP_FAILED;
    for (std::uintptr_t step = size; found == MAP_FAILED && step < kFarthest; step += size) {
      found = mmap(reinterpret_cast<void*>(begin - step), size, PROT_READ | PROT_WRITE,
                   MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED_NOREPLACE, -1, 0);
    }
    CHECK(found != MAP_FAILED);
    all_ = {static_cast<char*>(found), size};
  }

  void close() { CHECK(mprotect(all_.data(), all_.size(), PROT_READ | PROT_EXEC) == 0); }

  char* next() const { return all_.data() + used_; }
  void add(std::initializer_list<unsigned char> octets) {
    for (const unsigned char octet : octets) add_value(octet);
  }
  template <typename T>
  void add_value(T value) {
    CHECK(used_ + sizeof value <= all_.size());
    std::memcpy(next(), &value, sizeof value);
    used_ += sizeof value;
  }
  void add_jump_to(const void* target) {  // jmp *0(%rip)
    add({0xff, 0x25, 0, 0, 0, 0});
    add_value(target);
  }

 private:
  std::span<char> all_;
  std::size_t used_ = 0;
};

void jump(char* from, const char* to) {
  const auto distance = static_cast<std::int32_t>(to - (from + kJumpBytes));
  CHECK(from + kJumpBytes + distance == to);
  *from = static_cast<char>(0xe9);
  std::memcpy(from + 1, &distance, sizeof distance);
}

// mov $number, %eax; syscall
constexpr std::size_t kSystemCallBytes = 7;
constexpr long kNumbers = 512;

long number_at(const char* place) {
  std::uint32_t number = 0;
  const bool is_one = place[0] == '\xb8' && place[5] == '\x0f' && place[6] == '\x05';
  if (is_one) std::memcpy(&number, place + 1, sizeof number);
  return is_one && number < kNumbers ? static_cast<long>(number) : -1;
}

}  // namespace

std::vector<const char*> redirect(std::span<char> code, std::span<const Entry> entries) {
  std::vector<char*> places;
  for (std::size_t i = 0; i + kSystemCallBytes <= code.size(); ++i) {
    if (number_at(&code[i]) >= 0) places.push_back(&code[i]);
  }
  constexpr std::size_t kBytesForEach = 32;
  Annex annex(code, (places.size() + entries.size()) * kBytesForEach);
  char* const begin = code.data() - reinterpret_cast<std::uintptr_t>(code.data()) % kPage;
  const auto size = static_cast<std::size_t>(code.data() + code.size() - begin);
  CHECK(mprotect(begin, size, PROT_READ | PROT_WRITE) == 0);
  std::vector<const char*> unanswered;
  for (char* const place : places) {
    const long number = number_at(place);
    CHECK(number >= 0);
    if (!is_answered(number)) unanswered.push_back(place);
    jump(place, annex.next());
    annex.add({0xb8});  // mov $number, %eax
    annex.add_value(static_cast<std::uint32_t>(number));
    annex.add({0x48, 0xb9});  // movabs $place, %rcx
    annex.add_value(place + kSystemCallBytes);
    annex.add_jump_to(reinterpret_cast<const void*>(&keelson_system_call));
  }
  // After those places: some of them are where a function begins.
  for (const Entry& entry : entries) {
    CHECK(entry.call != nullptr && entry.place >= code.data() && entry.place < &code.back());
    jump(entry.place, annex.next());
    annex.add_jump_to(entry.call);
  }
  annex.close();
  CHECK(mprotect(begin, size, PROT_READ | PROT_EXEC) == 0);
  return unanswered;
}

}  // namespace keelson::posix
