// Tested by tests/sim/kernel/program_test.cc and tests/scenarios/programs/test_hosts.py.
#include "sim/kernel/tracing/call_listener.h"

#include <elf.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/vdso/clock_page.h"

extern "C" const char _binary_vdso_so_start[];

namespace keelson::packaged {

namespace {

// sendmmsg() is here because it hands the listener over, before anybody listens.
constexpr std::uint32_t kTracedCalls[] = {
    SYS_clone,    SYS_fork,       SYS_vfork,      SYS_execve,       SYS_execveat,
    SYS_exit,     SYS_exit_group, SYS_arch_prctl, SYS_rt_sigreturn, SYS_rt_sigsuspend,
    SYS_sendmmsg, SYS_brk,        SYS_munmap,     SYS_mremap};

constexpr int kMostListeners = 128;

// A filter of fixed size, because a new process may not allocate.
class Filter {
 public:
  void load(std::size_t offset) { add({BPF_LD | BPF_W | BPF_ABS, 0, 0, std::uint32_t(offset)}); }
  void decide(std::uint32_t action) { add({BPF_RET | BPF_K, 0, 0, action}); }
  // The next `rules` count only if the loaded word has this value, or lacks it.
  void if_is(std::uint32_t value, std::uint8_t rules = 1) {
    add({BPF_JMP | BPF_JEQ | BPF_K, 0, rules, value});
  }
  void if_is_not(std::uint32_t value) { add({BPF_JMP | BPF_JEQ | BPF_K, 1, 0, value}); }
  void if_lacks(std::uint32_t bits) { add({BPF_JMP | BPF_JSET | BPF_K, 1, 0, bits}); }

  long install(unsigned long flags) {
    const sock_fprog program = {.len = size_, .filter = rules_.data()};
    return syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
  }

 private:
  void add(sock_filter rule) {
    CHECK(size_ < rules_.size());
    rules_[size_++] = rule;
  }

  std::array<sock_filter, 48> rules_ = {};
  std::uint16_t size_ = 0;
};

// A 32-bit call has other numbers: its unlink() would pass for mprotect(), and be executed.
Filter without_foreign_calls() {
  Filter filter;
  filter.load(offsetof(seccomp_data, arch));
  filter.if_is_not(AUDIT_ARCH_X86_64);
  filter.decide(SECCOMP_RET_ERRNO | ENOSYS);
  return filter;
}

Filter listening_filter() {
  Filter filter = without_foreign_calls();
  const std::uint64_t traced = traced_instruction() + kCallInstructionBytes;
  filter.load(offsetof(seccomp_data, instruction_pointer));
  filter.if_is(static_cast<std::uint32_t>(traced), 3);
  filter.load(offsetof(seccomp_data, instruction_pointer) + sizeof(std::uint32_t));
  filter.if_is(static_cast<std::uint32_t>(traced >> 32));
  filter.decide(SECCOMP_RET_TRACE);

  filter.load(offsetof(seccomp_data, nr));
  for (const std::uint32_t number : kTracedCalls) {
    filter.if_is(number);
    filter.decide(SECCOMP_RET_TRACE);
  }
  // The simulator maps a file by calls of its own in the thread.
  filter.if_is(SYS_mmap, 3);
  filter.load(offsetof(seccomp_data, args[3]));
  filter.if_lacks(MAP_ANONYMOUS);
  filter.decide(SECCOMP_RET_TRACE);
  filter.decide(SECCOMP_RET_USER_NOTIF);
  return filter;
}

// A message that holds one descriptor.
struct Parcel {
  Parcel() {
    message.msg_hdr.msg_iov = &part;
    message.msg_hdr.msg_iovlen = 1;
    message.msg_hdr.msg_control = control;
    message.msg_hdr.msg_controllen = sizeof control;
  }
  Parcel(const Parcel&) = delete;
  Parcel& operator=(const Parcel&) = delete;

