// What the files of Tracee share: how ptrace reports a stop, and the registers of a call.
#pragma once

#include <sys/ptrace.h>
#include <sys/user.h>
#include <sys/wait.h>

#include <array>
#include <csignal>
#include <cstdint>

namespace keelson::packaged::stops {

inline constexpr int kSystemCallStop = SIGTRAP | 0x80;  // PTRACE_O_TRACESYSGOOD adds the high bit.
inline constexpr int kSeccompStop = PTRACE_EVENT_SECCOMP << 16 | W_STOPCODE(SIGTRAP);
inline constexpr std::uint64_t kNoCall = ~std::uint64_t{0};
// ERESTARTSYS and ERESTARTNOINTR of the kernel, which programs never see.
inline constexpr long kRestart = -512;
inline constexpr long kRestartAlways = -513;

inline int event_of(int status) {
  return status >> 16;
}

inline bool is_stopped_by(int status, int signal) {
  return WIFSTOPPED(status) && WSTOPSIG(status) == signal && event_of(status) == 0;
}

inline user_regs_struct with_arguments(user_regs_struct registers,
                                       const std::array<std::uint64_t, 6>& arguments) {
  registers.rdi = arguments[0];
  registers.rsi = arguments[1];
  registers.rdx = arguments[2];
  registers.r10 = arguments[3];
  registers.r8 = arguments[4];
  registers.r9 = arguments[5];
  return registers;
}

}  // namespace keelson::packaged::stops
