// Tested by tests/sim/kernel/postgres_test.cc.
#include "sim/kernel/processes/segments.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "core/base/check.h"
#include "sim/kernel/kernel.h"
#include "sim/kernel/processes/loader.h"
#include "sim/kernel/calls/memory.h"

namespace keelson::packaged {

Segments::~Segments() {
  for (const auto& [id, segment] : segments_) close(segment.file);
}

Outcome Segments::get(int key, std::uint64_t size, int flags) {
  const auto known = std::ranges::find_if(segments_, [&](const auto& each) {
    return key != IPC_PRIVATE && each.second.key == key && !each.second.is_removed;
  });
  if (known != segments_.end()) {
    if ((flags & IPC_CREAT) != 0 && (flags & IPC_EXCL) != 0) return -EEXIST;
    return size > known->second.size ? -EINVAL : known->first;
  }
  if (key != IPC_PRIVATE && (flags & IPC_CREAT) == 0) return -ENOENT;
  if (size == 0) return -EINVAL;
  const int file = memfd_create("segment", MFD_CLOEXEC);
  if (file < 0 || ftruncate(file, static_cast<off_t>(size)) != 0) return -ENOMEM;
  CHECK(!segments_.contains(next_));
  segments_[next_] = {.key = key, .size = size, .file = file};
  return next_++;
}

Outcome Segments::attach(Thread& thread, int id, std::uint64_t address, int flags) {
  const auto found = segments_.find(id);
  if (found == segments_.end()) return -EINVAL;
  const long real = open_in_program(thread, found->second.file, O_RDWR);
  if (real < 0) return real;
  const bool is_read_only = (flags & SHM_RDONLY) != 0;
  const std::uint64_t protection = is_read_only ? PROT_READ : PROT_READ | PROT_WRITE;
  const std::uint64_t place = address != 0 ? MAP_SHARED | MAP_FIXED_NOREPLACE : MAP_SHARED;
  const long mapped = call_in_program(
      thread, SYS_mmap,
      {address, found->second.size, protection, place, static_cast<std::uint64_t>(real), 0});
  CHECK(call_in_program(thread, SYS_close, {static_cast<std::uint64_t>(real)}) == 0);
  if (mapped > 0) {
    found->second.attached[{thread.process.id, static_cast<std::uint64_t>(mapped)}] = 1;
  }
  return mapped;
}

Outcome Segments::detach(Thread& thread, std::uint64_t address) {
  for (auto& [id, segment] : segments_) {
    if (segment.attached.erase({thread.process.id, address}) == 0) continue;
    const std::uint64_t size = segment.size;
    drop_unused();
    return call_in_program(thread, SYS_munmap, {address, size});
  }
  return -EINVAL;
}

Outcome Segments::control(Thread& thread, int id, int command, std::uint64_t about) {
  const auto found = segments_.find(id);
  if (found == segments_.end()) return -EINVAL;
  if (command == IPC_RMID) {
    found->second.is_removed = true;
    drop_unused();
    return 0;
  }
  if (command != IPC_STAT) return -EINVAL;
  shmid_ds told = {};
  told.shm_segsz = found->second.size;
  told.shm_nattch = found->second.attached.size();
  told.shm_perm.__key = found->second.key;
  return write_value(thread.tracee(), about, told);
}

void Segments::on_end(int process) {
  for (auto& [id, segment] : segments_) {
    std::erase_if(segment.attached, [&](const auto& each) { return each.first.first == process; });
  }
  drop_unused();
}

void Segments::drop_unused() {
  std::erase_if(segments_, [](const auto& each) {
    const bool is_unused = each.second.is_removed && each.second.attached.empty();
    if (is_unused) close(each.second.file);
    return is_unused;
  });
}

}  // namespace keelson::packaged
