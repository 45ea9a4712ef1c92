// Tested by tests/scenarios/programs/test_alive.py and test_fair_faults.py.
// Tested by tests/scenarios/programs/test_antithesis.py.
#include "sim/kernel/inspection.h"
#include "core/base/check.h"
#include "sim/kernel/channel.h"
#include "sim/kernel/core/job.h"
#include "sim/kernel/core/kernel.h"
#include "sim/kernel/files/file_system.h"
#include "sim/kernel/files/mounts.h"
#include "sim/kernel/files/walk.h"
#include "sim/kernel/network/inet_socket.h"

namespace keelson::packaged {

namespace {

LinkPtr follow_path(const LinkPtr& root, const std::string& path) {
  const Credentials superuser;
  Place place;
  return walk({superuser, root}, root, path, LastLink::follow, place) < 0 ? nullptr : place.link;
}

ListedFile::Type listed_type(const LinkPtr& link) {
  if (!link) return ListedFile::Type::other;
  const Inode& inode = *link->inode;
  if (inode.is_directory()) return ListedFile::Type::directory;
  const bool is_executable = inode.type() == S_IFREG && (inode.attributes().mode & 0111) != 0;
  return is_executable ? ListedFile::Type::executable : ListedFile::Type::other;
}

}  // namespace

std::set<std::uint16_t> listening_ports(const sim::Machine& machine, const std::string& program) {
  const Kernel* const kernel = kernel_of(machine);
  if (kernel == nullptr) return {};
  std::set<std::uint16_t> ports;
  for (const auto& [id, process] : kernel->processes()) {
    if (process->job.program.name != program) continue;
    for (const int descriptor : process->descriptors.numbers()) {
      const auto socket = process->descriptors.find_as<InetSocket>(descriptor);
      if (!socket || !socket->is_listening() || !socket->has_fixed_port()) continue;
      if (!socket->local().address.is_loopback()) ports.insert(socket->local().port);
    }
  }
  return ports;
}

std::optional<sim::TrueTime> disk_error_of_caller(const sim::Machine& machine) {
  const Kernel* const kernel = kernel_of(machine);
  return kernel != nullptr ? kernel->disk_error_of_caller : std::nullopt;
}

void sync_path(const sim::Machine& machine, const std::string& path) {
  CHECK(path.starts_with('/'));
  Kernel* const kernel = kernel_of(machine);
  if (kernel == nullptr) return;
  const LinkPtr& root = kernel->files().mounts().root();
  const Credentials superuser;
  Place place;
  if (walk({superuser, root}, root, path, LastLink::keep, place) < 0 || !place.link) return;
  kernel->files().write_back();
  if (place.link->inode->is_on_disk()) (void)place.link->inode->volume.sync(*place.link);
}

std::vector<ListedFile> list_files(const sim::Machine& machine, const std::string& directory) {
  CHECK(directory.starts_with('/'));
  Kernel* const kernel = kernel_of(machine);
  if (kernel == nullptr) return {};
  const LinkPtr& root = kernel->files().mounts().root();
  const LinkPtr link = follow_path(root, directory);
  if (!link || !link->inode->is_directory()) return {};
  std::vector<ListedFile> files;
  for (const DirectoryEntry& entry : Volume::list(link)) {
    files.push_back({entry.name, listed_type(follow_path(root, directory + "/" + entry.name))});
  }
  return files;
}

}  // namespace keelson::packaged
