// Pseudo-terminals: /dev/ptmx and /dev/pts. They echo, translate line ends and deliver whole lines.
// No terminal controls a session, so they send no signals, and lines cannot be edited.
#pragma once

#include <termios.h>

#include <array>
#include <cstdint>
#include <memory>

#include "sim/kernel/files/open_file.h"
#include "sim/kernel/tracing/outcome.h"

namespace keelson::packaged {

// Major 5 and minor 2, and the major number of the files in /dev/pts.
constexpr std::uint64_t kTerminalMultiplexer = 0x502;
constexpr unsigned kTerminalDevices = 136;

// Opens the master of a new terminal, which gets a name in /dev/pts as long as that is open.
Outcome open_terminal_master(Thread& thread, const LinkPtr& link, int flags,
                             std::shared_ptr<Description>& opened);
// Opens the other end by its device file.
Outcome open_terminal(const LinkPtr& link, int flags, std::shared_ptr<Description>& opened);

class Tracee;

// glibc uses these requests since 2.42. Linux's header for them conflicts with <termios.h>.
inline constexpr std::uint64_t kTcGets2 = 0x802c542a, kTcSets2 = 0x402c542b, kTcSetsW2 = 0x402c542c,
                               kTcSetsF2 = 0x402c542d;

// TerminalSettings: the kernel's `struct termios2`. Its `struct termios` lacks the two speeds.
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
