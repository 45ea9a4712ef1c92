// Tested by tests/sim/kernel/both/proc_checks.py.
#include "sim/kernel/files/terminal_settings.h"

#include <sys/ioctl.h>

#include <cstddef>

#include "sim/kernel/tracing/tracee.h"

namespace keelson::packaged {

namespace {

static_assert(sizeof(TerminalSettings) == _IOC_SIZE(kTcGets2));

// The older requests do not state a size.
std::size_t bytes_of_settings(std::uint64_t request) {
  return _IOC_SIZE(request) == 0 ? offsetof(TerminalSettings, input_speed)
                                 : sizeof(TerminalSettings);
}

// `code` has the bits of CBAUD. One code stands for the `other` speed.
std::uint32_t baud_of(std::uint32_t code, std::uint32_t other) {
  constexpr std::uint32_t kSlow[] = {0,   50,   75,   110,  134,  150,  200,   300,
                                     600, 1200, 1800, 2400, 4800, 9600, 19200, 38400};
  const std::uint32_t fast[] = {other,   57600,   115200,  230400,  460800,  500000,
                                576000,  921600,  1000000, 1152000, 1500000, 2000000,
                                2500000, 3000000, 3500000, 4000000};
  return (code & CBAUDEX) == 0 ? kSlow[code % 16] : fast[code % 16];
}

}  // namespace

Outcome TerminalSettings::get(const Tracee& tracee, std::uint64_t request,
                              std::uint64_t address) const {
  const BytesView bytes(reinterpret_cast<const char*>(this), bytes_of_settings(request));
  return tracee.write(address, bytes) ? 0 : -EFAULT;
}

Outcome TerminalSettings::set(const Tracee& tracee, std::uint64_t request, std::uint64_t address) {
  TerminalSettings given = *this;
  const std::span<char> bytes(reinterpret_cast<char*>(&given), bytes_of_settings(request));
  if (!tracee.read(address, bytes)) return -EFAULT;
  *this = given;
  const std::uint32_t input_code = control >> 16 & CBAUD;
  output_speed = baud_of(control & CBAUD, output_speed);
  input_speed = input_code == 0 ? output_speed : baud_of(input_code, input_speed);
  return 0;
}

}  // namespace keelson::packaged
