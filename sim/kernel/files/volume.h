// Volume: one mounted file system. This class keeps its files in memory, as tmpfs does, and
// DiskVolume adds the machine's disk.
//
// A directory with an origin also shows that directory of the root folder. Before a program changes
// or removes a file from there, the volume takes it over, as if it had always had it. The change
// itself is then an ordinary one, which a power loss may undo.
#pragma once

#include <sys/vfs.h>

#include <string_view>
#include <utility>
#include <vector>

#include "sim/disk/kernel_disk.h"
#include "sim/kernel/files/inode.h"
#include "sim/kernel/files/root_folder.h"

namespace keelson::packaged {

// The root of a MountedVolume, and the link of a machine that it covers.
struct MountPoint {
  LinkPtr covered;
  LinkPtr root;
  bool is_read_only = false;
};

// All volumes of a machine share this. A MountedVolume has a context of its own.
struct VolumeContext {
  // These three are about the machine that is using the volume right now.
  VolumeContext& machine();
  Kernel& kernel() { return *machine().own_kernel; }
  sim::FileTime now();
  // Lets the waiting threads of every machine that uses the volume try again.
  void wake_users();

  Kernel* const own_kernel;  // Null for a MountedVolume.
  const RootFolder folder;
  std::vector<MountPoint> mount_points = {};  // Only a machine has any.
  std::vector<VolumeContext*> users = {};     // The machines that have a MountedVolume mounted.
  unsigned program_user = 0;
  unsigned program_group = 0;
  std::uint64_t last_description = 0;  // Descriptions own locks by their numbers.
  std::uint32_t last_cookie = 0;       // It pairs the two events of a rename.
  // For each process that waits for a lock of fcntl(), the one that holds it.
  std::multimap<int, int> lock_waits = {};
  // The volumes of a container with `read_only`, and the directories in them that stay writable.
  std::vector<const Volume*> read_only_volumes = {};
  std::vector<LinkPtr> writable_directories = {};
};

struct VolumeKind {
  std::string_view path;  // Where it is mounted.
  std::string_view source;
  std::string_view type;
  long magic;  // As statfs() has the type.
  std::uint64_t device;
  std::uint64_t capacity;  // In bytes. 0: programs cannot create files.
};

struct DirectoryEntry {
  std::string name;
  std::uint64_t number;
  mode_t type;
};

class Volume {
 public:
  // Names of one directory that change together. A null inode removes the name.
  using NameChanges = std::vector<std::pair<std::string, InodePtr>>;

  Volume(VolumeContext& its_context, const VolumeKind& its_kind)
      : context(its_context), kind(its_kind) {}
  virtual ~Volume() = default;
  Volume(const Volume&) = delete;
  Volume& operator=(const Volume&) = delete;

  // Returns null if there is no such entry. `name` is neither "." nor "..".
  static LinkPtr lookup(const LinkPtr& directory, std::string_view name);
  // Returns the entries without "." and "..", sorted.
  static std::vector<DirectoryEntry> list(const LinkPtr& directory);

  // Returns a new inode without a name. Sets its number and times.
  InodePtr make_inode(sim::FileAttributes attributes);
  // Returns an inode for a file of the root folder.
  InodePtr make_inode(RootFolder::File original);
  // Must come before any change of the inode, or of this name of it.
  void take_over(Link& link);

  std::uint64_t free_bytes() const;
  // Returns how many of these bytes of the file there is space for, from their beginning on.
  std::uint64_t room_for(const Link& file, sim::ByteRange range);
  void fill(struct statfs& about) const;

  // Records the change where it outlives the kernel. `is_durable`: no power loss undoes it.
  virtual void store_names(Link& directory, const NameChanges& changes, bool is_durable);
  // Records a rename between two directories, as one operation.
  virtual void store_move(Link& from, const NameChanges& leaving, Link& to,
                          const NameChanges& arriving);
  // Suspends for as long as the operation takes, and returns 0 or -EIO.
  virtual Outcome wait_for(sim::DiskOperation operation, const Link& link);
  // These suspend.
  virtual Outcome sync(const Link& link);
  virtual Outcome sync_all();
  // Null for a volume in memory.
  virtual sim::KernelDisk* disk() const { return nullptr; }

  VolumeContext& context;
  const VolumeKind kind;
  std::uint64_t allocated_bytes = 0;
  // Monitors read how often programs have written here, and how much.
  std::uint64_t writes = 0;
  std::uint64_t written_bytes = 0;
  // Files that may have been written through memory, by inode number.
  std::map<std::uint64_t, FileData*> dirty_files;

 protected:
  // Returns the place on the disk for a new inode; an empty one in memory.
  virtual sim::Entry make_image(mode_t type);

  virtual std::uint64_t next_number() { return ++last_number_; }

  std::uint64_t last_number_ = 1;

 private:
  // Returns the inode for one more name in the root folder, and counts that name.
  InodePtr inode_of_name(RootFolder::File original);
  void take_over_name(Link& link);
  void take_over_hard_links(Link& link);

  // The inodes that have several names in the root folder, by number, until they are taken over.
  std::map<std::uint64_t, std::weak_ptr<Inode>> hard_linked_;
};

// Returns the path by which the disk's faults and traces know the file: "var/lib/db".
std::string path_on_disk(const Link& link);

}  // namespace keelson::packaged
