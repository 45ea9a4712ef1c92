// Tested by tests/sim/kernel/program_test.cc, tests/sim/kernel/both/resource_checks.py and
// tests/tools/test_power_losses.py.
#include "sim/kernel/calls/dispatch.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <optional>

#include "core/base/check.h"
#include "sim/disk/sim_disk.h"
#include "sim/kernel/caller.h"
#include "sim/kernel/calls/call_text.h"
#include "sim/kernel/calls/peer_errors.h"
#include "sim/kernel/calls/sites.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/core/calls.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/core/memory_use.h"
#include "sim/kernel/files/walk.h"
#include "sim/kernel/tracing/memory.h"
#include "sim/machine.h"
#include "sim/world.h"

namespace keelson::packaged {

namespace {

using Effect = FileCall::Effect;

constexpr int kNoArgument = -1;

// The positions of the arguments that name a file. With a path, the descriptor is its directory.
struct FileArguments {
  int descriptor = kNoArgument;
  int path = kNoArgument;
};

struct FileCallForm {
  long number;
  Effect effect;
  FileArguments file = {};
  FileArguments old_file = {};
};

constexpr FileCallForm kFileCallForms[] = {{SYS_write, Effect::writes, {0}},
                                           {SYS_writev, Effect::writes, {0}},
                                           {SYS_pwrite64, Effect::writes, {0}},
                                           {SYS_pwritev, Effect::writes, {0}},
                                           {SYS_pwritev2, Effect::writes, {0}},
                                           {SYS_sendfile, Effect::writes, {0}},
                                           {SYS_copy_file_range, Effect::writes, {2}},
                                           {SYS_splice, Effect::writes, {2}},
                                           {SYS_fallocate, Effect::writes, {0}},
                                           {SYS_io_submit, Effect::writes},
                                           {SYS_ftruncate, Effect::truncates, {0}},
                                           {SYS_truncate, Effect::truncates, {.path = 0}},
                                           {SYS_fsync, Effect::syncs, {0}},
                                           {SYS_fdatasync, Effect::syncs, {0}},
                                           {SYS_msync, Effect::syncs},
                                           {SYS_sync, Effect::syncs},
                                           {SYS_syncfs, Effect::syncs},
                                           {SYS_sync_file_range, Effect::other, {0}},
                                           {SYS_flock, Effect::other, {0}},
                                           {SYS_open, Effect::creates, {.path = 0}},
                                           {SYS_openat, Effect::creates, {0, 1}},
                                           {SYS_creat, Effect::creates, {.path = 0}},
                                           {SYS_mkdir, Effect::creates, {.path = 0}},
                                           {SYS_mkdirat, Effect::creates, {0, 1}},
                                           {SYS_symlink, Effect::creates, {.path = 1}},
                                           {SYS_symlinkat, Effect::creates, {1, 2}},
                                           {SYS_link, Effect::creates, {.path = 1}, {.path = 0}},
                                           {SYS_linkat, Effect::creates, {2, 3}, {0, 1}},
                                           {SYS_rename, Effect::renames, {.path = 1}, {.path = 0}},
                                           {SYS_renameat, Effect::renames, {2, 3}, {0, 1}},
                                           {SYS_renameat2, Effect::renames, {2, 3}, {0, 1}},
                                           {SYS_unlink, Effect::removes, {.path = 0}},
                                           {SYS_unlinkat, Effect::removes, {0, 1}},
                                           {SYS_rmdir, Effect::removes, {.path = 0}}};

struct NamedFile {
  std::string path;
  bool exists = false;
  bool appends = false;
};

NamedFile file_in(Thread& thread, const Arguments& call, FileArguments where, LastLink last) {
  const int descriptor = where.descriptor == kNoArgument ? AT_FDCWD : call.as_int(where.descriptor);
  if (where.path == kNoArgument) {
    const auto file = descriptor < 0 ? nullptr : thread.process.descriptors.find(descriptor);
    if (!file || file->can_be_polled()) return {};
    return {file->name(), true, (file->flags & O_APPEND) != 0};
  }
  Place place;
  if (locate(thread, descriptor, call[where.path], last, place) < 0) return {};
  if (place.link) return {place.link->path(), true};
  CHECK(place.directory != nullptr);
  const std::string directory = place.directory->path();
  return {(directory == "/" ? "" : directory) + "/" + place.name, false};
}

std::optional<int> flags_of_open(const Arguments& call) {
  if (call.number == SYS_creat) return O_CREAT | O_TRUNC;
  if (call.number != SYS_open && call.number != SYS_openat) return std::nullopt;
  return call.as_int(call.number == SYS_open ? 1 : 2);
}

// Says what a system call is about to do to which file.
// Returns nothing unless the call changes or syncs a file. Call it before the call's handler.
std::optional<FileCall> file_call_of(Thread& thread, const Arguments& call) {
  const auto* const form = std::ranges::find(kFileCallForms, call.number, &FileCallForm::number);
  if (form == std::end(kFileCallForms)) return std::nullopt;
  const std::optional<int> flags = flags_of_open(call);
  if (flags && (*flags & (O_CREAT | O_TRUNC)) == 0) return std::nullopt;
  const bool follows = flags || form->effect == Effect::truncates;
  const NamedFile file =
      file_in(thread, call, form->file, follows ? LastLink::follow_to_create : LastLink::create);
  const bool names_file = form->file.descriptor != kNoArgument || form->file.path != kNoArgument;
  if (names_file && (!file.path.starts_with('/') || is_kernel_file(file.path))) return std::nullopt;

  const Process& process = thread.process;
  const std::optional<Site> site = site_of(thread, call);
  const std::string name = name_of_call(call.number);
  FileCall found{
      .process = {process.id, process.parent, process.executable, process.loaded.command_line},
      .name = name,
      .site = site ? site->name : name,
      .effect = form->effect,
      .path = file.path,
      .old_path = file_in(thread, call, form->old_file, LastLink::create).path,
      .appends = file.appends};
  if (flags && file.exists) {
    found.effect = (*flags & O_TRUNC) != 0 ? Effect::truncates : Effect::other;
  }
  return found;
}

Outcome refuse_call(Thread& thread, const Arguments& call) {
  // Programs probe for calls that are newer than Linux 6.1, and do without them.
  const std::string_view name = system_call(call.number).name;
  return name.empty() ? -ENOSYS : thread.kernel.unsupported(fmt::format("{}()", name), -ENOSYS);
}

// Attributes changes of files to the thread's program. A destructor ends that, because a thread can
// be killed in a call.
class ChangeScope {
 public:
  explicit ChangeScope(Thread& thread) : kernel_(thread.kernel) {
    Observer& observer = thread.process.job.observer;
    kernel_.change_observer = observer.watches_changes() ? &observer : nullptr;
  }
  ~ChangeScope() { kernel_.change_observer = nullptr; }
  ChangeScope(const ChangeScope&) = delete;
  ChangeScope& operator=(const ChangeScope&) = delete;

