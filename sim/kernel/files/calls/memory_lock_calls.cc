// mlock() and its like. Memory is never swapped out, so they only keep to RLIMIT_MEMLOCK.
// Tested by tests/sim/kernel/both/resource_checks.py.
#include <linux/capability.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "sim/disk/disk_image.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/files/calls/file_calls.h"

namespace keelson::packaged {

namespace {

Outcome lock_within_limit(Process& process, sim::RangeSet locked) {
  const rlim_t limit = process.limits[RLIMIT_MEMLOCK].rlim_cur;
  if (!process.credentials.can(CAP_IPC_LOCK)) {
    if (limit == 0) return -EPERM;
    if (locked.total() > limit) return -ENOMEM;
  }
  process.memory->locked = std::move(locked);
  return 0;
}

Outcome call_mlock(Thread& thread, const Arguments& call) {
  if (call.number == SYS_mlock2 && (call.as_int(2) & ~MLOCK_ONFAULT) != 0) return -EINVAL;
  if (call[0] + call[1] < call[0]) return -EINVAL;
  const sim::ByteRange pages = sim::whole_pages({call[0], call[0] + call[1]});
  if (call.number == SYS_munlock) {
    thread.process.memory->locked.remove(pages);
    return 0;
  }
  sim::RangeSet locked = thread.process.memory->locked;
  locked.add(pages);
  return lock_within_limit(thread.process, std::move(locked));
}

Outcome call_mlockall(Thread& thread, const Arguments& call) {
  const int flags = call.as_int(0);
  if ((flags & ~(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT)) != 0 || (flags & ~MCL_ONFAULT) == 0) {
    return -EINVAL;
  }
  sim::RangeSet locked = thread.process.memory->locked;
  if ((flags & MCL_CURRENT) != 0) {
    for (const auto& [address, sizes] : measure_mappings(thread.process)) {
      locked.add({address, address + sizes.mapped});
    }
  }
  return lock_within_limit(thread.process, std::move(locked));
}

Outcome call_munlockall(Thread& thread, const Arguments&) {
  thread.process.memory->locked = {};
  return 0;
}

}  // namespace

Calls memory_lock_calls() {
  static constexpr std::string_view kOnlyCounted =
      "Locked pages are not made resident, and MCL_FUTURE counts none.";
  static constexpr NumberedCall kCalls[] = {
      {SYS_mlock, call_mlock, Support::partial, kOnlyCounted},
      {SYS_mlock2, call_mlock, Support::partial, kOnlyCounted},
      {SYS_mlockall, call_mlockall, Support::partial, kOnlyCounted},
      {SYS_munlock, call_mlock},
      {SYS_munlockall, call_munlockall},
  };
  return kCalls;
}

}  // namespace keelson::packaged
