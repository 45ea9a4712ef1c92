// The system call by which the library and the program in this folder reach their Channel:
//
//   prctl(kChannelOption, request, address, size)
//
// Unlike a device, it needs no free descriptor, and works after chroot().
#pragma once

#include <sys/syscall.h>

namespace keelson::packaged {

inline constexpr int kChannelOption = 0x4b45454c;  // "KEEL"

enum class ChannelRequest : long {
  send_message,  // The bytes are one message.
  draw,          // The kernel fills in eight bytes.
  stop_faults,   // The bytes are a number of seconds.
};

// For code that runs in a simulated process without a C library.
inline long raw_call(long number, long first, long second, long third, long fourth) {
  long result = number;
  __asm__ volatile("mov %5, %%r10\n xor %%r8d, %%r8d\n syscall"
                   : "=a"(result)
                   : "0"(result), "D"(first), "S"(second), "d"(third), "r"(fourth)
                   : "rcx", "r8", "r10", "r11", "cc", "memory");
  return result;
}

inline long channel_call(ChannelRequest request, const void* address, long size) {
  return raw_call(SYS_prctl, kChannelOption, static_cast<long>(request),
                  reinterpret_cast<long>(address), size);
}

}  // namespace keelson::packaged
