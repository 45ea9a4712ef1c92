// MountedVolume: the file system of a container's Mount. Several machines may have it mounted at
// once, each at a path of its own. They share one tree of links and inodes, so every change and
// every lock is seen by all of them at once, as containers on one host see it.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "sim/kernel/container.h"
#include "sim/kernel/files/volume.h"

namespace keelson::packaged {

class MountedVolume {
 public:
  // `device` tells it from the other file systems of each machine that mounts it.
  MountedVolume(const FileTree& content, std::uint64_t device);
  ~MountedVolume();
  MountedVolume(const MountedVolume&) = delete;
  MountedVolume& operator=(const MountedVolume&) = delete;

  // It has no parent: VolumeContext::mount_points say where each machine has it.
  const LinkPtr& root() const { return root_; }
  // A machine calls these when it boots, and when all its files are closed.
  void add_user(VolumeContext& machine);
  void remove_user(VolumeContext& machine);

 private:
  VolumeContext context_;
  Volume volume_;
  LinkPtr root_;
};

// The volumes that outlive the machines of a run.
class SharedVolumes {
 public:
  // Creates the volume when its name is first asked for.
  std::shared_ptr<MountedVolume> find(const Mount& mount);

 private:
  std::map<std::string, std::shared_ptr<MountedVolume>> volumes_;
};

}  // namespace keelson::packaged
