// Tested by tests/sim/kernel/postgres_test.cc.
#include "sim/kernel/processes/signal_file.h"

#include <sys/signalfd.h>

#include <cerrno>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"

namespace keelson::packaged {

SignalFile::SignalFile(Kernel& kernel, int process, std::uint64_t mask)
    : Description(kernel), its_kernel_(kernel), process_(process), mask_(mask) {}

int SignalFile::pending() const {
  const Process* const process = its_kernel_.find_process(process_);
  if (process == nullptr) return 0;
  for (const auto& [signal, about] : process->signals) {
    if ((mask_ >> (signal - 1) & 1) != 0) return signal;
  }
  return 0;
}

posix::Outcome SignalFile::read(std::span<char> into) {
  signalfd_siginfo told = {};
  if (into.size() < sizeof told) return -EINVAL;
  const int signal = pending();
  if (signal == 0) return -EAGAIN;
  auto& signals = its_kernel_.find_process(process_)->signals;
  const siginfo_t about = signals.at(signal);
  CHECK(signals.erase(signal) == 1);
  told.ssi_signo = static_cast<std::uint32_t>(signal);
  told.ssi_code = about.si_code;
  told.ssi_pid = static_cast<std::uint32_t>(about.si_pid);
  std::memcpy(into.data(), &told, sizeof told);
  return sizeof told;
}

std::uint32_t SignalFile::ready() const {
  return pending() != 0 ? posix::kReadable : 0;
}

}  // namespace keelson::packaged
