// Mounts: the file systems of a machine, joined to one tree.
//
//   /                the machine's disk over the root folder
//   /proc, /sys      computed by the kernel
//   /dev, /dev/shm,  in memory, so a restart empties them
//   /run
//
// A container may mount more (mounted_volume.h).
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "sim/kernel/files/disk_volume.h"

namespace keelson::packaged {

class MountedVolume;

class Mounts {
 public:
  Mounts(Kernel& kernel, const Program& program);
  ~Mounts();
  Mounts(const Mounts&) = delete;
  Mounts& operator=(const Mounts&) = delete;

  // Mounts the volumes of the program's container, if it has one.
  Result<void> mount_volumes(const Program& program);

  const LinkPtr& root() const { return root_; }
  // The directory /dev/pts.
  const LinkPtr& terminals() const { return terminals_; }
  VolumeContext& context() { return context_; }
  DiskVolume& disk() { return disk_; }
  // It holds the files of memfd_create(), and shared anonymous memory.
  Volume& unnamed() { return unnamed_; }

  // Returns the link through which the description was opened. For a pipe, a socket or the like it
  // returns a link that stands in for it.
  LinkPtr link_of(const std::shared_ptr<Description>& description);

  // Returns the text of /proc/mounts, or that of /proc/self/mountinfo.
  static std::string table(bool is_detailed);

 private:
  Volume& add_volume(const VolumeKind& kind);
  LinkPtr mount(const LinkPtr& parent, InodePtr directory);
  LinkPtr mount_memory(const LinkPtr& parent, const VolumeKind& kind);
  void mount_devices();

  VolumeContext context_;
  DiskVolume disk_;
  Volume unnamed_;
  Volume stand_ins_;
  std::vector<std::unique_ptr<Volume>> others_;
  std::vector<std::shared_ptr<MountedVolume>> mounted_;
  LinkPtr root_;
  LinkPtr terminals_;
};

}  // namespace keelson::packaged