  char byte = 0;
  iovec part = {.iov_base = &byte, .iov_len = 1};
  alignas(cmsghdr) char control[CMSG_SPACE(sizeof(int))] = {};
  mmsghdr message = {};
};

bool send_descriptor(int socket, int descriptor) {
  Parcel parcel;
  cmsghdr* const head = CMSG_FIRSTHDR(&parcel.message.msg_hdr);
  head->cmsg_len = CMSG_LEN(sizeof descriptor);
  head->cmsg_level = SOL_SOCKET;
  head->cmsg_type = SCM_RIGHTS;
  std::memcpy(CMSG_DATA(head), &descriptor, sizeof descriptor);
  return syscall(SYS_sendmmsg, socket, &parcel.message, 1, 0) == 1;
}

// Only SIGCHLD can end the wait for a call when a thread stops for ptrace. Its handler has no
// argument for this state.
struct Reception {
  seccomp_notif call = {};
  volatile std::sig_atomic_t is_woken = 0;
  int listeners = 0;
  struct sigaction former_action = {};
};
constinit Reception reception;

void on_child(int signal, siginfo_t* about, void* context) {
  CallListener::wake();
  // The program that holds the simulator may have children of its own.
  const struct sigaction& former = reception.former_action;
  if (about->si_code == CLD_TRAPPED || former.sa_handler == SIG_DFL) return;
  if ((former.sa_flags & SA_SIGINFO) != 0) return former.sa_sigaction(signal, about, context);
  if (former.sa_handler != SIG_IGN) former.sa_handler(signal);
}

bool reply(int descriptor, seccomp_notif_resp response) {
  int done = 0;
  do {
    done = ioctl(descriptor, SECCOMP_IOCTL_NOTIF_SEND, &response);
  } while (done != 0 && errno == EINTR);
  CHECK(done == 0 || errno == ENOENT);
  return done == 0;
}

}  // namespace

bool is_always_traced(std::uint64_t number) {
  return std::ranges::count(kTracedCalls, static_cast<std::uint32_t>(number)) > 0;
}

std::uint64_t traced_instruction() {
  Elf64_Ehdr header = {};
  std::memcpy(&header, _binary_vdso_so_start, sizeof header);
  CHECK(header.e_entry != 0 && header.e_entry < kClockPageAddress - kVdsoAddress);
  return kVdsoAddress + header.e_entry;
}

bool filter_calls(bool listens, int socket) {
  prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
  const long listener = listens ? listening_filter().install(SECCOMP_FILTER_FLAG_NEW_LISTENER) : -1;
  if (listener >= 0) return send_descriptor(socket, static_cast<int>(listener));
  Filter filter = without_foreign_calls();
  filter.decide(SECCOMP_RET_TRACE);
  return filter.install(0) == 0;
}

bool CallListener::has_room_for_another() {
  return reception.listeners < kMostListeners;
}

Result<std::shared_ptr<CallListener>> CallListener::take_from(int socket) {
  Parcel parcel;
  msghdr& message = parcel.message.msg_hdr;
  const long size = syscall(SYS_recvmsg, socket, &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
  const cmsghdr* const head = size == 1 ? CMSG_FIRSTHDR(&message) : nullptr;
  if (head == nullptr)
    return Error{ErrorCode::unavailable, "the simulator has too many open files"};
  CHECK(head->cmsg_type == SCM_RIGHTS);
  int descriptor = -1;
  std::memcpy(&descriptor, CMSG_DATA(head), sizeof descriptor);
  return std::make_shared<CallListener>(descriptor);
}

CallListener::CallListener(int descriptor) : descriptor_(descriptor) {
  if (++reception.listeners > 1) return;
  struct sigaction action = {};
  action.sa_sigaction = on_child;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  CHECK(sigaction(SIGCHLD, &action, &reception.former_action) == 0);
  sigset_t child;
  sigemptyset(&child);
  sigaddset(&child, SIGCHLD);
  CHECK(sigprocmask(SIG_UNBLOCK, &child, nullptr) == 0);
}

CallListener::~CallListener() {
  CHECK(reception.listeners > 0);
  close(descriptor_);
  if (--reception.listeners == 0) sigaction(SIGCHLD, &reception.former_action, nullptr);
}

// A signal may come just before the wait begins. Linux refuses a buffer that is not all zero, so
// this also ends a wait that has not begun yet.
void CallListener::wake() {
  reception.is_woken = 1;
  reception.call.flags = 1;
}

void CallListener::forget_wake() {
  reception.is_woken = 0;
}

std::optional<CallListener::Call> CallListener::receive() const {
  seccomp_notif& got = reception.call;
  got = {};
  __asm__ volatile("" ::: "memory");  // The buffer is cleared before the flag is read.
  if (reception.is_woken != 0 || ioctl(descriptor_, SECCOMP_IOCTL_NOTIF_RECV, &got) != 0) {
    forget_wake();
    return std::nullopt;
  }
  Call call = {.id = got.id,
               .thread = static_cast<pid_t>(got.pid),
               .number = static_cast<std::uint64_t>(got.data.nr),
               .next_instruction = got.data.instruction_pointer,
               .arguments = {}};
  std::ranges::copy(got.data.args, call.arguments.begin());
  return call;
}

bool CallListener::answer(std::uint64_t id, long result) const {
  return reply(descriptor_, {.id = id, .val = result, .error = 0, .flags = 0});
}

bool CallListener::let_go(std::uint64_t id) const {
  return reply(descriptor_,
               {.id = id, .val = 0, .error = 0, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE});
}

}  // namespace keelson::packaged
