// System calls about memory. The real kernel manages it, and Mappings knows the files in it.
// Tested by tests/sim/kernel/both/mappings_checks.py and tests/sim/kernel/both/resource_checks.py.
#include <linux/capability.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <algorithm>

#include "sim/disk/disk_image.h"
#include "sim/kernel/core/injection.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/files/calls/file_calls.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

// Programs fill the memory that they map. If that took no time, a loop that allocates until a timer
// rings would use up this computer's memory first. Larger mappings are mostly reservations.
void spend_time_to_fill(Thread& thread, const MapRequest& request) {
  constexpr Duration kTimePerPage = std::chrono::nanoseconds(25);
  constexpr std::uint64_t kMaxPages = 8192;
  if ((request.protection & PROT_WRITE) == 0) return;
  const auto pages = static_cast<std::int64_t>(std::min(request.size / kPageBytes, kMaxPages));
  thread.kernel.clocks.spend(kTimePerPage * pages);
}

Outcome call_mmap(Thread& thread, const Arguments& call) {
  const MapRequest request{call[0], call[1], call.as_int(2), call.as_int(3), call[5]};
  Mappings& mappings = *thread.process.mappings;
  if (request.offset % kPageBytes != 0) return -EINVAL;
  spend_time_to_fill(thread, request);
  if ((request.flags & MAP_ANONYMOUS) != 0) return mappings.map_anonymous(thread, request);
  const auto file = thread.process.descriptors.find(call.as_int(4));
  return file ? mappings.map(thread, file, request) : -EBADF;
}

Outcome call_brk(Thread& thread, const Arguments& call) {
  return thread.process.mappings->move_heap_end(thread, call[0]);
}

Outcome call_munmap(Thread& thread, const Arguments& call) {
  thread.process.mappings->forget(call[0], call[1]);
  return kLetGo;
}

Outcome call_mprotect(Thread& thread, const Arguments& call) {
  return thread.process.mappings->protect(thread, call[0], call[1], call.as_int(2));
}

Outcome call_mremap(Thread& thread, const Arguments& call) {
  return thread.process.mappings->remap(thread, call);
}

Outcome call_msync(Thread& thread, const Arguments& call) {
  return thread.process.mappings->sync(thread, call[0], call[1], call.as_int(2));
}

// Only advice that changes what a program reads reaches the real kernel. With MADV_FREE, for
// example, the content of the pages would depend on the free memory of this computer.
Outcome call_madvise(Thread&, const Arguments& call) {
  constexpr int kPopulateRead = 22, kPopulateWrite = 23, kDontNeedLocked = 24;
  constexpr int kPassedOn[] = {MADV_DONTNEED,   MADV_REMOVE,     MADV_DONTFORK,  MADV_DOFORK,
                               MADV_WIPEONFORK, MADV_KEEPONFORK, kDontNeedLocked};
  constexpr int kHints[] = {MADV_NORMAL,   MADV_RANDOM,     MADV_SEQUENTIAL,  MADV_WILLNEED,
                            MADV_FREE,     MADV_MERGEABLE,  MADV_UNMERGEABLE, MADV_HUGEPAGE,
                            MADV_DONTDUMP, MADV_NOHUGEPAGE, MADV_DODUMP,      MADV_COLD,
                            MADV_PAGEOUT,  kPopulateRead,   kPopulateWrite};
  if (std::ranges::count(kPassedOn, call.as_int(2)) > 0) return kLetGo;
  const bool is_range = call[0] % kPageBytes == 0 && call[1] <= INT64_MAX;
  return is_range && std::ranges::count(kHints, call.as_int(2)) > 0 ? 0 : -EINVAL;
}

// All mapped pages count as resident: the truth differs from run to run.
Outcome call_mincore(Thread& thread, const Arguments& call) {
  constexpr std::uint64_t kStep = std::uint64_t{1} << 20;
  const long outcome = call_in_program(thread, SYS_msync, {call[0], call[1], MS_ASYNC});
  if (outcome < 0) return outcome;
  const std::uint64_t pages = (call[1] + kPageBytes - 1) / kPageBytes;
  for (std::uint64_t done = 0; done < pages; done += kStep) {
    if (!thread.tracee().write(call[2] + done, Bytes(std::min(kStep, pages - done), '\1')))
      return -EFAULT;
  }
  return 0;
}

Outcome call_memfd_create(Thread& thread, const Arguments& call) {
  constexpr std::size_t kMaxName = 249;
  const auto flags = static_cast<unsigned>(call[1]);
  if ((flags & ~(MFD_CLOEXEC | MFD_ALLOW_SEALING)) != 0) {
    return (flags & MFD_HUGETLB) != 0 ? -ENOSYS : -EINVAL;  // There is no hugetlbfs.
  }
  const auto name = read_text(thread.tracee(), call[0]);
  if (!name) return -EFAULT;
  if (name->size() > kMaxName) return -EINVAL;
  const auto file = thread.kernel.files().make_memory_file("memfd:" + *name, 0);
  Inode& inode = static_cast<RegularFile&>(*file).inode();
  inode.seals = (flags & MFD_ALLOW_SEALING) != 0 ? 0 : F_SEAL_SEAL;
  inode.attributes().user = thread.process.credentials.user.files;
  inode.attributes().group = thread.process.credentials.group.files;
  return thread.process.descriptors.open(file, (flags & MFD_CLOEXEC) != 0);
}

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

Calls memory_calls() {
  static constexpr std::string_view kNoKeys = "The processor has no protection keys.";
  static constexpr std::string_view kNoNuma = "The kernel is built without NUMA.";
  static constexpr NumberedCall kCalls[] = {
      {SYS_brk, call_brk},
      {SYS_mmap, call_mmap},
      {SYS_munmap, call_munmap},
      {SYS_mprotect, call_mprotect},
      {SYS_mremap, call_mremap},
      {SYS_msync, call_msync},
      {SYS_madvise, call_madvise, Support::partial, "Hints have no effect."},
      {SYS_mincore, call_mincore, Support::partial, "All mapped pages are resident."},
      {SYS_memfd_create, call_memfd_create, Support::partial, "There are no huge pages."},
      {SYS_pkey_alloc, fail_with<ENOSPC>, Support::refused, kNoKeys},
      {SYS_pkey_free, fail_with<EINVAL>, Support::refused, kNoKeys},
      {SYS_pkey_mprotect, fail_with<ENOSYS>, Support::refused, kNoKeys},
      {SYS_mbind, fail_with<ENOSYS>, Support::refused, kNoNuma},
      {SYS_get_mempolicy, fail_with<ENOSYS>, Support::refused, kNoNuma},
      {SYS_set_mempolicy, fail_with<ENOSYS>, Support::refused, kNoNuma},
      {SYS_migrate_pages, fail_with<ENOSYS>, Support::refused, kNoNuma},
      {SYS_move_pages, fail_with<ENOSYS>, Support::refused, kNoNuma},
  };
  return kCalls;
}

// mlock() and its like. Memory is never swapped out, so they only keep to RLIMIT_MEMLOCK.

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
