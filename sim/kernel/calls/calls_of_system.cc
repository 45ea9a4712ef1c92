// Tested by tests/sim/kernel/program_test.cc.
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/utsname.h>

#include <algorithm>
#include <cstring>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/calls/memory.h"

namespace keelson::packaged {

namespace {

Outcome call_uname(Thread& thread, const Arguments& call) {
  utsname about = {};
  std::strcpy(about.sysname, "Linux");
  const std::string& host = thread.process.kernel.surroundings.host;
  host.copy(about.nodename, sizeof about.nodename - 1);
  std::strcpy(about.release, "6.1.0");
  std::strcpy(about.version, "#1 SMP");
  std::strcpy(about.machine, "x86_64");
  return write_value(thread.tracee(), call[0], about);
}

Outcome call_sysinfo(Thread& thread, const Arguments& call) {
  struct sysinfo about = {};
  about.uptime = thread.process.kernel.clocks.now().ns / 1'000'000'000;
  about.totalram = 4UL << 30;
  about.freeram = 3UL << 30;
  about.procs = 1;
  about.mem_unit = 1;
  return write_value(thread.tracee(), call[0], about);
}

Outcome call_getrandom(Thread& thread, const Arguments& call) {
  constexpr std::uint64_t kMost = 1 << 20;
  Bytes octets(std::min(call[1], kMost), '\0');
  CHECK(thread.process.kernel.chance != nullptr);
  for (char& octet : octets) octet = static_cast<char>(thread.process.kernel.chance->below(256));
  return thread.tracee().write(call[0], octets) ? static_cast<Outcome>(octets.size()) : -EFAULT;
}

Outcome call_getrusage(Thread& thread, const Arguments& call) {
  return write_value(thread.tracee(), call[1], rusage{});
}

Outcome call_sync(Thread& thread, const Arguments&) {
  return thread.process.kernel.twins.sync_all();
}

}  // namespace

std::span<const NumberedCall> calls_of_system() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_uname, call_uname},
      {SYS_sysinfo, call_sysinfo},
      {SYS_getrandom, call_getrandom},
      {SYS_getrusage, call_getrusage},
      {SYS_sync, call_sync},
      {SYS_io_uring_setup, refuse},
      {SYS_io_setup, refuse},
      {SYS_perf_event_open, refuse},
      {SYS_bpf, refuse},
      {SYS_inotify_init1, refuse},
      {SYS_copy_file_range, refuse},
      {SYS_mbind, refuse},
      {SYS_get_mempolicy, refuse},
      {SYS_set_mempolicy, refuse},
  };
  return kCalls;
}

}  // namespace keelson::packaged
