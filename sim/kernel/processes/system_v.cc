// Tested by tests/sim/kernel/both/process_checks.py and tests/sim/kernel/postgres_test.cc.
#include "sim/kernel/processes/system_v.h"

#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/core/clocks.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/mappings.h"
#include "sim/kernel/processes/call_lists.h"
#include "sim/kernel/tracing/memory.h"

namespace keelson::packaged {

namespace {

constexpr std::size_t kMostObjects = 4096;
constexpr int kHighestValue = 32767;

// Returns the id of the object with this key, 0 if one has to be made, or an error.
template <typename Objects>
Outcome look_up(const Objects& objects, int key, int flags) {
  for (const auto& [id, object] : objects) {
    if (key == IPC_PRIVATE || object.access.__key != key) continue;
    return (flags & IPC_CREAT) != 0 && (flags & IPC_EXCL) != 0 ? -EEXIST : id;
  }
  if (key != IPC_PRIVATE && (flags & IPC_CREAT) == 0) return -ENOENT;
  return objects.size() < kMostObjects ? 0 : -ENOSPC;
}

ipc_perm access_for(const Thread& thread, int key, int flags) {
  ipc_perm access = {};
  access.__key = key;
  access.uid = access.cuid = thread.process.credentials.user.effective;
  access.gid = access.cgid = thread.process.credentials.group.effective;
  access.mode = flags & 0777;
  return access;
}

Outcome set_access(const Thread& thread, std::uint64_t address, ipc_perm& access) {
  const auto given = read_value<ipc_perm>(thread.tracee(), address);
  if (!given) return -EFAULT;
  access.uid = given->uid;
  access.gid = given->gid;
  access.mode = given->mode & 0777;
  return 0;
}

}  // namespace

// --- shared memory ---

Outcome SystemV::get_segment(const Thread& thread, int key, std::uint64_t size, int flags) {
  constexpr std::uint64_t kLargest = std::uint64_t{1} << 40;
  const Outcome found = look_up(segments_, key, flags);
  if (found > 0 && size > segments_.at(static_cast<int>(found)).size) return -EINVAL;
  if (found != 0) return found;
  if (size == 0 || size > kLargest) return -EINVAL;
  if ((flags & SHM_HUGETLB) != 0) return -ENOMEM;
  const std::uint64_t in_pages = (size + kPageBytes - 1) / kPageBytes * kPageBytes;
  auto memory = kernel_.files().make_memory_file(fmt::format("SYSV{:08x}", key), in_pages);
  segments_.emplace(next_id_, Segment{access_for(thread, key, flags), size, std::move(memory),
                                      thread.process.id});
  return next_id_++;
}

Outcome SystemV::attach(Thread& thread, int id, std::uint64_t address, int flags) {
  if (!segments_.contains(id)) return -EINVAL;
  const Segment segment = segments_.at(id);
  if ((flags & SHM_RND) != 0) address -= address % kPageBytes;
  const MapRequest request = {
      .address = address,
      .size = segment.size,
      .protection = PROT_READ | ((flags & SHM_RDONLY) != 0 ? 0 : PROT_WRITE),
      .flags = MAP_SHARED | (address != 0 ? MAP_FIXED_NOREPLACE : 0)};
  const Outcome mapped = thread.process.mappings->map(thread, segment.memory, request);
  if (mapped < 0) return mapped == -EEXIST ? -EINVAL : mapped;
  if (segments_.contains(id)) attached_[{thread.process.id, mapped}] = id;
  return mapped;
}

Outcome SystemV::detach(Thread& thread, std::uint64_t address) {
  const auto found = attached_.extract({thread.process.id, address});
  if (found.empty()) return -EINVAL;
  CHECK(segments_.contains(found.mapped()));
  const std::uint64_t size = segments_.at(found.mapped()).size;
  drop_unused_segments();
  return thread.process.mappings->unmap(thread, address, size);
}

Outcome SystemV::control_segment(Thread& thread, int id, int command, std::uint64_t argument) {
  if (!segments_.contains(id)) return -EINVAL;
  Segment& segment = segments_.at(id);
  if (command == IPC_SET) return set_access(thread, argument, segment.access);
  if (command == IPC_RMID) {
    segment.is_removed = true;
    segment.access.__key = IPC_PRIVATE;
    drop_unused_segments();
    return 0;
  }
  if (command != IPC_STAT) return kernel_.unsupported(fmt::format("shmctl({})", command), -EINVAL);
  shmid_ds about = {};
  about.shm_perm = segment.access;
  about.shm_segsz = segment.size;
  about.shm_cpid = segment.creator;
  about.shm_nattch = attachments_of(id);
  return write_value(thread.tracee(), argument, about);
}

std::uint64_t SystemV::attachments_of(int id) const {
  return std::ranges::count_if(attached_, [id](const auto& each) { return each.second == id; });
}

void SystemV::drop_unused_segments() {
  std::erase_if(segments_, [this](const auto& each) {
    return each.second.is_removed && attachments_of(each.first) == 0;
  });
}

// --- semaphores ---

Outcome SystemV::get_semaphores(const Thread& thread, int key, int count, int flags) {
  constexpr int kMostInSet = 32000;
  if (count < 0 || count > kMostInSet) return -EINVAL;
  const Outcome found = look_up(semaphores_, key, flags);
  if (found > 0 && count > std::ssize(semaphores_.at(static_cast<int>(found)).values))
    return -EINVAL;
  if (found != 0) return found;
  if (count == 0) return -EINVAL;
  semaphores_.emplace(next_id_,
                      Semaphores{access_for(thread, key, flags), std::vector<std::uint16_t>(count),
                                 std::vector<int>(count)});
  return next_id_++;
}

Outcome SystemV::operate(const Thread& thread, int id, const std::vector<sembuf>& operations,
                         bool& waits) {
  if (!semaphores_.contains(id)) return waits ? -EIDRM : -EINVAL;
  Semaphores& set = semaphores_.at(id);
  std::vector<std::uint16_t> values = set.values;
  for (const sembuf& each : operations) {
    if (each.sem_num >= values.size()) return -EFBIG;
    const int value = values[each.sem_num] + each.sem_op;
    if (value > kHighestValue) return -ERANGE;
    waits = (each.sem_flg & IPC_NOWAIT) == 0;
    if (value < 0 || (each.sem_op == 0 && value != 0)) return -EAGAIN;
    values[each.sem_num] = static_cast<std::uint16_t>(value);
  }
  set.values = std::move(values);
  for (const sembuf& each : operations) {
    set.last_users[each.sem_num] = thread.process.id;
    if ((each.sem_flg & SEM_UNDO) != 0) set.undo[{thread.process.id, each.sem_num}] -= each.sem_op;
  }
  kernel_.changed();
  return 0;
}

Outcome SystemV::control_semaphores(Thread& thread, int id, int index, int command,
                                    std::uint64_t argument) {
  if (!semaphores_.contains(id)) return -EINVAL;
  Semaphores& set = semaphores_.at(id);
  const bool is_for_one = command == GETVAL || command == SETVAL || command == GETPID;
  if (is_for_one && (index < 0 || index >= std::ssize(set.values))) return -EINVAL;
  const std::span all(reinterpret_cast<char*>(set.values.data()), set.values.size() * 2);
  kernel_.changed();
  semid_ds about = {};
  switch (command) {
    case IPC_RMID:
      semaphores_.erase(id);
      return 0;
    case IPC_SET:
      return set_access(thread, argument, set.access);
    case IPC_STAT:
      about.sem_perm = set.access;
      about.sem_nsems = set.values.size();
      return write_value(thread.tracee(), argument, about);
    case GETVAL:
      return set.values[index];
    case GETPID:
      return set.last_users[index];
    case SETVAL:
      if (static_cast<std::uint32_t>(argument) > kHighestValue) return -ERANGE;
      set.values[index] = static_cast<std::uint16_t>(argument);
      std::erase_if(set.undo,
                    [index](const auto& each) { return int(each.first.second) == index; });
      return 0;
    case GETALL:
      return thread.tracee().write(argument, {all.data(), all.size()}) ? 0 : -EFAULT;
    case SETALL:
      set.undo.clear();
      return thread.tracee().read(argument, all) ? 0 : -EFAULT;
    default:
      return kernel_.unsupported(fmt::format("semctl({})", command), -EINVAL);
  }
}

// --- processes ---

void SystemV::on_fork(int parent, int child) {
  for (const auto& [where, id] : std::map(attached_)) {
    if (where.first == parent) attached_[{child, where.second}] = id;
  }
}

void SystemV::on_exec(int process) {
  std::erase_if(attached_, [process](const auto& each) { return each.first.first == process; });
  drop_unused_segments();
}

void SystemV::on_end(int process) {
  on_exec(process);
  for (auto& [id, set] : semaphores_) {
    for (const auto& [whose, change] : set.undo) {
      std::uint16_t& value = set.values[whose.second];
      if (whose.first == process) value = std::clamp(value + change, 0, kHighestValue);
    }
    std::erase_if(set.undo, [process](const auto& each) { return each.first.first == process; });
  }
}

// --- calls ---

namespace {

Outcome call_semop(Thread& thread, const Arguments& call) {
  constexpr std::uint64_t kMostOperations = 500;
  if (call[2] == 0 || call[2] > kMostOperations) return call[2] == 0 ? -EINVAL : -E2BIG;
  std::vector<sembuf> operations(call[2]);
  const std::span bytes(reinterpret_cast<char*>(operations.data()), call[2] * sizeof(sembuf));
  if (!thread.tracee().read(call[1], bytes)) return -EFAULT;
  Deadline deadline = Deadline::never();
  if (call.number == SYS_semtimedop && call[3] != 0) {
    const auto span = read_value<timespec>(thread.tracee(), call[3]);
    if (!span || !is_valid(*span)) return span ? -EINVAL : -EFAULT;
    deadline = thread.kernel.clocks.in(span_of(*span));
  }
  bool waits = false;
  const auto attempt = [&] {
    return thread.kernel.system_v().operate(thread, call.as_int(0), operations, waits);
  };
  Outcome outcome = attempt();
  if (outcome == -EAGAIN && waits) outcome = thread.wait(attempt, deadline, -EAGAIN);
  return outcome == kInterrupted ? kEndsWait : outcome;
}

Outcome call_system_v(Thread& thread, const Arguments& call) {
  SystemV& all = thread.kernel.system_v();
  const int first = call.as_int(0);
  switch (call.number) {
    case SYS_shmget:
      return all.get_segment(thread, first, call[1], call.as_int(2));
    case SYS_shmat:
      return all.attach(thread, first, call[1], call.as_int(2));
    case SYS_shmdt:
      return all.detach(thread, call[0]);
    case SYS_shmctl:
      return all.control_segment(thread, first, call.as_int(1), call[2]);
    case SYS_semget:
      return all.get_semaphores(thread, first, call.as_int(1), call.as_int(2));
    default:
      CHECK(call.number == SYS_semctl);
      return all.control_semaphores(thread, first, call.as_int(1), call.as_int(2), call[3]);
  }
}

}  // namespace

Calls system_v_calls() {
  constexpr std::string_view kUnchecked = "Permissions are not checked.";
  static constexpr NumberedCall kCalls[] = {
      {SYS_shmget, call_system_v, Support::partial, kUnchecked},
      {SYS_shmat, call_system_v},
      {SYS_shmdt, call_system_v},
      {SYS_shmctl, call_system_v},
      {SYS_semget, call_system_v, Support::partial, kUnchecked},
      {SYS_semctl, call_system_v, Support::partial, "Waiters are not counted."},
      {SYS_semop, call_semop},
      {SYS_semtimedop, call_semop},
  };
  return kCalls;
}

}  // namespace keelson::packaged
