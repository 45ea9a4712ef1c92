// Tested by tests/tools/test_power_losses.py.
#include "sim/kernel/calls/file_effects.h"

#include <fcntl.h>
#include <sys/syscall.h>

#include <algorithm>

#include "core/base/check.h"
#include "sim/kernel/calls/sites.h"
#include "sim/kernel/calls/table.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/walk.h"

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

}  // namespace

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

}  // namespace keelson::packaged