 private:
  Kernel& kernel_;
};

// Runs the call's handler, between the two points at which a fault can be aimed.
Outcome handle_call(Thread& thread, const Arguments& call) {
  const Handler known = system_call(call.number).handler;
  const Handler handler = known != nullptr ? known : refuse_call;
  const ChangeScope scope(thread);
  Observer& observer = thread.process.job.observer;
  const std::optional<Site> site = observer.watches_sites() ? site_of(thread, call) : std::nullopt;
  if (!site) return handler(thread, call);
  if (observer.on_site(*site, false)) return -EIO;
  thread.process.wait_until_it_may_run();
  const Outcome outcome = handler(thread, call);
  if (outcome >= 0) (void)observer.on_site(*site, true);
  return outcome;
}

Outcome handle_watched_call(Thread& thread, const Arguments& call) {
  Observer& observer = thread.process.job.observer;
  if (!observer.watches_file_calls()) return handle_call(thread, call);
  const std::optional<FileCall> file_call = file_call_of(thread, call);
  if (!file_call) return handle_call(thread, call);
  observer.on_file_call(*file_call, false);
  thread.process.wait_until_it_may_run();
  const Outcome outcome = handle_call(thread, call);
  if (outcome >= 0) observer.on_file_call(*file_call, true);
  return outcome;
}

// Returns "pread64() of /data/log failed with EIO at 2.104 s".
std::string say_error(Thread& thread, const Arguments& call, Outcome outcome) {
  const std::size_t position = system_call(call.number).arguments.find('s');
  const auto file = thread.process.descriptors.find(call.as_int(0));
  std::string path = file && !file->can_be_polled() ? file->name() : "";
  if (position != std::string_view::npos)
    path = read_text(thread.tracee(), call[position]).value_or("");
  const char* const error = outcome < 0 ? strerrorname_np(static_cast<int>(-outcome)) : nullptr;
  const std::int64_t ms = thread.kernel.machine.world().now().ns / 1'000'000;
  return fmt::format("{}(){}{} {}{} at {}.{:03} s", name_of_call(call.number),
                     path.empty() ? "" : " of ", path,
                     error != nullptr ? "failed with " : "was cut short",
                     error != nullptr ? error : "", ms / 1000, ms % 1000);
}

// A short write and an asynchronous one tell of an error without returning it.
void note_disk_error(Thread& thread, const Arguments& call, Outcome outcome, sim::TrueTime began) {
  constexpr long kQuietCalls[] = {SYS_write,    SYS_pwrite64, SYS_writev,    SYS_pwritev,
                                  SYS_pwritev2, SYS_sendfile, SYS_io_submit, SYS_copy_file_range};
  sim::Machine& machine = thread.kernel.machine;
  const std::optional<sim::TrueTime> error_at = machine.disk().last_error_at();
  // A whole write may have waited for a pipe or a socket, while another program got the error.
  if (!error_at || (call.number == SYS_write && outcome == static_cast<Outcome>(call.values[2])))
    return;
  if (outcome != -EIO && outcome != -ENOSPC &&
      (outcome < 0 || *error_at < began || std::ranges::count(kQuietCalls, call.number) == 0))
    return;
  Process& process = thread.process;
  process.disk_error_at = process.job.disk_error_at = machine.world().now();
  process.disk_error = process.job.disk_error = say_error(thread, call, outcome);
}

void record(Thread& thread, const Arguments& call, Outcome outcome,
            const std::string& text_before) {
  // Registers that are no arguments may hold anything.
  std::array<std::uint64_t, 9> words = {static_cast<std::uint64_t>(thread.id),
                                        static_cast<std::uint64_t>(call.number),
                                        static_cast<std::uint64_t>(outcome)};
  std::copy_n(call.values.begin(), system_call(call.number).arguments.size(), words.begin() + 3);
  const BytesView bytes(reinterpret_cast<const char*>(words.data()), sizeof words);
  sim::Machine& machine = thread.kernel.machine;
  machine.world().trace().record(machine.index(), sim::Kind::call, hash64(bytes), [&] {
    return fmt::format(
        "{} thread {} #{} {} = {}", thread.process.executable, thread.id, thread.calls,
        text_before.empty() ? text_of_call(thread.tracee(), call, outcome) : text_before,
        text_of_outcome(outcome));
  });
}

// Counts what a process uses, from the calls that it makes.

void note_memory_call(MemoryUse& memory, const Arguments& call) {
  // Programs pass any size, and sums of these must not overflow.
  constexpr std::uint64_t kAllAddresses = std::uint64_t{1} << 47;
  const std::uint64_t size = std::min(call[1], kAllAddresses);
  switch (call.number) {
    case SYS_brk:
      return memory.before_break(std::min(call[0], kAllAddresses));
    case SYS_mmap:
    case SYS_mprotect:
      if ((call[2] & PROT_WRITE) != 0) return memory.before_growth(size);
      // Java gives memory back by mapping over it.
      if (call.number == SYS_mmap && (call[3] & MAP_FIXED) != 0) memory.before_release(size);
      return;
    case SYS_mremap:
      if (call[2] < size) return memory.before_release(size - call[2]);
      return memory.before_growth(std::min(call[2], kAllAddresses) - size);
    case SYS_munmap:
      memory.locked.remove({call[0], call[0] + size});
      return memory.before_release(size);
    case SYS_madvise:
      if (call.as_int(2) == MADV_DONTNEED) memory.before_release(size);
      return;
    default:
      return;
  }
}

// Does not return if the process is killed because the machine is out of memory.
void account_before(Thread& thread, const Arguments& call) {
  Process& process = thread.process;
  const bool exits = call.number == SYS_exit_group;
  if (thread.kernel.resources.memory && (process.memory->is_check_due() || exits)) {
    enforce_memory_limit(process);
    process.wait_until_it_may_run();
  }
  if (const Process* const parent = exits ? thread.kernel.find_process(process.parent) : nullptr) {
    if (parent != &process) process.memory->before_exit(*parent->memory);
  }
  note_memory_call(*process.memory, call);
}

void account_after(Thread& thread, const Arguments& call, Outcome outcome) {
  IoCounts& io = thread.process.io;
  const auto bytes = static_cast<std::uint64_t>(std::max<Outcome>(outcome, 0));
  switch (call.number) {
    case SYS_read:
    case SYS_readv:
    case SYS_pread64:
    case SYS_preadv:
    case SYS_preadv2:
      ++io.reads;
      io.read_bytes += bytes;
      return;
    case SYS_sendfile:
    case SYS_copy_file_range:
      ++io.reads;
      io.read_bytes += bytes;
      [[fallthrough]];
    case SYS_write:
    case SYS_writev:
    case SYS_pwrite64:
    case SYS_pwritev:
    case SYS_pwritev2:
      ++io.writes;
      io.written_bytes += bytes;
      return;
    default:
      return;
  }
}

}  // namespace

Outcome dispatch_call(Thread& thread, const Arguments& call) {
  // execve() leaves no memory in which its arguments could be read afterwards.
  const bool is_read_early = (call.number == SYS_execve || call.number == SYS_execveat) &&
                             thread.kernel.machine.world().trace().is_told(sim::Kind::call);
  const std::string text_before = is_read_early ? text_of_call(thread.tracee(), call, 0) : "";
  account_before(thread, call);
  const sim::TrueTime began = thread.kernel.machine.world().now();
  thread.kernel.disk_error_of_caller = thread.process.job.disk_error_at;
  note_waiting_for_peers(thread, call);
  const Outcome outcome = handle_watched_call(thread, call);
  note_disk_error(thread, call, outcome, began);
  note_answer_of_peer(thread, call, outcome, began,
                      [&](Outcome error) { return say_error(thread, call, error); });
  account_after(thread, call, outcome);
  record(thread, call, outcome, text_before);
  return outcome;
}

}  // namespace keelson::packaged
