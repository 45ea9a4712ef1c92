// Tested by tests/sim/kernel/program_test.cc.
//
// The real kernel manages the memory of a program. The simulator only brings the files that are
// mapped there.
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include "core/base/check.h"
#include "sim/kernel/calls/calls.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/processes/loader.h"

namespace keelson::packaged {

namespace {

// Returns a real descriptor of the file in the program. It stays open until another file is mapped:
// the dynamic loader maps each library in several parts, and each real call stops the thread twice.
long open_for_mapping(Thread& thread, const std::shared_ptr<posix::Description>& file, int source,
                      int flags) {
  Process& process = thread.process;
  if (process.mapped_file.lock() == file) return process.mapped_descriptor;
  process.mapped_file.reset();
  // A range, because the process may have inherited such a descriptor.
  CHECK(call_in_program(thread, SYS_close_range, {0, kClockFile - 1}) == 0);
  process.mapped_descriptor = open_in_program(thread, source, flags);
  if (process.mapped_descriptor >= 0) process.mapped_file = file;
  return process.mapped_descriptor;
}

Outcome call_mmap(Thread& thread, const Arguments& call) {
  if ((call[3] & MAP_ANONYMOUS) != 0) return kLetGo;
  const auto open = thread.process.find(call.as_int(4));
  if (!open) return -EBADF;
  const auto file = std::dynamic_pointer_cast<posix::RegularFile>(open);
  if (!file) return -ENODEV;
  const bool writes = (call[2] & PROT_WRITE) != 0 && (call[3] & MAP_SHARED) != 0;
  if (writes && (file->flags & O_ACCMODE) != O_RDWR) return -EACCES;
  const auto* const host = dynamic_cast<HostFile*>(&file->file());
  const Outcome source =
      host != nullptr ? host->descriptor() : thread.process.kernel.twins.twin_of(file, writes);
  if (source < 0) return source;
  const long real =
      open_for_mapping(thread, open, static_cast<int>(source), host != nullptr ? O_RDONLY : O_RDWR);
  if (real < 0) return real;
  const long mapped = call_in_program(
      thread, SYS_mmap,
      {call[0], call[1], call[2], call[3], static_cast<std::uint64_t>(real), call[5]});
  if (mapped > 0 && (call[2] & PROT_EXEC) != 0) {
    FileRange range = {.offset = call[5], .size = call[1]};
    const bool is_known = host != nullptr && fstat(host->descriptor(), &range.file) == 0;
    prepare_code(thread, static_cast<std::uint64_t>(mapped), call[1], is_known ? &range : nullptr);
  }
  return mapped;
}

// What was changed through memory is on the disk then. Files are not told apart.
Outcome call_msync(Thread& thread, const Arguments&) {
  return thread.process.kernel.twins.sync_all();
}

Outcome call_memfd_create(Thread& thread, const Arguments& call) {
  posix::Kernel& kernel = thread.process.kernel;
  const auto file =
      posix::make_file_in_memory(kernel, {}, thread.process.kernel.files.new_number());
  file->flags = O_RDWR;
  return thread.process.open(file, (call[1] & MFD_CLOEXEC) != 0);
}

Outcome call_shmget(Thread& thread, const Arguments& call) {
  return thread.process.kernel.segments.get(call.as_int(0), call[1], call.as_int(2));
}

Outcome call_shmat(Thread& thread, const Arguments& call) {
  return thread.process.kernel.segments.attach(thread, call.as_int(0), call[1], call.as_int(2));
}

Outcome call_shmdt(Thread& thread, const Arguments& call) {
  return thread.process.kernel.segments.detach(thread, call[0]);
}

Outcome call_shmctl(Thread& thread, const Arguments& call) {
  return thread.process.kernel.segments.control(thread, call.as_int(0), call.as_int(1), call[2]);
}

}  // namespace

std::span<const NumberedCall> calls_of_memory() {
  static constexpr NumberedCall kCalls[] = {
      {SYS_brk, let_go},       {SYS_madvise, let_go},    {SYS_memfd_create, call_memfd_create},
      {SYS_mincore, let_go},   {SYS_mlock, succeed},     {SYS_mlockall, succeed},
      {SYS_mmap, call_mmap},   {SYS_mprotect, let_go},   {SYS_mremap, let_go},
      {SYS_msync, call_msync}, {SYS_munlock, succeed},   {SYS_munlockall, succeed},
      {SYS_munmap, let_go},    {SYS_pkey_alloc, refuse}, {SYS_shmget, call_shmget},
      {SYS_shmat, call_shmat}, {SYS_shmdt, call_shmdt},  {SYS_shmctl, call_shmctl},
  };
  return kCalls;
}

}  // namespace keelson::packaged
