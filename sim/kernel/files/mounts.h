// Mounts: the file systems of a machine, joined to one tree.
//
//   /                the machine's disk over the root folder
//   /proc, /sys,     computed by the kernel
//   /sys/fs/cgroup
//   /dev, /dev/shm,  in memory, so a restart empties them
//   /run
//
// A container may mount more (MountedVolume). Program::mount_points are further partitions. They
// only look like file systems of their own, and share the disk's space, journal and faults.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/base/result.h"
#include "sim/kernel/container.h"
#include "sim/kernel/files/disk_volume.h"
#include "sim/kernel/files/volume.h"

namespace keelson::packaged {

class MountedVolume;

struct Partition {
  std::string name;  // Like "sda2".
  LinkPtr top;
};

class Mounts {
 public:
  Mounts(Kernel& kernel, const Program& program);
  ~Mounts();
  Mounts(const Mounts&) = delete;
  Mounts& operator=(const Mounts&) = delete;

  // Mounts the program's partitions, and the volumes of its container.
  Result<void> mount_volumes(const Program& program);
  // Makes the files of a container read-only, as it asks. The kernel must have provided its own.
  void protect(const Container& container);

  const LinkPtr& root() const { return root_; }
  // The directory /dev/pts.
  const LinkPtr& terminals() const { return terminals_; }
  // The first one is the root.
  const std::vector<Partition>& partitions() const { return partitions_; }
  VolumeContext& context() { return context_; }
  DiskVolume& disk() { return disk_; }
  // It holds the files of memfd_create(), and shared anonymous memory.
  Volume& unnamed() { return unnamed_; }

  // Returns the link through which the description was opened. For a pipe, a socket or the like it
  // returns a link that stands in for it.
  LinkPtr link_of(const std::shared_ptr<Description>& description);

  // Returns the text of /proc/mounts, or that of /proc/self/mountinfo. Without `own` it lists only
  // the file systems that every machine has.
  static std::string table(bool is_detailed, const Mounts* own = nullptr);

 private:
  Volume& add_volume(const VolumeKind& kind);
  LinkPtr mount(const LinkPtr& parent, InodePtr directory);
  LinkPtr mount_memory(const LinkPtr& parent, const VolumeKind& kind);
  void mount_devices();
  Result<void> add_partition(const std::string& path);

  VolumeContext context_;
  DiskVolume disk_;
  Volume unnamed_;
  Volume stand_ins_;
  std::vector<std::unique_ptr<Volume>> others_;
  std::vector<std::shared_ptr<MountedVolume>> mounted_;
  LinkPtr root_;
  LinkPtr terminals_;
  std::vector<Partition> partitions_;
};

// MountedVolume: the file system of a container's Mount. Several machines may have it mounted at
// once, each at a path of its own. They share one tree of links and inodes, so every change and
// every lock is seen by all of them at once, as containers on one host see it.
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
