// Inodes, and the names that lead to them.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "sim/disk/disk_image.h"
#include "sim/kernel/core/credentials.h"
#include "sim/kernel/core/description.h"
#include "sim/kernel/files/locks.h"

namespace keelson::packaged {

class FileData;
class Inode;
class Inotify;
class Pipe;
class Volume;
struct Link;
struct Terminal;

using InodePtr = std::shared_ptr<Inode>;
using LinkPtr = std::shared_ptr<Link>;

constexpr std::size_t kMaxNameBytes = 255;
// With the zero byte at its end.
constexpr std::size_t kMaxPathBytes = 4096;
// The extended attribute that setcap writes. A write to the file, or chown(), removes it.
constexpr const char* kCapabilitiesAttribute = "security.capability";

// How the kernel computes a file of /proc or /sys. Only the members for its type are set.
struct Generated {
  // The content of a regular file, or the target of a symbolic link. Nothing: its process is gone.
  std::function<std::optional<std::string>(const Thread& reader)> text = {};
  std::function<Outcome(Thread& writer, BytesView bytes)> write = {};
  // A link such as /proc/PID/cwd leads here, whatever its text says. Null: it leads nowhere.
  std::function<LinkPtr()> jump = {};
  // The entries of a directory. child() returns null for an unknown name.
  std::function<std::vector<std::string>()> names = {};
  std::function<InodePtr(const Inode& directory, std::string_view name)> child = {};
  // The inode stands in for this pipe, socket or the like.
  std::shared_ptr<Description> description = {};
};

class Inode {
 public:
  // `its_image` is empty unless the inode is on the machine's disk, which then has its attributes.
  Inode(Volume& its_volume, sim::FileAttributes its_attributes, sim::Entry its_image = {});
  ~Inode();
  Inode(const Inode&) = delete;
  Inode& operator=(const Inode&) = delete;

  sim::FileAttributes& attributes() { return *attributes_; }
  const sim::FileAttributes& attributes() const { return *attributes_; }
  mode_t type() const { return attributes_->mode & S_IFMT; }
  bool is_directory() const { return type() == S_IFDIR; }
  unsigned user() const;
  unsigned group() const;
  void fill(struct stat& about) const;

  const sim::Entry& image() const { return image_; }
  bool is_on_disk() const { return image_.file != nullptr || image_.directory != nullptr; }
  // From now on the image holds the attributes.
  void move_to(sim::Entry image);

  // `wanted` has R_OK, W_OK and X_OK.
  bool permits(const Credentials& who, int wanted) const;
  // True if the caller may do what only an owner may, such as chmod().
  bool is_owned_by(const Credentials& who) const;

  // These set its times to now. The first does so as the mount option `relatime` says.
  void note_access();
  void note_modification();
  void note_change();

  Volume& volume;
  std::uint64_t device;            // That of the volume, or of a partition of the disk (mounts.h).
  std::uint32_t links = 0;         // A directory also counts its "." and each subdirectory's "..".
  std::unique_ptr<FileData> data;  // Set for regular files that are not generated.
  std::unique_ptr<Generated> generated;
  FileLocks locks;
  std::weak_ptr<Pipe> pipe;
  std::weak_ptr<Terminal> terminal;
  std::vector<Inotify*> watchers;
  int writers = 0;            // Descriptions that are open for writing.
  int executions = 0;         // Descriptions that execve() has opened.
  std::optional<int> seals;   // Set for files of memfd_create().
  bool may_get_name = false;  // It was opened with O_TMPFILE and without O_EXCL.

 private:
  sim::Entry image_;
  sim::FileAttributes own_attributes_;
  sim::FileAttributes* attributes_ = &own_attributes_;
};

// One name of an inode; Linux calls it a dentry. It follows renames, so open files keep their
// paths.
struct Link {
  // Returns the absolute path as seen from `root`; null stands for the machine's root.
  std::string path(const Link* root = nullptr) const;
  // The same, with " (deleted)" after a removed name.
  std::string shown_path(const Link* root = nullptr) const;
  bool is_at_or_below(const Link& other) const;
  bool is_mount_point() const;
  // True for a mount point, and for the top directory of a partition.
  bool begins_device() const;
  // For the root of a MountedVolume, returns the link that it covers on the calling machine. Else
  // returns this link.
  const Link& covered() const;
  // True if the calling machine has mounted the link's volume read-only.
  bool is_read_only() const;
  // Frees all links below this one, which refer to their parents.
  void dismantle();

  InodePtr inode;
  LinkPtr parent = {};  // Null for the root of a machine or of a MountedVolume.
  std::string name = {};
  bool is_removed = false;
  // A directory has all its entries here, except those of the root folder that nobody has asked
  // for.
  std::map<std::string, LinkPtr, std::less<>> children = {};
  std::set<std::string, std::less<>> known_missing = {};  // Names that the root folder lacks.
};

}  // namespace keelson::packaged
