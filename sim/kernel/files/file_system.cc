// Tested by tests/sim/kernel/files_test.cc.
#include "sim/kernel/files/file_system.h"

#include <unistd.h>

#include <filesystem>
#include <utility>

#include "core/base/check.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/names.h"
#include "sim/kernel/files/open_file.h"
#include "sim/kernel/files/provided_files.h"
#include "sim/kernel/files/regular_file.h"
#include "sim/kernel/program.h"

namespace keelson::packaged {

namespace {

FileId id_of(const Inode& inode) {
  return {inode.volume.kind.device, inode.attributes().number};
}

}  // namespace

FileSystem::FileSystem(Kernel& kernel, const Program& program)
    : mounts_(std::make_unique<Mounts>(kernel, program)), observer_(observer_of(program)) {
  Result<void> done = mounts_->mount_volumes(program);
  if (done) done = provide_files(*mounts_, program);
  if (!done) setup_error_ = done.error().message;
  has_disk_failed_setup_ = !done && done.error().code == ErrorCode::io_error;
  if (program.container) mounts_->protect(*program.container);
}

FileSystem::~FileSystem() = default;

void FileSystem::set_owner(const Credentials& owner) {
  has_owner_ = true;
  mounts_->context().program_user = owner.user.files;
  mounts_->context().program_group = owner.group.files;
}

Outcome FileSystem::enter(Process& process, const Program& program) {
  if (!has_owner_) set_owner(process.credentials);
  process.paths.root = mounts_->root();
  process.paths.working_directory = mounts_->root();
  // An engine creates the working directory before it makes the container read-only.
  std::vector<const Volume*>& read_only = mounts_->context().read_only_volumes;
  std::vector<const Volume*> lifted = std::exchange(read_only, {});
  const Outcome outcome =
      provide_directory(*mounts_, program.working_directory, process.paths.working_directory);
  read_only = std::move(lifted);
  return outcome;
}

Outcome FileSystem::read_whole(const std::string& path, Bytes& content) {
  const Credentials root;
  Place place;
  Outcome outcome = walk({root, mounts_->root()}, mounts_->root(), path, LastLink::follow, place);
  if (outcome < 0) return outcome;
  if (!place.link || !place.link->inode->data) return -ENOENT;
  std::shared_ptr<RegularFile> file;
  if (outcome = RegularFile::open(place.link, O_RDONLY, file); outcome < 0) return outcome;
  content.resize(file->data().size());
  return std::min<Outcome>(file->data().read(content, 0), 0);
}

void FileSystem::write_back() {
  mounts_->disk().write_back();
}

Outcome FileSystem::open(Thread& thread, int directory, const std::string& path, int flags,
                         mode_t mode, std::shared_ptr<Description>& opened) {
  if (observer_->watches_opens() && (flags & O_ACCMODE) != O_WRONLY && (flags & O_TRUNC) == 0) {
    report_open(thread, directory, path);
  }
  return open_path(thread, directory, path, flags, mode, opened);
}

void FileSystem::report_open(Thread& thread, int directory, const std::string& path) {
  LinkPtr start = thread.process.paths.root;
  if (!path.starts_with('/') && find_link(thread, directory, "", AT_EMPTY_PATH, start) < 0) return;
  std::string whole = std::filesystem::path(start->path() + "/" + path).lexically_normal();
  while (whole.ends_with('/')) whole.pop_back();
  observer_->on_open(whole);
}

Outcome FileSystem::open_program(Thread& thread, int directory, const std::string& path,
                                 int at_flags, std::shared_ptr<Description>& opened) {
  if (observer_->watches_opens()) report_open(thread, directory, path);
  LinkPtr link;
  if (const Outcome found = find_link(thread, directory, path, at_flags, link); found < 0)
    return found;
  const Inode& inode = *link->inode;
  if (inode.type() == S_IFLNK) return -ELOOP;
  if (!inode.data || !inode.permits(thread.process.credentials, X_OK)) return -EACCES;
  // The description from memfd_create() does not count as a writer.
  const bool is_guarded = !inode.seals.has_value();
  if (is_guarded && inode.writers > 0) return -ETXTBSY;
  std::shared_ptr<RegularFile> file;
  if (const Outcome ready = RegularFile::open(link, O_RDONLY, file); ready < 0) return ready;
  if (is_guarded) file->deny_writes();
  opened = std::move(file);
  return 0;
}

std::shared_ptr<Description> FileSystem::make_memory_file(const std::string& name,
                                                          std::uint64_t size, BytesView content) {
  CHECK(size <= kMaxFileBytes);
  const InodePtr inode = mounts_->unnamed().make_inode({.mode = S_IFREG | 0777});
  inode->data->fill_durably(content, size);
  std::shared_ptr<RegularFile> file;
  const auto link = std::make_shared<Link>(Link{inode, mounts_->root(), name, true});
  CHECK(RegularFile::open(link, O_RDWR, file) == 0);
  return file;
}

Outcome FileSystem::create_socket(Thread& thread, const std::string& path, FileId& created) {
  Place place;
  Outcome outcome = locate(thread, AT_FDCWD, path, LastLink::create, place);
  if (outcome == 0) outcome = create_node(thread.process, place, {.mode = S_IFSOCK | 0777});
  if (outcome == 0) created = id_of(*place.link->inode);
  return outcome == -EEXIST ? -EADDRINUSE : outcome;
}

Outcome FileSystem::find_socket(Thread& thread, const std::string& path, FileId& found) {
  LinkPtr link;
  if (const Outcome outcome = find_link(thread, AT_FDCWD, path, 0, link); outcome < 0)
    return outcome;
  if (!link->inode->permits(thread.process.credentials, W_OK)) return -EACCES;
  if (link->inode->type() != S_IFSOCK) return -ECONNREFUSED;
  found = id_of(*link->inode);
  return 0;
}

std::vector<Kernel*> FileSystem::kernels_with(const FileId& file) {
  for (const MountPoint& point : mounts_->context().mount_points) {
    const Volume& volume = point.root->inode->volume;
    if (volume.kind.device != file.first) continue;
    std::vector<Kernel*> kernels;
    for (const VolumeContext* const user : volume.context.users)
      kernels.push_back(user->own_kernel);
    return kernels;
  }
  return {mounts_->context().own_kernel};
}

}  // namespace keelson::packaged
