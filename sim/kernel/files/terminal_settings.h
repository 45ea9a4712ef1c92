// TerminalSettings: the kernel's `struct termios2`. Its `struct termios` lacks the two speeds.
#pragma once

#include <termios.h>

#include <array>
#include <cstdint>

#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

class Tracee;

// glibc uses these requests since 2.42. Linux's header for them conflicts with <termios.h>.
inline constexpr std::uint64_t kTcGets2 = 0x802c542a, kTcSets2 = 0x402c542b, kTcSetsW2 = 0x402c542c,
                               kTcSetsF2 = 0x402c542d;

struct TerminalSettings {
  // These copy the settings to or from `address`, in the form that the request of ioctl() has.
  Outcome get(const Tracee& tracee, std::uint64_t request, std::uint64_t address) const;
  Outcome set(const Tracee& tracee, std::uint64_t request, std::uint64_t address);

  static constexpr std::uint32_t k38400Baud = 15;  // B38400 has another value since glibc 2.42.

  std::uint32_t input = ICRNL | IXON;
  std::uint32_t output = OPOST | ONLCR;
  std::uint32_t control = k38400Baud | CS8 | CREAD;
  std::uint32_t local = ISIG | ICANON | ECHO | ECHOE | ECHOK | ECHOCTL | ECHOKE | IEXTEN;
  std::uint8_t discipline = 0;
  std::array<char, 19> characters = {3, 28, 127, 21, 4, 0, 1, 0, 17, 19, 26, 0, 18, 15, 23, 22};
  std::uint32_t input_speed = 38400;
  std::uint32_t output_speed = 38400;
};

}  // namespace keelson::packaged
