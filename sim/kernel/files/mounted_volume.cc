// Tested by tests/scenarios/compose/test_containers.py.
#include "sim/kernel/files/mounted_volume.h"

#include <linux/magic.h>
#include <sys/sysmacros.h>

#include "core/base/check.h"

namespace keelson::packaged {

MountedVolume::MountedVolume(const FileTree& content, std::uint64_t device)
    : context_{.own_kernel = nullptr, .folder = RootFolder(content)},
      volume_(context_, {.path = "",
                         .source = "volume",
                         .type = "tmpfs",
                         .magic = TMPFS_MAGIC,
                         .device = device,
                         .capacity = std::uint64_t{16} << 30}) {
  auto original = context_.folder.find("/");
  CHECK(original.has_value());
  root_ = std::make_shared<Link>(Link{volume_.make_inode(*std::move(original))});
  ++root_->inode->links;
}

MountedVolume::~MountedVolume() {
  CHECK(context_.users.empty());
  root_->dismantle();
}

void MountedVolume::add_user(VolumeContext& machine) {
  CHECK(machine.own_kernel != nullptr);
  std::erase(context_.users, &machine);  // It may mount the volume twice.
  context_.users.push_back(&machine);
}

void MountedVolume::remove_user(VolumeContext& machine) {
  std::erase(context_.users, &machine);
}

std::shared_ptr<MountedVolume> SharedVolumes::find(const Mount& mount) {
  constexpr unsigned kSharedMajor = 240;  // Linux leaves it for local use.
  CHECK(!mount.shared_name.empty());
  std::shared_ptr<MountedVolume>& volume = volumes_[mount.shared_name];
  if (!volume) {
    volume = std::make_shared<MountedVolume>(mount.content, makedev(kSharedMajor, volumes_.size()));
  }
  return volume;
}

std::shared_ptr<SharedVolumes> make_shared_volumes() {
  return std::make_shared<SharedVolumes>();
}

}  // namespace keelson::packaged
